#include "daemon/certificates.h"

#include <stdio.h>
#include <string.h>

#include "api/http/https_gnutls.h"
#include "base/text.h"
#include "peer/tls_gnutls.h"

static void check_raft(const struct conf *conf, struct problems *problems)
{
    const struct conf_raft *raft = &conf->raft;
    const struct tls_settings settings = {
        .scope = conf->scope,
        .certfile = raft->certfile,
        .keyfile = raft->keyfile,
        .cafile = raft->cafile,
    };
    struct tls_keys *keys = NULL;
    struct err err;

    /* With a password the daemon uses no certificates. */
    if (raft->insecure || raft->password != NULL || raft->certfile == NULL) {
        return;
    }
    if (tls_keys_create(&settings, &keys, &err) == STATUS_OK) {
        tls_keys_destroy(keys);
    } else {
        problem_error(problems, tree_get(conf->root, "raft.certfile"), "%s", err.text);
    }
}

/* The text begins with the path of the setting, and the problem with its line. */
static void add_error(const struct conf *conf, const char *text, struct problems *problems)
{
    char path[TREE_PATH_MAX];
    const size_t length = strcspn(text, ":");
    const struct node *node;

    (void)snprintf(path, sizeof path, "%.*s", (int)length, text);
    node = tree_get(conf->root, path);
    if (node != NULL && text_starts_with(&text[length], ": ")) {
        problem_error(problems, node, "%s", &text[length + 2]);
    } else {
        problem_missing(problems, NULL, "%s", text);
    }
}

static void check_restapi(const struct conf *conf, struct problems *problems)
{
    struct https *https = NULL;
    struct err err;

    if (conf->restapi.certfile == NULL) {
        return;
    }
    if (https_open(conf, &https, &err) == STATUS_OK) {
        https_close(https);
    } else {
        add_error(conf, err.text, problems);
    }
}

void certificates_check_ctl(const struct conf *conf, struct problems *problems)
{
    if (https_file_is_misused(conf->ctl.certfile, conf->restapi.connect_address.host)) {
        problem_warning(
            problems, tree_get(conf->root, "ctl.certfile"),
            "the certificate lacks the clientAuth purpose, and is not a server certificate for "
            "restapi.connect_address, so only nodes with the same ctl.certfile accept it; use a "
            "certificate with clientAuth");
    }
}

void certificates_check(const struct conf *conf, struct problems *problems)
{
    check_raft(conf, problems);
    check_restapi(conf, problems);
    if (conf->restapi.verify_client != CONF_VERIFY_NONE) {
        certificates_check_ctl(conf, problems);
    }
}

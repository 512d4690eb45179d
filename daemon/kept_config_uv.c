/*
 * Reads the configuration that this node's data last ran with. ha/leader/kept_config.c decides
 * whose copy a cluster takes when it forms again.
 *
 * The file also comes with a clone or a backup of another cluster, and would make this one archive
 * into that cluster's repository. So it counts only beside a list of members that has this node.
 * `adopt`, `upgrade` and a restore delete that list, because they write bootstrap.dcs themselves.
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/path.h"
#include "base/text.h"
#include "conf/tree_json.h"
#include "daemon/daemon_impl_uv.h"
#include "pgctl/datadir/files_members_sys.h"

/* The caller frees `*compact`, which is set only on success. */
static enum status compact_config(
    struct daemon *daemon, const char *json, size_t length, char **compact, struct err *err)
{
    struct conf_effective *stored = NULL;
    char *printed = malloc(CLUSTER_CONFIG_SIZE);
    enum status status;
    struct text text;

    ASSERT(printed != NULL);
    text_init(&text, printed, CLUSTER_CONFIG_SIZE);
    problems_init(&daemon->problems);
    status =
        conf_effective_create(&daemon->conf.conf, json, length, &daemon->problems, &stored, err);
    if (status == STATUS_OK) {
        status = stored->dynamic.root != NULL && stored->dynamic.root->kind == NODE_MAP
                     ? tree_json_print(stored->dynamic.root, 0, &text, err)
                     : ERR(err, INVALID, "it does not contain a map");
    }
    if (status == STATUS_OK) {
        *compact = printed;
    } else {
        free(printed);
    }
    conf_effective_destroy(stored);
    return status;
}

static void read_copy(struct daemon *daemon, const char *path, bool has_store)
{
    char *json = NULL;
    size_t length = 0;
    struct err err;
    enum status status = file_read_alloc(path, CONF_FILE_BYTES, &json, &length, &err);

    if (status == STATUS_OK) {
        status = compact_config(daemon, json, length, &daemon->kept_config, &err);
    }
    if (status == STATUS_OK && !has_store) {
        log_info("if the cluster forms again, \"%s\" takes the place of bootstrap.dcs", path);
    } else if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_warning("could not read the last configuration from \"%s\": %s", path, err.text);
        daemon->is_kept_config_damaged = true;
    }
    free(json);
}

/* The whole cluster may have moved to new addresses. Its user needs the file then, and the daemon
 * is about to overwrite it. */
static void pass_over(const struct daemon *daemon, const char *path, const char *why)
{
    char copy[PATH_MAX];
    char *json = NULL;
    size_t length = 0;
    struct err err;
    enum status status = file_read_alloc(path, CONF_FILE_BYTES, &json, &length, &err);

    path_print(copy, sizeof copy, "%s/unused.dynamic.json", daemon->data_dir);
    if (status == STATUS_OK) {
        status = file_replace(copy, json, length, 0600, &err);
    }
    if (status == STATUS_OK) {
        log_warning(
            "a cluster that forms here takes bootstrap.dcs instead of \"%s\", because %s; if that "
            "configuration is this cluster's, run `" CTL_NAME " edit-config --replace %s`",
            path, why, copy);
    } else if (status != STATUS_NOT_FOUND) {
        log_warning(
            "\"%s\" is not used, because %s, and could not be saved: %s", path, why, err.text);
    }
    free(json);
}

void kept_config_open(struct daemon *daemon, bool has_store)
{
    const struct conf *conf = &daemon->conf.conf;
    struct members members;
    char path[PATH_MAX];
    enum status status;
    struct err err;

    if (conf->witness) {
        return;
    }
    status = files_read_last_members(conf->postgresql.data_dir, &members, &err);
    path_print(path, sizeof path, "%s/patroni.dynamic.json", conf->postgresql.data_dir);
    if (status == STATUS_OK && members_have(&members, conf->scope, daemon->self_address)) {
        read_copy(daemon, path, has_store);
    } else if (status != STATUS_NOT_FOUND && !has_store) {
        pass_over(
            daemon, path,
            status == STATUS_OK ? "the data last ran with a different scope or raft.self_addr"
                                : err.text);
        daemon->has_foreign_data = true;
    }
}

#include "cli/kit/meet/tls.h"

#include <string.h>

#include "base/authority_gnutls.h"
#include "base/file_sys.h"
#include "cli/kit/meet/invite.h"
#include "conf/tls.h"

enum status tls_make_section(
    struct tree *tree, const struct options_list *names, const char *option, struct node **section,
    struct err *err)
{
    struct node *list = tree_list(tree);
    char secret[AUTHORITY_SECRET_SIZE];
    const enum status status = authority_make_secret(secret, err);

    *section = tree_map(tree);
    if (status != STATUS_OK || *section == NULL) {
        return status != STATUS_OK ? status : ERR(err, FULL, "out of memory");
    }
    if (names->count > CONF_TLS_NAMES_MAX) {
        return ERR(err, INVALID, "%s: more than %d names; give fewer", option, CONF_TLS_NAMES_MAX);
    }
    for (size_t i = 0; i < names->count; i++) {
        if (!conf_tls_is_name(names->values[i])) {
            return ERR(
                err, INVALID, "%s %s: give a host name or an address, without a port or a wildcard",
                option, names->values[i]);
        }
        tree_append(list, tree_string(tree, names->values[i]));
    }
    tree_put(tree, *section, "authority_secret", tree_string(tree, secret));
    tree_put(tree, *section, "names", names->count == 0 ? NULL : list);
    return STATUS_OK;
}

static enum status find_section(struct ctl *ctl, const struct node **section, struct err *err)
{
    struct node *root = NULL;
    const enum status status = invite_read_own(ctl, &root, err);

    *section = status == STATUS_OK ? tree_get(root, "tls") : NULL;
    return status != STATUS_OK || *section != NULL
               ? status
               : ERR(err, REFUSED,
                     "\"%s\" exists already and has no section tls. To turn on TLS while the "
                     "cluster serves, run: sudo " CTL_NAME " tls enable",
                     invite_path(ctl));
}

enum status tls_plan_section(
    struct ctl *ctl, const struct options_list *names, const char *proxy_vip,
    const struct node **section, struct err *err)
{
    struct options_list all = *names;
    struct node *made = NULL;
    enum status status;

    if (file_exists(invite_path(ctl))) {
        return find_section(ctl, section, err);
    }
    if (proxy_vip != NULL && all.count < ARRAY_SIZE(all.values)) {
        all.values[all.count++] = tree_text_n(&ctl->tree, proxy_vip, strcspn(proxy_vip, "/"));
    }
    status = tls_make_section(&ctl->tree, &all, "--tls-name", &made, err);
    if (status == STATUS_OK) {
        tree_put(&ctl->tree, made, "plain_http", tree_string(&ctl->tree, "health"));
    }
    *section = made;
    return status;
}

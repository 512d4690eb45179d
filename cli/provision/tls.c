#include "cli/provision/tls.h"

#include "base/authority_gnutls.h"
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
        return ERR(err, INVALID, "%s: specify at most %d names", option, CONF_TLS_NAMES_MAX);
    }
    for (size_t i = 0; i < names->count; i++) {
        if (!conf_tls_is_name(names->values[i])) {
            return ERR(
                err, INVALID,
                "%s %s: specify a host name or an address, without a port or a wildcard", option,
                names->values[i]);
        }
        tree_append(list, tree_string(tree, names->values[i]));
    }
    tree_put(tree, *section, "authority_secret", tree_string(tree, secret));
    tree_put(tree, *section, "names", names->count == 0 ? NULL : list);
    return STATUS_OK;
}

#include "conf/environment_sys.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum status environment_set(const struct node *variables, struct err *err)
{
    for (const struct node *at = tree_first_entry(variables); at != NULL; at = at->next) {
        if (node_text(at) != NULL && setenv(at->key, node_text(at), 1) != 0) {
            return ERR(
                err, INVALID, "postgresql.environment: could not set \"%s\": %s", at->key,
                strerror(errno));
        }
    }
    return STATUS_OK;
}

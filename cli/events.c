#include "cli/events.h"

/* Patroni takes a path that it does not know for a health check. */
enum status events_get(struct ctl *ctl, struct node **root, struct err *err)
{
    for (uint32_t i = 0; i < ctl->nodes.count; i++) {
        if (ctl_get_at(ctl, ctl->nodes.urls[i], "/events", root, NULL, err) == STATUS_OK &&
            tree_child(*root, "events") != NULL && tree_child(*root, "events")->kind == NODE_LIST) {
            return STATUS_OK;
        }
    }
    *root = NULL;
    return ERR(err, NOT_FOUND, "none of the reachable nodes records events; use `history`");
}

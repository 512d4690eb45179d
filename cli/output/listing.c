#include "cli/output/listing.h"
#include "cli/options_sys.h"
#include "cli/output/show.h"
#include "cli/output/watch.h"
#include "cli/prompt_sys.h"
#include "cli/zone_sys.h"

/* Which rings of the guard are there only the member itself knows; one that is silent has none. */
static void add_rings(struct ctl *ctl, struct node *cluster)
{
    struct node *members = tree_child_mutable(cluster, "members");
    struct node *member = members == NULL ? NULL : members->first;

    for (; member != NULL; member = member->next) {
        struct node *state = NULL;
        struct err err;

        if (ctl_get_from(ctl, member, "/state", &state, &err) == STATUS_OK) {
            const struct node *rings = tree_get(state, "guard.rings");

            if (rings != NULL) {
                tree_put(&ctl->tree, member, "rings", tree_copy(&ctl->tree, rings));
            }
        }
    }
}

static int show_one(struct ctl *ctl, const char *name, const struct listing *view)
{
    struct node *cluster = NULL;
    struct err err;

    if (ctl_cluster(ctl, name, &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (view->extended) {
        add_rings(ctl, cluster);
    }
    if (view->timestamp) {
        zone_add_now(&ctl->text);
        text_add(&ctl->text, "\n");
    }
    return (view->form == ROWS_TOPOLOGY ? show_members : show_list)(
        ctl, cluster, view->form, view->extended);
}

static int show_all(struct ctl *ctl, char *const names[], int count, const struct listing *view)
{
    int status = CTL_OK;

    if (count == 0) {
        return show_one(ctl, NULL, view);
    }
    for (int i = 0; i < count && status == CTL_OK; i++) {
        status = show_one(ctl, names[i], view);
    }
    return status;
}

/* Goes on while nobody is there: a watcher wants to see the cluster come back. */
static int watch(struct ctl *ctl, char *const names[], int count, const struct listing *view)
{
    const struct tree empty = ctl->tree; /* Every look starts with the same memory. */
    int status;

    do {
        ctl->tree = empty;
        prompt_clear_screen();
        status = show_all(ctl, names, count, view);
    } while (prompt_pause(view->watch.seconds));
    return status;
}

int listing_show(struct ctl *ctl, char *const names[], int count, const struct listing *view)
{
    return view->watch.seconds > 0 ? watch(ctl, names, count, view)
                                   : show_all(ctl, names, count, view);
}

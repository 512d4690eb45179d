#include "cli/provision/clone_progress.h"

#include <stdio.h>

#include "cli/kit/await.h"
#include "cli/member.h"
#include "cli/output/progress_sys.h"
#include "cli/provision/settle_node.h"

#define POLL_MS   500
#define STILL_MS  120000 /* If nothing changes for this long, somebody has to look. */
#define LINE_SIZE 512

/* What the node is doing, as it tells. True if it has arrived. */
static bool look(struct ctl *ctl, char line[LINE_SIZE])
{
    static const char *const fields[] = {"progress", "problem", "state"};
    struct node *cluster = NULL;
    const struct node *member = NULL;
    struct err err;

    if (ctl_get(ctl, "/cluster", &cluster, NULL, &err) == STATUS_OK) {
        member = member_find(cluster, ctl->settings.own_name);
    }
    line[0] = '\0';
    for (size_t i = 0; i < ARRAY_SIZE(fields) && line[0] == '\0'; i++) {
        text_copy_cut(
            line, LINE_SIZE,
            cluster == NULL  ? "its daemon is not responding yet"
            : member == NULL ? "it is not a member yet"
                             : member_field(member, fields[i]));
    }
    return text_equal(member_field(member, "state"), "streaming");
}

int clone_progress_watch(struct ctl *ctl)
{
    struct progress progress = {.is_drawn = false};
    struct await await;
    char shown[LINE_SIZE] = "";
    char line[LINE_SIZE];
    struct err err;

    if (ctl_configure(ctl, settle_path(ctl), NULL, false, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf(
        "The node is now copying the data. If you press Ctrl-C, the copy continues, and `" CTL_NAME
        " list` shows its progress.\n");
    (void)fflush(stdout);
    await = await_begin(ctl, STILL_MS, POLL_MS);
    while (!look(ctl, line)) {
        if (!text_equal(line, shown)) {
            text_copy_cut(shown, sizeof shown, line);
            await_extend(&await);
        }
        progress_show_line(&progress, ctl->settings.own_name, line);
        if (!await_more(&await)) {
            progress_clear(&progress);
            (void)printf(
                "%s is not streaming yet: %s\n"
                "This command has stopped waiting. To follow the progress, run `" CTL_NAME
                " list`, and read the daemon's log on this node: journalctl -u " PRODUCT_NAME "\n",
                ctl->settings.own_name, line);
            return CTL_OK;
        }
    }
    progress_clear(&progress);
    (void)printf("%s is streaming from the primary.\n", ctl->settings.own_name);
    return CTL_OK;
}

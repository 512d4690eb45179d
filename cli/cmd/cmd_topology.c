#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/output/listing.h"

int cmd_topology(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "topology [OPTION]... [CLUSTER...]";
    struct listing view = {.form = ROWS_TOPOLOGY};
    const struct options_spec specs[] = {
        WATCH_OPTIONS(view.watch),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!call.ok || !show_watch(&view.watch)) {
        return ctl_call_usage(&call, usage);
    }
    return listing_show(ctl, call.words, call.count, &view);
}

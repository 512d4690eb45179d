#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/output/listing.h"

int cmd_list(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "list [OPTION]... [CLUSTER...]";
    struct listing view = {.form = ROWS_PRETTY};
    const char *format = "pretty";
    const struct options_spec specs[] = {
        OPTION_FLAG("extended", 'e', &view.extended, "also show WAL positions, tags and more"),
        OPTION_FLAG("timestamp", 't', &view.timestamp, "print the current time first"),
        OPTION_VALUE("format", 'f', &format, "pretty|tsv|json|yaml", "output format"),
        WATCH_OPTIONS(view.watch),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!call.ok || !show_form(format, &view.form) || !show_watch(&view.watch)) {
        return ctl_call_usage(&call, usage);
    }
    return listing_show(ctl, call.words, call.count, &view);
}

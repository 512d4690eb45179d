#include "cli/call.h"

#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "cli/ctl.h"

int ctl_usage(const char *usage, const struct options_spec specs[], size_t spec_count, bool mistake)
{
    FILE *stream = mistake ? stderr : stdout;

    (void)fprintf(stream, "Usage: %s %s\n", CTL_NAME, usage);
    if (spec_count > 0) {
        (void)fputs("\nOptions:\n", stream);
        options_describe(specs, spec_count, stream);
    }
    return mistake ? CTL_USAGE : CTL_OK;
}

struct ctl_call ctl_parse(
    int argc, char **argv, const struct options_spec specs[], size_t spec_count)
{
    int first = argc;
    const enum options_result result = options_parse(argc, argv, specs, spec_count, false, &first);

    return (struct ctl_call){
        .ok = result == OPTIONS_OK,
        .wants_help = result == OPTIONS_HELP,
        .words = argv + first,
        .count = argc - first,
        .specs = specs,
        .spec_count = spec_count,
    };
}

int ctl_call_usage(const struct ctl_call *call, const char *usage)
{
    return ctl_usage(usage, call->specs, call->spec_count, !call->wants_help);
}

bool ctl_call_has(const struct ctl_call *call, int least, int most)
{
    if (call->ok && call->count < least) {
        (void)ctl_error("an argument is missing");
    } else if (call->ok && call->count > most) {
        (void)ctl_error("unexpected argument \"%s\"", call->words[most]);
    }
    return call->ok && call->count >= least && call->count <= most;
}

int ctl_call_refuse(const struct ctl_call *call, const char *usage, const char *why)
{
    if (call->ok) {
        (void)ctl_error("%s", why);
    }
    return ctl_call_usage(call, usage);
}

static bool is_listed(const char *names, const char *word)
{
    while (*names != '\0') {
        const size_t length = strcspn(names, ",");

        if (strlen(word) == length && strncmp(names, word, length) == 0) {
            return true;
        }
        names += length;
        names += strspn(names, ", ");
    }
    return false;
}

int ctl_call_refuse_subcommand(const struct ctl_call *call, const char *usage, const char *names)
{
    if (!call->ok) {
        return ctl_call_usage(call, usage);
    }
    if (call->count == 0) {
        (void)ctl_error("the subcommand is missing; specify one of: %s", names);
    } else if (!is_listed(names, call->words[0])) {
        (void)ctl_error("unknown subcommand \"%s\"; specify one of: %s", call->words[0], names);
    } else {
        (void)ctl_error(
            "these arguments or options do not match the usage of \"%s\"", call->words[0]);
    }
    return ctl_call_usage(call, usage);
}

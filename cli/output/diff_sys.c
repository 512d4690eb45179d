#include "cli/output/diff_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/kit/run_sys.h"

#define DIFFERENT 1 /* An exit status of diff. */

/* A file in memory, which a child inherits and other users cannot open. */
struct input {
    int fd;
    char path[32];
};

/* The descriptor is above the three that the child replaces, even if one of them is closed here. */
static bool open_input(const char *text, struct input *input)
{
    const int fd = memfd_create("diff", MFD_CLOEXEC);

    if (fd == -1) {
        return false;
    }
    input->fd = fcntl(fd, F_DUPFD, STDERR_FILENO + 1);
    (void)close(fd);
    (void)snprintf(input->path, sizeof input->path, "/proc/self/fd/%d", input->fd);
    return input->fd != -1 && dprintf(input->fd, "%s", text) >= 0;
}

static enum status run_diff(const struct input inputs[2], struct text *out, struct err *err)
{
    const char *const argv[] = {
        "diff", "-u", "--label=before", "--label=after", inputs[0].path, inputs[1].path, NULL};
    char reason[256];
    struct text errors;
    int status;

    text_init(&errors, reason, sizeof reason);
    status = run_process(
        &(struct run){.argv = argv, .limit_ms = RUN_SHORT_MS, .output = out, .errors = &errors},
        err);
    if (status > DIFFERENT) {
        text_flatten(reason);
        return ERR(err, IO, "diff failed with status %d: %s", status, reason);
    }
    return status < 0 ? err->status : STATUS_OK;
}

enum status diff_unified(const char *before, const char *after, struct text *out, struct err *err)
{
    struct input inputs[] = {{.fd = -1}, {.fd = -1}};
    const enum status status =
        open_input(before, &inputs[0]) && open_input(after, &inputs[1])
            ? run_diff(inputs, out, err)
            : ERR(err, IO, "could not pass the input to diff: %s", strerror(errno));

    for (size_t i = 0; i < ARRAY_SIZE(inputs); i++) {
        if (inputs[i].fd != -1) {
            (void)close(inputs[i].fd);
        }
    }
    return status;
}

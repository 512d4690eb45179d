#include "cli/output/progress_sys.h"

#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "cli/output/colour_sys.h"

#define LINE_SIZE     512
#define USUAL_COLUMNS 80
#define ERASE_REST    "\033[K"

static size_t columns(void)
{
    struct winsize size = {0};

    return ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 4 ? size.ws_col
                                                                           : USUAL_COLUMNS;
}

/* A line that wraps could not be drawn over. No character is wider than its bytes are many. */
static void fit(char *line)
{
    size_t end = columns() - 1;

    if (strlen(line) <= end) {
        return;
    }
    end -= strlen("...");
    while (end > 0 && ((unsigned char)line[end] & 0xC0u) == 0x80u) {
        end--;
    }
    memcpy(&line[end], "...", sizeof "...");
}

static void draw(struct progress *progress, char *line)
{
    if (!progress_is_seen()) {
        return;
    }
    text_flatten(line);
    fit(line);
    (void)fflush(stdout);
    (void)fprintf(stderr, "\r%s" ERASE_REST, line);
    progress->is_drawn = true;
}

void progress_show_line(struct progress *progress, const char *label, const char *line)
{
    uint64_t done_bytes;
    uint64_t total_bytes;
    char shown[LINE_SIZE];
    struct text text;

    text_init(&text, shown, sizeof shown);
    if (bar_parse(line, &done_bytes, &total_bytes)) {
        bar_note(&progress->bar, clock_boot_ms(), done_bytes, total_bytes);
        text_addf(&text, "%s ", label);
        bar_print(&progress->bar, &text);
    } else {
        (void)snprintf(shown, sizeof shown, "%s%s%s", label, line[0] == '\0' ? "" : ": ", line);
    }
    draw(progress, shown);
}

void progress_clear(struct progress *progress)
{
    if (progress->is_drawn) {
        (void)fputs("\r" ERASE_REST, stderr);
        progress->is_drawn = false;
    }
}

bool progress_is_seen(void)
{
    return colour_has_terminal(stderr);
}

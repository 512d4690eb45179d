#include "pgctl/os/census_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"

/* The pid of a session may have gone to a new process. Such a process is among the newest, or the
 * old census is older than this. */
#define NEWEST   4
#define KNOWN_MS 2000

/* Both lists are in the order of birth, so the search goes on at `from`. */
static bool is_known_session(const struct census *old, pid_t pid, uint32_t *from)
{
    for (uint32_t i = *from; i < old->session_count; i++) {
        if (old->sessions[i] == pid) {
            *from = i + 1;
            return true;
        }
    }
    return false;
}

static void add_child(struct census *census, pid_t pid)
{
    struct census_child child = {.pid = pid};

    if (!proc_read_title(pid, child.title)) {
        return;
    }
    if (proc_title_is_session(child.title)) {
        census->sessions[census->session_count++] = pid;
        return;
    }
    if ((census->other_count & (census->other_count - 1)) == 0) { /* Room doubles. */
        census->others = realloc(census->others, (2 * census->other_count + 1) * sizeof child);
        ASSERT(census->others != NULL);
    }
    census->others[census->other_count++] = child;
}

bool census_take(struct census *census, pid_t parent, uint32_t most)
{
    struct census fresh = {.parent = parent, .begun_ms = clock_boot_ms()};
    const bool knows =
        census->parent == parent && time_since(fresh.begun_ms, census->begun_ms) < KNOWN_MS;
    uint32_t count;
    uint32_t from = 0;

    fresh.sessions = proc_list_children(parent, most, &count);
    if (fresh.sessions == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        const pid_t pid = fresh.sessions[i];

        if (knows && i + NEWEST < count && is_known_session(census, pid, &from)) {
            fresh.sessions[fresh.session_count++] = pid;
        } else {
            add_child(&fresh, pid);
        }
    }
    census_free(census);
    *census = fresh;
    return true;
}

struct census census_copy_sessions(const struct census *census)
{
    struct census copy = *census;

    copy.others = NULL;
    copy.other_count = 0;
    copy.sessions = calloc(census->session_count + 1, sizeof *copy.sessions);
    ASSERT(copy.sessions != NULL);
    if (census->session_count > 0) {
        memcpy(copy.sessions, census->sessions, census->session_count * sizeof *copy.sessions);
    }
    return copy;
}

void census_free(struct census *census)
{
    free(census->sessions);
    free(census->others);
    *census = (struct census){.parent = 0};
}

pid_t census_find(const struct census *census, const char *kind, char title[PROC_TITLE_SIZE])
{
    const struct census_child *found = NULL;

    for (uint32_t i = 0; census != NULL && found == NULL && i < census->other_count; i++) {
        found = proc_title_is_kind(census->others[i].title, kind) ? &census->others[i] : NULL;
    }
    if (title != NULL) {
        text_copy_cut(title, PROC_TITLE_SIZE, found != NULL ? found->title : "");
    }
    return found != NULL ? found->pid : 0;
}

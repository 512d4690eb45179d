
#include "pgctl/local/core/problem_uv.h"

#include <stdarg.h>

#include "base/log.h"
#include "base/text.h"
#include "pgctl/local/core/wake_uv.h"

/* clang-format off */
/* What the log says. A kind without a row is logged where it is found, with more detail. */
static const struct {
    bool is_logged;
    bool is_error;
    const char *at_its_end; /* NULL: nothing. */
} kinds[PG_PROBLEM_KINDS] = {
    [PG_PROBLEM_EDIT] = {.is_logged = true},
    [PG_PROBLEM_ROOM] = {.is_logged = true, .at_its_end = "the disk has room again"},
    [PG_PROBLEM_LOGIN] = {.is_logged = true, .at_its_end = "log-ins succeed again"},
    [PG_PROBLEM_ADDRESS] = {.is_logged = true, .is_error = true},
    [PG_PROBLEM_ARCHIVE] =
        {.is_logged = true, .at_its_end = "nothing waits in vain for the archive any more"},
    [PG_PROBLEM_SLOTS] = {.is_logged = true, .at_its_end = "the logical slots are in order again"},
    [PG_PROBLEM_LOCALE] = {.is_logged = true},
};
/* clang-format on */

static bool store(struct local *local, enum pg_problem kind, const char *sentence)
{
    if (text_equal(local->facts.problems[kind], sentence)) {
        return false;
    }
    text_copy_cut(local->facts.problems[kind], sizeof local->facts.problems[kind], sentence);
    local_flush(local);
    return true;
}

bool problem_set(struct local *local, enum pg_problem kind, const char *format, ...)
{
    char sentence[PG_TEXT_SIZE];
    va_list args;
    const char *line;

    va_start(args, format);
    text_printv(sentence, sizeof sentence, format, args);
    va_end(args);
    if (!store(local, kind, sentence)) {
        return false;
    }
    line = sentence[0] != '\0' ? sentence : kinds[kind].at_its_end;
    if (line != NULL && kinds[kind].is_error) {
        log_error("%s", line);
    } else if (line != NULL && kinds[kind].is_logged) {
        log_warning("%s", line);
    }
    return true;
}

bool problem_forget(struct local *local, enum pg_problem kind)
{
    return store(local, kind, "");
}

bool problem_stands(const struct local *local, enum pg_problem kind)
{
    return local->facts.problems[kind][0] != '\0';
}

#include "cli/kit/await.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/clock_sys.h"
#include "base/time.h"
#include "cli/prompt_sys.h"

#define FIRST_TELL_MS 10000
#define NEXT_TELL_MS  30000

struct await await_begin(struct ctl *ctl, uint64_t limit_ms, uint64_t poll_ms)
{
    return (struct await){
        .ctl = ctl,
        .before = ctl != NULL ? ctl->tree : (struct tree){0},
        .scope = ctl != NULL ? ctl->scope : NULL,
        .limit_ms = limit_ms,
        .poll_ms = poll_ms,
        .since_ms = clock_boot_ms(),
        .tell_ms = clock_boot_ms() + FIRST_TELL_MS,
    };
}

bool await_more(struct await *await)
{
    if (time_since(clock_boot_ms(), await->since_ms) >= await->limit_ms) {
        return false;
    }
    await->is_interrupted = !prompt_pause((double)await->poll_ms / 1000);
    if (await->ctl != NULL && !await->is_interrupted) {
        await->ctl->tree = await->before;
        await->ctl->scope = await->scope; /* ctl_cluster() takes it from its answer. */
    }
    return !await->is_interrupted;
}

void await_extend(struct await *await)
{
    await->since_ms = clock_boot_ms();
}

bool await_is_late(struct await *await)
{
    if (clock_boot_ms() < await->tell_ms) {
        return false;
    }
    await->tell_ms = clock_boot_ms() + NEXT_TELL_MS;
    return true;
}

void await_tell(struct await *await, const char *format, ...)
{
    va_list args;

    if (await_is_late(await)) {
        va_start(args, format);
        (void)vprintf(format, args);
        va_end(args);
        (void)putchar('\n');
    }
}

#include "cli/output/watch.h"

#include "cli/duration.h"

#define SECONDS     2.0
#define SECONDS_MAX 86400.0

bool watch_parse(struct watch *watch)
{
    uint64_t ms = 0;

    watch->seconds = watch->plain ? SECONDS : 0;
    if (watch->typed == NULL) {
        return true;
    }
    if (!duration_parse(watch->typed, &ms)) {
        return false;
    }
    watch->seconds = (double)ms / 1000;
    return ms > 0 && watch->seconds <= SECONDS_MAX;
}

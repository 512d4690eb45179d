#include "cli/output/watch.h"

#include <stdlib.h>

#define SECONDS     2.0
#define SECONDS_MAX 86400.0

bool watch_parse(struct watch *watch)
{
    char *end = NULL;

    watch->seconds = watch->plain ? SECONDS : 0;
    if (watch->typed == NULL) {
        return true;
    }
    watch->seconds = strtod(watch->typed, &end);
    return end != watch->typed && *end == '\0' && watch->seconds > 0 &&
           watch->seconds <= SECONDS_MAX;
}

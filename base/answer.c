#include "base/answer.h"

#include "base/attr.h"
#include "base/text.h"

static const char *const names[] = {
    [ANSWER_PLAIN] = "plain",
    [ANSWER_TRY_AGAIN] = "try_again",
    [ANSWER_BUSY] = "busy",
    [ANSWER_UNKNOWN] = "unknown",
    [ANSWER_CALLED_OFF] = "called_off",
    [ANSWER_RELOAD_FAILED] = "reload_failed",
    [ANSWER_RELOAD_IN_PART] = "reload_in_part",
    [ANSWER_NOT_PENDING] = "not_pending",
    [ANSWER_NOT_LOWER] = "not_lower",
    [ANSWER_MASKED] = "masked",
};

const char *answer_code_name(enum answer_code code)
{
    return names[code];
}

enum answer_code answer_code_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (text_equal(names[i], name)) {
            return (enum answer_code)i;
        }
    }
    return ANSWER_PLAIN;
}

#include "cli/duration.h"

#include <string.h>

#include "base/text.h"

#define SECOND_MS 1000.0
#define DAY_MS    (86400 * SECOND_MS)
#define MOST_MS   (1000 * 365 * DAY_MS)
#define WORD_SIZE 16
#define DIGITS    "0123456789"

static const struct {
    const char *names[5];
    double ms;
} units[] = {
    {{"us"},                                        0.001           },
    {{"ms", "msec", "millisecond", "milliseconds"}, 1               },
    {{"s", "sec", "secs", "second", "seconds"},     SECOND_MS       },
    {{"m", "min", "mins", "minute", "minutes"},     60 * SECOND_MS  },
    {{"h", "hr", "hrs", "hour", "hours"},           3600 * SECOND_MS},
    {{"d", "day", "days"},                          DAY_MS          },
    {{"w", "week", "weeks"},                        7 * DAY_MS      },
};

static const char *skip_blanks(const char *at)
{
    return &at[strspn(at, " ")];
}

/* Returns what follows "15", "1.5" or ".5"; NULL for anything else. */
static const char *take_number(const char *at, double *number)
{
    const size_t whole = strspn(at, DIGITS);
    const size_t fraction = at[whole] == '.' ? strspn(&at[whole + 1], DIGITS) : 0;
    double place = 1;

    *number = 0;
    for (size_t i = 0; i < whole; i++) {
        *number = *number * 10 + (at[i] - '0');
    }
    for (size_t i = 0; i < fraction; i++) {
        place /= 10;
        *number += (at[whole + 1 + i] - '0') * place;
    }
    return whole + fraction == 0 ? NULL : skip_blanks(&at[whole + (fraction > 0) + fraction]);
}

/* Returns what follows the unit; NULL if there is none. */
static const char *take_unit(const char *at, double *ms)
{
    const size_t length = strcspn(at, " " DIGITS);
    char word[WORD_SIZE];
    struct text text;

    text_init(&text, word, sizeof word);
    text_add_bytes(&text, at, length);
    for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
        for (size_t k = 0; k < ARRAY_SIZE(units[i].names) && units[i].names[k] != NULL; k++) {
            if (text_equal_nocase(word, units[i].names[k])) {
                *ms = units[i].ms;
                return skip_blanks(&at[length]);
            }
        }
    }
    return NULL;
}

static bool store(double sum_ms, uint64_t *ms)
{
    if (sum_ms > MOST_MS) {
        return false;
    }
    *ms = (uint64_t)(2 * sum_ms + 1) / 2;
    return true;
}

const char *duration_take(const char *text, uint64_t *ms)
{
    const char *rest = NULL;
    double sum_ms = 0;
    double number;

    for (const char *at = take_number(skip_blanks(text), &number); at != NULL;
         at = take_number(rest, &number)) {
        double unit_ms;

        rest = take_unit(at, &unit_ms);
        if (rest == NULL) {
            return NULL;
        }
        sum_ms += number * unit_ms;
    }
    return store(sum_ms, ms) ? rest : NULL;
}

bool duration_parse(const char *text, uint64_t *ms)
{
    double seconds;
    const char *rest = take_number(skip_blanks(text), &seconds);

    if (rest != NULL && *rest == '\0') {
        return store(seconds * SECOND_MS, ms);
    }
    rest = duration_take(text, ms);
    return rest != NULL && *rest == '\0';
}

#include "cli/pitr/ago.h"

#include "cli/duration.h"

#define DAY_MS    UINT64_C(86400000)
#define WORD_SIZE 16

static const char *skip_blanks(const char *at)
{
    while (*at == ' ') {
        at++;
    }
    return at;
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Takes what comes before the next blank or digit. Returns what follows, without its blanks. */
static const char *take_word(const char *at, char word[WORD_SIZE])
{
    size_t length = 0;

    while (*at != '\0' && *at != ' ' && !is_digit(*at) && length < WORD_SIZE - 1) {
        word[length++] = *at++;
    }
    word[length] = '\0';
    return skip_blanks(at);
}

static bool parse_span(const char *at, uint64_t most_ms, uint64_t *span_ms)
{
    char word[WORD_SIZE];

    at = duration_take(at, span_ms);
    return at != NULL && *span_ms <= most_ms && *take_word(at, word) == '\0' &&
           (word[0] == '\0' || text_equal_nocase(word, "ago"));
}

static bool parse_day(const char *at, uint64_t now_ms, int zone_minutes, struct when *when)
{
    char word[WORD_SIZE];
    const char *time = take_word(at, word);
    const bool is_today = text_equal_nocase(word, "today");
    struct when day;

    if (!is_today && !text_equal_nocase(word, "yesterday")) {
        return false;
    }
    if (!when_parse(*time == '\0' ? "00:00" : time, when) || when->has_date) {
        return false;
    }
    when_from_wall_ms(is_today ? now_ms : now_ms - DAY_MS, zone_minutes, &day);
    when->year = day.year;
    when->month = day.month;
    when->day = day.day;
    when->has_date = true;
    return true;
}

bool ago_parse(const char *string, const struct when *now, struct when *when)
{
    const char *at = skip_blanks(string);
    uint64_t now_ms = 0;
    uint64_t span_ms = 0;

    /* One day stays as a margin for the zone. */
    if (!when_to_wall_ms(now, &now_ms) || now_ms < 2 * DAY_MS) {
        return false;
    }
    if (!is_digit(*at)) {
        return parse_day(at, now_ms, now->zone_minutes, when);
    }
    if (!parse_span(at, now_ms - DAY_MS, &span_ms)) {
        return false;
    }
    when_from_wall_ms((now_ms - span_ms) / 1000 * 1000, now->zone_minutes, when);
    return true;
}

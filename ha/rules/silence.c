#include "ha/rules/silence.h"

#include "base/number.h"
#include "base/time.h"

static uint64_t usual_ms(uint64_t ttl_ms)
{
    return ttl_ms / 10;
}

void silence_note(struct silence *silence, uint64_t now_ms, uint64_t silent_ms, uint64_t ttl_ms)
{
    const uint64_t number = now_ms / SILENCE_HOUR_MS;
    const uint64_t place = number % SILENCE_HOURS;
    const uint64_t before_ms =
        silence->hours[place].number == number ? silence->hours[place].overdue_ms : 0;

    silence->hours[place].number = number;
    silence->hours[place].overdue_ms = u64_max(before_ms, time_since(silent_ms, usual_ms(ttl_ms)));
}

uint64_t silence_longest_ms(const struct silence *silence, uint64_t now_ms, uint64_t ttl_ms)
{
    uint64_t overdue_ms = 0;

    for (uint32_t i = 0; i < SILENCE_HOURS; i++) {
        if (silence->hours[i].number + SILENCE_HOURS > now_ms / SILENCE_HOUR_MS) {
            overdue_ms = u64_max(overdue_ms, silence->hours[i].overdue_ms);
        }
    }
    return usual_ms(ttl_ms) + overdue_ms;
}

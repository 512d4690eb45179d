#include "pgctl/slot_care.h"

#include <string.h>

#include "base/attr.h"
#include "base/number.h"
#include "base/time.h"

/* Even with member_slots_ttl: 0 a reader has time to find a new primary. */
#define PATIENCE_MIN_MS 10000

static const char *const words[] = {
    [SLOT_CARE_NONE] = "",
    [SLOT_CARE_UNJUDGED] = "",
    [SLOT_CARE_NEW] = "new",
    [SLOT_CARE_NEW_READ] = "new_read",
    [SLOT_CARE_IDLE] = "idle",
    [SLOT_CARE_READ] = "read",
    [SLOT_CARE_ABANDONED] = "abandoned",
    [SLOT_CARE_NO_FEEDBACK] = "no_feedback",
    [SLOT_CARE_LOST] = "lost",
    [SLOT_CARE_NO_ROOM] = "no_room",
};

const char *slot_care_word(enum slot_care care)
{
    return words[care];
}

enum slot_care slot_care_read(const char *word)
{
    if (word == NULL) {
        return SLOT_CARE_NONE;
    }
    for (uint32_t i = SLOT_CARE_NEW; i < ARRAY_SIZE(words); i++) {
        if (strcmp(words[i], word) == 0) {
            return (enum slot_care)i;
        }
    }
    return SLOT_CARE_UNJUDGED;
}

const char *slot_care_why_left_out(enum slot_care care)
{
    if (care == SLOT_CARE_ABANDONED) {
        return "it has had no consumer for member_slots_ttl";
    }
    if (care == SLOT_CARE_NO_FEEDBACK) {
        return "hot_standby_feedback is set to off";
    }
    if (care == SLOT_CARE_NO_ROOM) {
        return "max_replication_slots is too low for it in addition to the members' slots";
    }
    return care == SLOT_CARE_LOST ? "it is lost" : NULL;
}

static bool is_new(enum slot_care care)
{
    return care == SLOT_CARE_UNJUDGED || care == SLOT_CARE_NEW || care == SLOT_CARE_NEW_READ;
}

bool slot_care_is_copied(enum slot_care care)
{
    return care == SLOT_CARE_IDLE || care == SLOT_CARE_READ;
}

bool slot_care_keeps_wal(enum slot_care care)
{
    return is_new(care) || slot_care_is_copied(care);
}

bool slot_care_is_needed(enum slot_care care)
{
    return care == SLOT_CARE_NEW_READ || care == SLOT_CARE_READ;
}

bool slot_care_expects_copy(enum slot_care care)
{
    return slot_care_is_copied(care) || slot_care_is_needed(care);
}

/* A slot whose file is gone was dropped and created again. A consumer that polls with SQL is rarely
 * active, but it moves the slot. */
static void remember(struct slot_watch *watch, const struct slot_sight *sight)
{
    const bool is_written = sight->written != SLOT_CARE_UNJUDGED;

    if (watch->first_ms == 0 || (watch->was_written && !is_written)) {
        *watch = (struct slot_watch){
            .first_ms = sight->now_ms,
            .read_ms = slot_care_is_needed(sight->written) ? sight->now_ms : 0,
            .confirmed_lsn = sight->confirmed_lsn,
        };
    }
    if (sight->is_active || sight->confirmed_lsn != watch->confirmed_lsn) {
        watch->read_ms = sight->now_ms;
    }
    watch->confirmed_lsn = sight->confirmed_lsn;
    watch->was_written = is_written;
}

enum slot_care slot_care_judge(struct slot_watch *watch, const struct slot_sight *sight)
{
    uint64_t unread_ms;
    bool has_reader;

    remember(watch, sight);
    unread_ms = time_since(sight->now_ms, u64_max(watch->first_ms, watch->read_ms));
    has_reader = watch->read_ms != 0 && unread_ms < SLOT_CARE_READER_MS;
    if (sight->is_lost) {
        return SLOT_CARE_LOST;
    }
    if (unread_ms >= u64_max(sight->patience_ms, PATIENCE_MIN_MS) ||
        (sight->written == SLOT_CARE_ABANDONED && watch->read_ms == 0)) {
        return SLOT_CARE_ABANDONED;
    }
    if (sight->refuses_feedback) {
        return SLOT_CARE_NO_FEEDBACK;
    }
    if (is_new(sight->written) && time_since(sight->now_ms, watch->first_ms) < SLOT_CARE_NEW_MS &&
        !(sight->is_awaited && has_reader)) {
        return has_reader ? SLOT_CARE_NEW_READ : SLOT_CARE_NEW;
    }
    return has_reader ? SLOT_CARE_READ : SLOT_CARE_IDLE;
}

static uint32_t rank(enum slot_care care)
{
    if (slot_care_is_needed(care)) {
        return 0;
    }
    return slot_care_keeps_wal(care) ? 1 : 2;
}

void slot_care_fit(enum slot_care *cares, uint32_t count, uint32_t room)
{
    for (uint32_t turn = 0; turn <= rank(SLOT_CARE_NO_ROOM); turn++) {
        for (uint32_t i = 0; i < count; i++) {
            if (cares[i] == SLOT_CARE_NONE || cares[i] == SLOT_CARE_NO_ROOM ||
                rank(cares[i]) != turn) {
                continue;
            }
            if (room == 0) {
                cares[i] = SLOT_CARE_NO_ROOM;
            } else {
                room--;
            }
        }
    }
}

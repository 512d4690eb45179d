#include "pgctl/slot_care.h"

#include <string.h>

#include "base/attr.h"
#include "base/time.h"

/* The first word of a decision is written. The others are in the files of 0.8.0. */
static const struct {
    const char *word;
    enum slot_care care;
} words[] = {
    {"late",        SLOT_CARE_LATE       },
    {"new_read",    SLOT_CARE_NEW        },
    {"new",         SLOT_CARE_NEW        },
    {"read",        SLOT_CARE_COPIED     },
    {"idle",        SLOT_CARE_COPIED     },
    {"abandoned",   SLOT_CARE_COPIED     },
    {"no_feedback", SLOT_CARE_NO_FEEDBACK},
    {"lost",        SLOT_CARE_LOST       },
    {"no_room",     SLOT_CARE_NO_ROOM    },
};

const char *slot_care_word(enum slot_care care)
{
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (words[i].care == care) {
            return words[i].word;
        }
    }
    return "";
}

enum slot_care slot_care_read(const char *word)
{
    if (word == NULL) {
        return SLOT_CARE_NONE;
    }
    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (strcmp(words[i].word, word) == 0) {
            return words[i].care;
        }
    }
    return SLOT_CARE_LATE;
}

bool slot_care_is_copied(enum slot_care care)
{
    return care == SLOT_CARE_LATE || care == SLOT_CARE_NEW || care == SLOT_CARE_COPIED;
}

const char *slot_care_why_left_out(enum slot_care care)
{
    if (care == SLOT_CARE_NO_FEEDBACK) {
        return "hot_standby_feedback is set to off";
    }
    if (care == SLOT_CARE_NO_ROOM) {
        return "max_replication_slots is too low for it in addition to the members' slots";
    }
    return care == SLOT_CARE_LOST ? "it is lost" : NULL;
}

enum slot_care slot_care_judge(uint64_t *first_ms, const struct slot_sight *sight)
{
    /* A slot that has survived a change of primary is worth its copies. */
    const bool is_new =
        sight->written == SLOT_CARE_LATE || (sight->written == SLOT_CARE_NEW && *first_ms != 0);

    /* A slot whose word is gone was dropped and created again. */
    if (sight->written == SLOT_CARE_LATE) {
        *first_ms = sight->now_ms;
    }
    if (sight->is_lost) {
        return SLOT_CARE_LOST;
    }
    if (sight->refuses_feedback) {
        return SLOT_CARE_NO_FEEDBACK;
    }
    if (sight->written == SLOT_CARE_LATE && sight->is_change_seen) {
        return SLOT_CARE_LATE;
    }
    return is_new && sight->needs_restart && time_since(sight->now_ms, *first_ms) < SLOT_CARE_NEW_MS
               ? SLOT_CARE_NEW
               : SLOT_CARE_COPIED;
}

static uint32_t rank(enum slot_care care)
{
    if (care == SLOT_CARE_COPIED) {
        return 0;
    }
    return slot_care_is_copied(care) ? 1 : 2;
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

bool slot_care_is_worth_restart(const struct slot_restart *restart)
{
    if (restart->care == SLOT_CARE_LATE) {
        return false;
    }
    if (restart->has_seed) {
        return time_has_lasted(
            restart->change_ms, restart->is_active ? SLOT_CARE_SEED_MS : 0, restart->now_ms);
    }
    if (restart->change_ms != 0 || restart->care == SLOT_CARE_NONE) {
        return true;
    }
    return restart->care == SLOT_CARE_COPIED &&
           (restart->loaded_ms == 0 ||
            time_since(restart->now_ms, restart->loaded_ms) >= SLOT_CARE_RESTART_MS);
}

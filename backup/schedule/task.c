/*
 * What all tasks have in common: their names, their limits, and the pauses between them.
 */
#include <string.h>

#include "backup/schedule/state.h"
#include "base/assert.h"
#include "base/number.h"
#include "base/time.h"

#define HANG_MS       30000
#define COMMAND_MS    120000
#define STANDSTILL_MS 3600000 /* pgBackRest's own limits are half as long. */
#define RETRY_MS      2000
#define SURVEY        "check of the archive"

static const struct {
    const char *name;
    uint64_t limit_ms;
    bool limits_standstill;
    bool is_brief; /* If it is silent for HANG_MS, the repository hangs. */
} tasks[] = {
    [SCHEDULE_NOTHING] = {"",               0,             false, false},
    [SCHEDULE_FIND_DIRECTORY] = {"info",           COMMAND_MS,    false, true },
    [SCHEDULE_FIND_RIGHTS] = {"info",           COMMAND_MS,    false, true },
    [SCHEDULE_FIND_MARK] = {"info",           COMMAND_MS,    false, true },
    [SCHEDULE_MAKE_MARK] = {"info",           COMMAND_MS,    false, true },
    [SCHEDULE_INFO] = {"info",           COMMAND_MS,    false, true },
    [SCHEDULE_FIND_OWNER] = {"info",           COMMAND_MS,    false, true },
    [SCHEDULE_PROGRAM] = {SURVEY,           COMMAND_MS,    true,  true },
    [SCHEDULE_MANIFEST] = {SURVEY,           COMMAND_MS,    true,  true },
    [SCHEDULE_LISTING] = {SURVEY,           COMMAND_MS,    true,  true },
    [SCHEDULE_HISTORY] = {SURVEY,           COMMAND_MS,    true,  true },
    [SCHEDULE_COMMIT] = {SURVEY,           COMMAND_MS,    true,  false},
    [SCHEDULE_CREATE] = {"stanza-create",  COMMAND_MS,    false, false},
    [SCHEDULE_UPGRADE] = {"stanza-upgrade", COMMAND_MS,    false, false},
    [SCHEDULE_BACKUP] = {"backup",         STANDSTILL_MS, true,  false},
    [SCHEDULE_ANNOTATE] = {"annotate",       STANDSTILL_MS, true,  true },
    [SCHEDULE_EXPIRE] = {"expire",         STANDSTILL_MS, true,  false},
    [SCHEDULE_VERIFY] = {"verify",         STANDSTILL_MS, true,  false},
};

void schedule_clear(struct schedule_update *update)
{
    update->kills = false;
    update->task = SCHEDULE_NOTHING;
    update->hides = 0;
    update->has_written = false;
    update->message_count = 0;
}

void schedule_begin(const struct schedule_turn *turn, enum schedule_task task)
{
    struct schedule_running *running = &turn->schedule->running;

    ASSERT(turn->update->task == SCHEDULE_NOTHING && running->task == SCHEDULE_NOTHING);
    turn->update->task = task;
    turn->update->limit_ms = tasks[task].limit_ms;
    turn->update->limits_standstill = tasks[task].limits_standstill;
    if (task != SCHEDULE_VERIFY) {
        *running = (struct schedule_running){.task = task, .heard_ms = turn->facts->now_ms};
    }
}

const char *schedule_task_name(enum schedule_task task)
{
    return tasks[task].name;
}

/* A process that waits for a lost server may not even end when it is killed. */
bool schedule_hangs(const struct schedule *schedule, const struct schedule_facts *facts)
{
    return tasks[schedule->running.task].is_brief &&
           time_since(facts->now_ms, schedule->running.heard_ms) >= HANG_MS;
}

void schedule_say(
    const struct schedule_turn *turn, enum schedule_level level, const char *format, ...)
{
    struct schedule_message *message;
    size_t length = 0;
    va_list args;

    ASSERT(turn->update->message_count < SCHEDULE_MESSAGES_MAX);
    message = &turn->update->messages[turn->update->message_count++];
    message->level = level;
    if (turn->facts->others != 0) {
        text_print(
            message->text, sizeof message->text,
            "repo%u: ", (unsigned)repos_number(turn->facts->conf));
        length = strlen(message->text);
    }
    va_start(args, format);
    text_printv(message->text + length, sizeof message->text - length, format, args);
    va_end(args);
}

uint64_t schedule_in_step(const struct schedule_facts *facts, uint64_t wait_ms)
{
    return u64_min(wait_ms, (uint64_t)facts->conf->every_ms / 4);
}

uint64_t schedule_back_off(uint32_t count, uint64_t most_ms)
{
    return u64_min((uint64_t)RETRY_MS << u64_min(count - 1, 20), most_ms);
}

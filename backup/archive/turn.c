/*
 * How the parts fill an update, and the questions that several of them ask.
 */
#include <stdarg.h>

#include "backup/archive/state.h"
#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"

#define GRACE_MS            3000
#define CALL_MS             30000
#define USUAL_SEGMENT_BYTES (UINT32_C(16) << 20)

bool archive_is_busy(const struct archive_turn *turn, enum archive_lane lane)
{
    return turn->archive->running[lane].kind != ARCHIVE_NOTHING;
}

void archive_begin(const struct archive_turn *turn, struct archive_task task)
{
    ASSERT(!archive_is_busy(turn, task.lane));
    if (task.file.timeline != 0 && task.name[0] == '\0') {
        wal_file_print(task.file.timeline, task.file.lsn, turn->facts->shape, task.name);
    }
    turn->archive->running[task.lane] = task;
    turn->update->tasks[turn->update->task_count++] = task;
}

void archive_end_call(const struct archive_turn *turn, enum archive_lane lane)
{
    const struct archive_task *task = &turn->archive->running[lane];

    if (task->kind == ARCHIVE_PUSH || task->kind == ARCHIVE_COMPARE) {
        turn->update->kills_ms[lane] = task->is_own_command ? ARCHIVE_AT_ONCE : GRACE_MS;
    }
}

void archive_say(const struct archive_turn *turn, enum archive_level level, const char *format, ...)
{
    struct archive_message *message;
    va_list args;

    ASSERT(turn->update->message_count < ARCHIVE_MESSAGES_MAX);
    message = &turn->update->messages[turn->update->message_count++];
    message->level = level;
    va_start(args, format);
    text_printv(message->text, sizeof message->text, format, args);
    va_end(args);
}

struct archive_topic *archive_tell(const struct archive_turn *turn, enum finding_topic topic)
{
    struct archive_update *update = turn->update;
    uint32_t i = 0;

    while (i < update->topic_count && update->topics[i].topic != topic) {
        i++;
    }
    ASSERT(i < ARCHIVE_TOPICS_MAX);
    update->topic_count += i == update->topic_count ? 1 : 0;
    update->topics[i] = (struct archive_topic){.topic = topic};
    return &update->topics[i];
}

void archive_add_finding(struct archive_topic *topic, enum finding_code code, const char *argument)
{
    struct archive_finding *finding;

    ASSERT(topic->count < ARCHIVE_FINDINGS_MAX);
    finding = &topic->findings[topic->count++];
    finding->code = code;
    finding->repositories = 0;
    text_copy_cut(finding->argument, sizeof finding->argument, argument);
}

bool archive_is_primary(const struct archive_turn *turn)
{
    return turn->facts->is_primary && !turn->archive->is_closing;
}

bool archive_runs(const struct archive_facts *facts, enum pg_action_kind kind)
{
    return facts->action.is_running && facts->action.kind == kind;
}

bool archive_may_hand_over(const struct archive_facts *facts, enum archive_command command)
{
    return (command == ARCHIVE_COMMAND_OWN && facts->has_auto_backup) ||
           (command != ARCHIVE_COMMAND_EMPTY && facts->hands_over);
}

uint64_t archive_call_ms(const struct archive_facts *facts)
{
    return CALL_MS * u64_max(facts->shape.segment_bytes / USUAL_SEGMENT_BYTES, 1);
}

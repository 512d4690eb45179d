#include "pgctl/local/slots/replica_slots_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/log.h"
#include "pgctl/datadir/files_replica_slots_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/slots_uv.h"

struct replica_slots {
    bool is_noted; /* The note has the slots of `sum`, or a job is about to write them. */
    uint32_t sum;
    bool has_failed; /* The log has said why. */
};
LOCAL_STATE(replica_slots);

struct note_args {
    bool is_standby;
    char missing[PG_NAME_SIZE];
    local_step *next;
};

static enum status work_note(struct job *job, struct err *err)
{
    struct note_args *args = job_args(job, sizeof *args);

    return files_note_replica_slots(&job->files, args->is_standby, job->memory, args->missing, err);
}

static struct job *new_job(struct local *local, job_next *next, struct note_args args)
{
    struct job *job = JOB_NEW(local, work_note, next, args);
    struct slot_names *copies = calloc(1, sizeof *copies);

    ASSERT(copies != NULL);
    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        /* No slot can have a name that is not valid. */
        (void)slot_names_add(copies, local->dynamic.permanent.items[i].name);
    }
    job->memory = copies;
    return job;
}

static void fail(struct local *local, const char *why)
{
    if (!local->replica_slots->has_failed) {
        log_warning(
            "could not protect the logical slots that were created on this node, and will try "
            "again: %s",
            why);
    }
    local->replica_slots->has_failed = true;
}

static void on_created(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure != SQL_FAILURE_NONE) {
        fail(local, result->text);
    } else {
        local->slots_ms = 0; /* The job after the next look marks it. */
    }
}

/* After a major upgrade only the server can write the file of a slot. */
static void after_note(struct local *local, struct job *job)
{
    const struct note_args *args = job_args(job, sizeof *args);
    char statement[256];

    if (job->status == STATUS_OK && args->missing[0] == '\0') {
        local->replica_slots->has_failed = false;
        return;
    }
    local->replica_slots->is_noted = false;
    if (job->status != STATUS_OK) {
        fail(local, job->err.text);
    } else if (watch_is_up(local) && !local->busy) {
        sql_print(
            statement, sizeof statement,
            "SELECT pg_catalog.pg_create_physical_replication_slot('%s')", args->missing);
        (void)watch_ask(local, statement, on_created); /* Or the next look tries again. */
    }
}

void replica_slots_take(struct local *local, const struct slot_scene *scene)
{
    struct replica_slots *state = local->replica_slots;
    struct findings found = {0};
    uint32_t sum = scene->in_recovery ? 1 : 0;

    for (uint32_t i = 0; i < scene->found_count; i++) {
        const struct slot_found *slot = &scene->found[i];

        if (slot->is_blocked) {
            findings_add(&found, FINDING_REPLICA_SLOT_BLOCKED, slot->name);
        }
        if (slot->is_blocked || slot->is_unmarked) {
            sum = crc32c(sum, slot->name, strlen(slot->name) + 1);
        }
    }
    (void)problem_tell(local, TOPIC_BLOCKED_SLOTS, &found);
    if (!state->is_noted || state->sum != sum) {
        state->is_noted = true;
        state->sum = sum;
        job_submit(
            new_job(local, after_note, (struct note_args){.is_standby = scene->in_recovery}));
    }
}

void replica_slots_forget(struct local *local)
{
    local->replica_slots->is_noted = false;
    (void)problem_forget(local, TOPIC_BLOCKED_SLOTS);
}

/* The cluster needs its replica back, even if the note cannot be written. */
static void after_save(struct local *local, struct job *job)
{
    const struct note_args *args = job_args(job, sizeof *args);

    if (job->status != STATUS_OK) {
        log_warning(
            "could not note the logical slots of this node, so their names may not be blocked: %s",
            job->err.text);
    }
    args->next(local);
}

void replica_slots_save(struct local *local, local_step *next)
{
    const bool is_standby = local->control_known && !controldata_is_primarys(&local->control);
    struct job *job =
        new_job(local, after_save, (struct note_args){.is_standby = is_standby, .next = next});

    job->may_fail = true;
    job_submit_action(job);
}

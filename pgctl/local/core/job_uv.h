/*
 * pgctl/local/core/job_uv.h - work on files, which a worker thread does.
 */
#ifndef PGBATON_PGCTL_LOCAL_CORE_JOB_UV_H
#define PGBATON_PGCTL_LOCAL_CORE_JOB_UV_H

#include "pgctl/datadir/hba_edits_sys.h"
#include "pgctl/local/local_impl_uv.h"

/*
 * Work on files, which a worker thread does. Jobs run one after the other, so two of them never
 * write the same file. Each kind of work has a struct of its own for its inputs and outputs.
 */
struct job;
typedef enum status job_work(struct job *job, struct err *err);
typedef void job_next(struct local *local, struct job *job);

struct job {
    uv_work_t request;
    struct local *local;
    struct job *behind;  /* The next one in the queue. */
    uint64_t generation; /* 0: not of an action. */
    bool may_fail;       /* The action goes on with `next` even if the work has failed. */
    job_work *work;
    job_next *next; /* NULL, beside the action: an error is only logged. */
    struct files files;
    uint64_t mount_id; /* Of the last look; see files_check_mount(). */
    struct files_settings settings;
    struct hba_edit hba_edit; /* These two belong to `settings`; see local_conf_job(). */
    uint32_t hba_source;
    struct pg_record record;
    char *text; /* Freed with the job. */
    /* It writes the record or the configuration files. This is called first, even for an action
     * that has ended. See record_begin() and local_conf_job(). */
    job_next *written;
    void *memory; /* Whatever else is freed with it. */
    void *args;   /* See job_args(). */
    size_t args_bytes;
    enum status status;
    struct err err; /* If it is set before the job is submitted, the job fails without work. */
};

/* The work of a job that only waits for its turn. */
enum status job_do_nothing(struct job *job, struct err *err);

struct job *job_new(struct local *local, job_work *work, job_next *next);
/* The same with a copy of a struct for job_args(), which is the last argument. */
#define JOB_NEW(local, work, next, ...) \
    job_with_args(job_new(local, work, next), &(__VA_ARGS__), sizeof(__VA_ARGS__))
struct job *job_with_args(struct job *job, const void *args, size_t bytes);
/* The struct of this kind of work. The first call makes it, filled with zeros. */
void *job_args(struct job *job, size_t bytes);
/* The action goes on with `next`. If the work fails, the action fails; see job.may_fail. */
void job_submit_action(struct job *job);
/* Beside the action: `next` is called whatever the action does, and even if the work has failed. */
void job_submit(struct job *job);

/* Runs it beside the other jobs, so that a disk which hangs does not hold them up. It keeps a
 * thread meanwhile, so each kind of such work may have only one job at a time. */
void job_submit_aside(struct job *job);

/* The `next` of a job with which a step of a table ends. */
void job_next_step(struct local *local, struct job *job);

#endif

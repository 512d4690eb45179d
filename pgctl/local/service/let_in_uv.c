/*
 * The way back into a server that refuses the daemon.
 *
 * pg_hba.conf may have no line for the daemon, or somebody has changed the password of its role.
 * Then the daemon writes a first line into pg_hba.conf. It lets the superuser in through the Unix
 * socket, if the kernel says that the caller is the user that PostgreSQL runs as. This user owns
 * all files of the server, so the line gives nobody more than he has. It names only the database
 * that the daemon uses, because it replaces the other lines for this superuser there. In a pause
 * nothing is written: people may have closed the server on purpose.
 */
#include "pgctl/local/service/let_in_uv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/format/quote.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/conf_uv.h"

#define MAP_NAME     "pgbaton"
#define LINE_SIZE    512
#define TRY_AGAIN_MS 60000

static enum status work_let_in(struct job *job, struct err *err)
{
    const struct files_settings *settings = &job->settings;
    enum status status = STATUS_OK;

    if (settings->ident != NULL) {
        status = files_let_in(&job->files, "pg_ident.conf", settings->ident, err);
    }
    return status == STATUS_OK ? files_let_in(&job->files, "pg_hba.conf", settings->hba, err)
                               : status;
}

static void after_let_in(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
        return;
    }
    act_log(
        "settings",
        "added a first line to pg_hba.conf that lets the daemon connect through the socket; fix "
        "postgresql.pg_hba or postgresql.authentication.superuser, and then delete that line");
    local_signal_reload(local);
    watch_soon(local);
}

/* A line of at most LINE_SIZE characters, to be freed with its job. */
static void begin_line(struct text *line)
{
    char *data = calloc(1, LINE_SIZE);

    ASSERT(data != NULL);
    text_init(line, data, LINE_SIZE);
}

static void add_lines(const struct local *local, struct files_settings *settings)
{
    const char *role = local_superuser(local);
    const char *user = local->files.user.name;
    struct text hba;
    struct text ident;

    begin_line(&hba);
    text_add(&hba, "local ");
    quote_access(&hba, local_database(local));
    text_add(&hba, " ");
    quote_access(&hba, role);
    text_add(&hba, " peer");
    if (!text_equal(role, user)) {
        text_add(&hba, " map=" MAP_NAME);
        begin_line(&ident);
        text_add(&ident, MAP_NAME " ");
        quote_access(&ident, user);
        text_add(&ident, " ");
        quote_access(&ident, role);
        settings->ident = ident.data;
    }
    settings->hba = hba.data;
}

/* The file that the server reads is the one that we write, and not one of the user's own. */
static bool is_our_file(struct local *local)
{
    struct pgparams *pgparams = calloc(1, sizeof *pgparams);
    const size_t used = local->tree.used;
    bool managed;

    ASSERT(pgparams != NULL);
    local_conf_params(local, NULL, local_role(local), &local->refused, pgparams);
    managed = pgparams->hba_managed;
    free(pgparams);
    local->tree.used = used;
    return managed;
}

void local_let_in(struct local *local)
{
    struct job *job;

    if (local->closing || local->dynamic.pause || local->socket.dir[0] == '\0' ||
        (local->start.let_in_ms != 0 &&
         time_since(clock_boot_ms(), local->start.let_in_ms) < TRY_AGAIN_MS) ||
        !is_our_file(local)) {
        return;
    }
    local->start.let_in_ms = clock_boot_ms();
    job = job_new(local, work_let_in, after_let_in);
    add_lines(local, &job->settings);
    job_submit(job);
}

/*
 * Runs pgBackRest for a DBA, with the user, the stanza and the paths of this node. These go into
 * variables, because a command of pgBackRest ignores a variable that it has no use for, and an
 * option that the DBA gives wins.
 */
#include <string.h>

#include "base/name.h"
#include "cli/backup/job.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/run_sys.h"

#define WORDS_MAX 256

static bool has_word(const char *const words[], const char *word)
{
    for (; *words != NULL; words++) {
        if (text_starts_with(*words, word) && strchr("=", (*words)[strlen(word)]) != NULL) {
            return true;
        }
    }
    return false;
}

/* A restore gets no data directory, so it never overwrites that of the node unasked. Its copy
 * archives nothing. Only the daemon, or `expire`, removes backups. */
static const struct node *make_environment(struct backup_job *job, bool restores)
{
    const struct conf_postgresql *postgresql = &job->node.postgresql;
    const struct postmaster *server = &job->postmaster;
    struct err none;
    const bool runs = server_read_pid(postgresql->data_dir, &job->postmaster, &none) == STATUS_OK;
    const char *host =
        server->socket_dir[0] == '/' ? server->socket_dir : postgresql->connect_address.host;
    const char *const variables[][2] = {
        {"PGBACKREST_STANZA",       job->repository.backup.stanza         },
        {"PGBACKREST_REPO1_PATH",   job->repository.backup.directory      },
        {"PGBACKREST_PG1_PATH",     restores ? NULL : postgresql->data_dir},
        {"PGBACKREST_PG1_PORT",     runs ? server->port : NULL            },
        {"PGBACKREST_PG1_USER",     postgresql->superuser.username        },
        {"PGBACKREST_PG1_DATABASE", postgresql->database                  },
        {"PGBACKREST_ARCHIVE_MODE", "off"                                 },
        {"PGBACKREST_EXPIRE_AUTO",  "n"                                   },
        {"PGHOST",                  host                                  },
    };
    struct node *map = backup_make_environment(job);

    for (size_t i = 0; i < ARRAY_SIZE(variables); i++) {
        if (variables[i][1] != NULL) {
            ctl_put_text(job->ctl, map, variables[i][0], variables[i][1]);
        }
    }
    return map;
}

/* `words` has room for two more options. */
static int run_words(struct backup_job *job, const char *words[], int count)
{
    const struct conf_backup *backup = &job->repository.backup;
    const bool restores = has_word(words, "restore");
    const struct run run = {
        .argv = words,
        .user = RUN_POSTGRES,
        .dir = "/",
        .environment = make_environment(job, restores),
        .password = job->node.postgresql.superuser.password};
    struct err err;
    int status;

    /* Only the command line gets into the restore_command of a copy. */
    if (restores && !has_word(words, "--stanza")) {
        words[count++] = "--stanza";
        words[count++] = backup->stanza;
    }
    if (restores && backup->directory != NULL && !has_word(words, "--repo1-path")) {
        words[count++] = "--repo1-path";
        words[count] = backup->directory;
    }
    if (tree_full(&job->ctl->tree)) {
        return ctl_error("out of memory");
    }
    status = run_process(&run, &err);
    return status < 0 ? ctl_fail(&err) : status;
}

int cmd_pgbackrest(struct ctl *ctl, int argc, char **argv)
{
    static struct backup_job job; /* The job is large. */
    const char *words[WORDS_MAX + 5] = {BACKUP_PROGRAM};
    struct err err;
    int status;

    if (argc > WORDS_MAX) {
        return ctl_error(
            "specify fewer than %d arguments, and put the other options in pgbackrest.conf",
            WORDS_MAX);
    }
    for (int i = 1; i < argc; i++) {
        words[i] = argv[i];
    }
    if (argc == 1 || has_word(words, "--help")) {
        return ctl_usage("pgbackrest COMMAND [OPTION]...", NULL, 0, argc == 1);
    }
    job.ctl = ctl;
    if (backup_read_node(&job, false, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else if (job.node.file.conf.witness) {
        status =
            ctl_error("this node is a witness; run this command on a node that runs PostgreSQL");
    } else if (job.repository.backup.stanza == NULL) {
        status =
            ctl_error("backups are disabled; enable them with `" CTL_NAME " backup enable DIR`");
    } else {
        status = run_words(&job, words, argc);
    }
    conf_unload(&job.node.file);
    return status;
}

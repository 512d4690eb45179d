/* Each verb runs on a node, because only there pgBackRest has its file and its repository. */
#include <stdio.h>

#include "backup/pgbackrest/output.h"
#include "base/clock_sys.h"
#include "base/name.h"
#include "cli/backup/job.h"
#include "cli/backup/restore_test.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"
#include "cli/pitr/retry_sys.h"
#include "cli/provision/backup_access.h"
#include "cli/told_findings.h"
#include "conf/size_sys.h"

/* Without the name of a repository it shows all. */
static int list(const struct backup_job *job, const char *typed)
{
    struct backups_call call;
    struct err err;

    if (repository_check_program(&job->repository, 0, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    backups_call_begin(&call, &job->repository.backup);
    if (repos_read_name(typed) != 0) {
        backups_call_add(&call, "--repo=%u", (unsigned)repos_read_name(typed));
    }
    backups_call_add(&call, "info");
    return repository_run_shown(&job->repository, &call, &(struct run){0}) == 0 ? CTL_OK
                                                                                : CTL_FAILED;
}

static int check_primary(struct backup_job *job)
{
    struct err err;

    if (backup_ask_server(job, &err) != STATUS_OK ||
        repository_check_program(&job->repository, 0, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (backup_is_told(job, COLUMN_IN_RECOVERY)) {
        struct node *cluster = NULL;

        if (ctl_cluster(job->ctl, NULL, &cluster, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        if (!member_has_role(member_find_leader(cluster), "primary")) {
            return ctl_error(
                "backups are taken on the primary, and this cluster currently has no primary");
        }
        return ctl_error(
            "%s is not the primary; run this command on node \"%s\"", job->node.file.conf.name,
            member_field(member_find_leader(cluster), "name"));
    }
    return CTL_OK;
}

/* If the repository cannot be read, the backup itself says why. */
static bool is_full_broken(const struct repository *repository)
{
    struct backups found;
    struct err err;
    bool is_broken = false;

    if (repository_read(repository, &found, &err) == STATUS_OK) {
        const struct backups_item *full = backups_newest_full(&found);

        is_broken = full != NULL && full->is_broken;
        backups_free(&found);
    }
    return is_broken;
}

static bool is_still_primary(const struct backup_job *job)
{
    struct err lost;

    return query_run(job->answer, "SELECT pg_is_in_recovery()", &lost) == STATUS_OK &&
           text_equal(query_value(job->answer, 0, 0), "f");
}

static enum status check_repository(const struct repository *repository, struct err *err)
{
    struct backups found;

    if (repository_check_directory(repository, err) != STATUS_OK ||
        repository_read(repository, &found, err) != STATUS_OK) {
        return err->status;
    }
    backups_free(&found);
    return STATUS_OK;
}

/* With these findings the archive or the repository takes nothing, or soon will not. */
static bool hinders_backups(const struct finding *one)
{
    static const enum finding_code codes[] = {
        FINDING_ARCHIVE_FAILS,
        FINDING_ARCHIVE_PROGRAM_MISSING,
        FINDING_ARCHIVE_OVERDUE,
        FINDING_ARCHIVE_DISCARDS,
        FINDING_ARCHIVE_PATH_WRONG,
        FINDING_ARCHIVE_COMMAND_PATH_WRONG,
        FINDING_BACKUP_DIRECTORY_MISSING,
        FINDING_BACKUP_NOT_MOUNTED,
        FINDING_BACKUP_READ_ONLY,
        FINDING_BACKUP_REPOSITORY_HANGS,
        FINDING_BACKUP_REPOSITORY_FAILS,
        FINDING_BACKUP_STANZA_BROKEN,
        FINDING_BACKUP_STANZA_FOREIGN,
        FINDING_BACKUP_TIMELINE_FOREIGN,
        FINDING_BACKUP_ROOM_SHORT};

    for (size_t i = 0; i < ARRAY_SIZE(codes); i++) {
        if (one->code == codes[i]) {
            return true;
        }
    }
    return false;
}

/* Adds a line for each such finding of this node. It adds none if its daemon is silent. */
static void add_hindrances(const struct backup_job *job, struct text *out)
{
    const char *name = job->node.file.conf.name;
    const char *own = job->ctl->settings.own_url;
    char sentence[FINDING_SENTENCE_SIZE];
    struct node *cluster = NULL;
    struct findings found;
    struct finding one;
    struct err silent;

    if (ctl_get_at(
            job->ctl, own[0] != '\0' ? own : job->ctl->nodes.urls[0], "/cluster", &cluster, NULL,
            &silent) != STATUS_OK ||
        member_find(cluster, name) == NULL) {
        return;
    }
    told_read(cluster, member_find(cluster, name), &found);
    for (size_t at = 0; findings_next(&found, &at, &one);) {
        if (hinders_backups(&one)) {
            text_addf(
                out,
                "\n"
                "`" CTL_NAME " list` reports for %s: %s [%s]",
                name, finding_sentence(&one, sentence, sizeof sentence), one.name);
        }
    }
}

static int explain_failure(const struct backup_job *job, int status, bool archives)
{
    char lines[2 * FINDINGS_SIZE];
    struct text told;
    struct err err;

    if (status == BACKUPS_EXIT_LOCKED) {
        return ctl_error("pgBackRest took no backup, because it is already working on this stanza, "
                         "possibly for the daemon; run this command again when it has finished");
    }
    if (!archives) {
        return ctl_error("pgBackRest took no backup, because archive_mode is off; run `" CTL_NAME
                         " restart --pending` first");
    }
    text_init(&told, lines, sizeof lines);
    add_hindrances(job, &told);
    if (told.length == 0 && !is_still_primary(job)) {
        return ctl_error("pgBackRest took no backup. If the primary stopped or changed in the "
                         "meantime, run this command again on the current primary");
    }
    /* Without an exit status the cause is told already, and the repository may hang. */
    if (status > 0 && check_repository(&job->repository, &err) != STATUS_OK) {
        return ctl_error("pgBackRest took no backup: %s%s", err.text, lines);
    }
    if (told.length != 0) {
        return ctl_error(
            "pgBackRest took no backup; fix the problems that the daemon reports, and run this "
            "command again%s",
            lines);
    }
    return ctl_error("pgBackRest took no backup; fix the error above, and run this command again");
}

/* Nothing expires by this one, because people make it when they are about to take a risk. */
static int back_up(struct backup_job *job, bool is_full)
{
    const struct conf_backup *backup = &job->repository.backup;
    const bool archives = backup_is_told(job, COLUMN_ARCHIVES);
    const uint64_t begun_wall_ms = clock_wall_ms();
    const struct backups_program program = repository_read_program(&job->repository);
    struct backups_order order = {
        .program = &program,
        .server = job->server,
        .processors = size_own().processors,
        .is_full = is_full,
        .archiver_fails = backup_is_told(job, COLUMN_ARCHIVER_FAILS),
        .node = job->node.file.conf.name,
    };
    struct backups_call call;
    struct err err;
    int status;

    if (cluster_read_number(job->ctl, &order.cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (!is_full && is_full_broken(&job->repository)) {
        (void)printf("The last full backup is damaged, so this one is a full backup too.\n");
        order.is_full = true;
    }
    backups_call_backup(&call, backup, &order);
    status = backup_run_watched(job, &call, program.lacks_archive_timeout);
    if (status != 0) {
        return explain_failure(job, status, archives);
    }
    backup_warn_of_copies(job, begun_wall_ms);
    if (order.is_full && backup->other_repo == 0) {
        backup_tell_expiry(job, &program);
    }
    (void)printf("Success: the backup is in the stanza %s\n", backup->stanza);
    return CTL_OK;
}

/* Only a backup shows that the repository takes one, so the schedule begins after the first. */
static int enable_further(struct backup_job *job)
{
    struct err err;

    if (backup_prepare_further(job, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf("Taking a backup in repo%u.\n", (unsigned)job->repository.backup.other_repo);
    return back_up(job, false) == CTL_OK ? backup_schedule_further(job) : CTL_FAILED;
}

/* True if an option says how a test is made. */
static bool shapes_test(const struct restore_test_request *test)
{
    return test->scratch != NULL || test->superuser != NULL || test->timeline != NULL ||
           test->files.count != 0 || test->databases.count != 0 || test->one_replica;
}

static int run_verb(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] =
        "backup [OPTION]... enable [DIR | repo2] | list | now | verify | test";
    static const char verbs[] = "enable, list, now, verify, test";
    static struct backup_job job; /* It is large. */
    const char *stanza = NULL;
    const char *directory = NULL;
    bool is_full = false;
    struct restore_test_request test = {.stanza = NULL};
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "stanza", 0, &stanza, "NAME",
            "enable, list, test: stanza name; default the cluster name"),
        OPTION_VALUE(
            "repository", 0, &directory, "DIR",
            "a name such as repo2; list, test: also a directory"),
        OPTION_FLAG(
            "restart", 0, &job.restarts,
            "enable: also restart PostgreSQL where a restart is pending"),
        OPTION_FLAG("full", 0, &is_full, "now: take a full backup instead of a differential one"),
        OPTION_LIST(
            "sql", 0, &test.files, "FILE", "test: your checks; an error, false or NULL fails"),
        OPTION_LIST(
            "database", 0, &test.databases, "NAME", "test: one for each --sql; default postgres"),
        OPTION_VALUE(
            "scratch", 0, &test.scratch, "DIR", "test: make the copy below this directory"),
        OPTION_VALUE(
            "superuser", 0, &test.superuser, "NAME",
            "test: default the node's superuser, or postgres"),
        OPTION_VALUE(
            "timeline", 0, &test.timeline, "NUMBER",
            "test: timeline to follow if the archive branches"),
        OPTION_FLAG(
            "one-replica", 0, &test.one_replica,
            "test: run only if this is the chosen replica; for timers"),
        OPTION_FLAG(
            "clean", 0, &test.only_cleans, "test: only remove the files left by a killed test"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const char *verb = call.count == 0 ? "" : call.words[0];
    const bool enables =
        text_equal(verb, "enable") && call.count <= 2 && directory == NULL && !is_full;
    const bool is_plain = call.count == 1 && stanza == NULL &&
                          (directory == NULL || repos_read_name(directory) != 0) && !job.restarts;
    const char *further =
        enables && call.count == 2 && repos_read_name(call.words[1]) > 1 ? call.words[1] : NULL;
    const bool lists = is_plain && text_equal(verb, "list") && !is_full;
    const bool verifies = is_plain && text_equal(verb, "verify") && !is_full;
    struct err err;
    int status;

    job.ctl = ctl;
    if (text_equal(verb, "test") && call.count == 1 && !job.restarts && !is_full &&
        (!test.only_cleans || (is_plain && !shapes_test(&test)))) {
        test.stanza = stanza;
        test.repository = directory;
        return restore_test_command(&job, &test);
    }
    if (test.only_cleans || shapes_test(&test)) {
        return ctl_call_refuse_subcommand(&call, usage, verbs);
    }
    if (text_equal(verb, "list") && call.count == 1 && stanza != NULL && !job.restarts &&
        !is_full) {
        job.repository.backup = (struct conf_backup){.stanza = stanza};
        repos_choose(&job.repository.backup, directory);
        if (backup_access_check_names(&job.repository.backup, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        return list(&job, directory) == CTL_OK ? backup_show_noted(&job.repository) : CTL_FAILED;
    }
    if (call.count == 1 && stanza == NULL && directory != NULL && repos_read_name(directory) == 0 &&
        (text_equal(verb, "list") || text_equal(verb, "now") || text_equal(verb, "verify"))) {
        (void)ctl_error(
            "--repository \"%s\": specify the name used in pgbackrest.conf, from repo1 to repo%d%s",
            directory, BACKUPS_REPOSITORIES,
            text_equal(verb, "list") ? ", or a directory together with --stanza" : "");
        return CTL_USAGE;
    }
    if ((!enables && !lists && !verifies && !(is_plain && text_equal(verb, "now"))) ||
        (further != NULL && (stanza != NULL || job.restarts))) {
        return ctl_call_refuse_subcommand(&call, usage, verbs);
    }
    if (backup_read_node(&job, !lists, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else if (job.node.file.conf.witness && enables) {
        (void)printf("This node is a witness, and needs no backup setup.\n");
        status = CTL_OK;
    } else if (job.node.file.conf.witness) {
        status =
            ctl_error("this node is a witness; run this command on a node that runs PostgreSQL");
    } else if (enables && further == NULL) {
        status =
            backup_enable(&job, repos_read_name(call.words[1]) == 1 ? NULL : call.words[1], stanza);
    } else if (job.node.dynamic.backup.stanza == NULL) {
        status =
            ctl_error("backups are disabled; enable them with `" CTL_NAME " backup enable DIR`");
    } else {
        repos_choose(&job.repository.backup, further != NULL ? further : directory);
        if (lists) {
            status = list(&job, directory) == CTL_OK ? backup_show_windows(ctl) : CTL_FAILED;
        } else if (check_primary(&job) != CTL_OK) {
            status = CTL_FAILED;
        } else if (further != NULL) {
            status = enable_further(&job);
        } else {
            status = verifies ? backup_verify(&job) : back_up(&job, is_full);
        }
    }
    query_close(job.answer);
    conf_unload(&job.node.file);
    return status;
}

int cmd_backup(struct ctl *ctl, int argc, char **argv)
{
    if (argc > 1 && text_equal(argv[1], RETRY_VERB)) {
        return retry_serve(argc - 2, argv + 2);
    }
    return run_verb(ctl, argc, argv);
}

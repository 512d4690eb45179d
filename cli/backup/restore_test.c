/*
 * `backup test`: its options, which node acts, and what becomes of the result.
 */
#include "cli/backup/restore_test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/amount.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/when.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"
#include "cli/pitr/links_sys.h"
#include "cli/provision/backup_access.h"
#include "cli/told_findings.h"
#include "findings/collect/restore_test_sys.h"
#include "findings/render.h"

#define PARENT_ELSEWHERE "/var/tmp"
#define PARENT_BYTES_MAX (DIRS_PATH_SIZE - 128)

/* --- This machine, and the options --- */

static enum status read_machine(
    struct restore_test *test, const struct restore_test_request *request, struct err *err)
{
    struct backup_job *job = test->job;

    if (request->only_cleans) { /* At a boot no daemon answers yet. */
        test->is_node = this_node_load(job->ctl->settings.path, &job->node, err) == STATUS_OK;
    } else {
        test->is_node = backup_read_node(job, false, err) == STATUS_OK;
    }
    if (test->is_node && job->node.file.conf.raft.data_dir == NULL) {
        return ERR(
            err, INVALID, "raft.data_dir is missing from the settings; see `" CTL_NAME " check`");
    }
    if (test->is_node) {
        return STATUS_OK;
    }
    if (job->ctl->settings.own_name[0] != '\0' || request->one_replica) {
        return err->status;
    }
    if (request->stanza == NULL && !request->only_cleans) {
        return ERR(
            err, INVALID,
            "this machine has no readable node settings. Use sudo on a node, or specify the "
            "backups with --stanza, and add --repository unless pgbackrest.conf has their "
            "location");
    }
    return STATUS_OK;
}

static enum status read_options(
    struct restore_test *test, const struct restore_test_request *request, struct err *err)
{
    struct recovery *recovery = &test->recovery;
    int64_t line = 0;

    recovery->backup = test->job->repository.backup;
    if (request->stanza != NULL) {
        recovery->backup.stanza = request->stanza;
    }
    repos_choose(&recovery->backup, request->repository);
    if (recovery->backup.stanza == NULL) {
        return ERR(
            err, INVALID,
            "backups are disabled; enable them with `" CTL_NAME " backup enable DIR`");
    }
    if (request->superuser != NULL) {
        recovery->user = request->superuser;
    } else if (test->job->node.postgresql.superuser.username != NULL) {
        recovery->user = test->job->node.postgresql.superuser.username;
    } else {
        recovery->user = "postgres";
    }
    if (request->timeline != NULL &&
        (!value_count(request->timeline, &line) || line < 1 || line > UINT32_MAX)) {
        return ERR(err, INVALID, "--timeline %s: specify a positive integer", request->timeline);
    }
    recovery->plan.line = (uint32_t)line;
    if (request->scratch != NULL && request->scratch[0] != '/') {
        return ERR(
            err, INVALID, "--scratch: specify an absolute path, not \"%s\"", request->scratch);
    }
    if (backup_access_check_names(&recovery->backup, err) != STATUS_OK ||
        checks_load(&test->checks, &request->files, &request->databases, err) != STATUS_OK) {
        return err->status;
    }
    return recovery_read_target("latest", false, &recovery->target, err);
}

/* NULL on a witness, and on a machine that is no node. */
static const char *find_data_dir(const struct restore_test *test)
{
    if (test->job->node.file.conf.witness) {
        return NULL;
    }
    return test->job->node.postgresql.data_dir;
}

static enum status become_owner(
    const struct restore_test *test, const char **state_dir, struct err *err)
{
    const char *data_dir = find_data_dir(test);

    if (test->is_node) {
        *state_dir = test->job->node.file.conf.raft.data_dir;
        if (data_dir != NULL && file_exists(data_dir)) {
            return run_become(data_dir, err);
        }
        return run_become(*state_dir, err);
    }
    if (run_become(RUN_POSTGRES, err) != STATUS_OK) {
        return err->status;
    }
    *state_dir = getenv("HOME");
    if (*state_dir == NULL) {
        return ERR(err, INVALID, "HOME is not set; run this with sudo");
    }
    return STATUS_OK;
}

static enum status refuse_inside(const char *parent, const char *used, struct err *err)
{
    if (used != NULL && dirs_lies_in(parent, used)) {
        return ERR(
            err, INVALID, "--scratch must not be inside \"%s\", which the cluster uses", used);
    }
    return STATUS_OK;
}

static enum status refuse_behind_link(const struct link *link, void *parent, struct err *err)
{
    return refuse_inside(parent, link->target, err);
}

static enum status find_parent(
    const struct restore_test *test, const char *typed, char parent[DIRS_PATH_SIZE],
    struct err *err)
{
    const char *data_dir = find_data_dir(test);
    char real[DIRS_PATH_SIZE];

    if (typed != NULL) {
        dirs_resolve(typed, parent);
    } else if (data_dir != NULL) {
        dirs_resolve(data_dir, real);
        dirs_find_parent(real, parent);
    } else {
        dirs_resolve(PARENT_ELSEWHERE, parent);
    }
    if (strlen(parent) > PARENT_BYTES_MAX) {
        return ERR(err, INVALID, "--scratch: specify a path of at most %d bytes", PARENT_BYTES_MAX);
    }
    if (refuse_inside(parent, data_dir, err) != STATUS_OK ||
        (data_dir != NULL && links_each(data_dir, refuse_behind_link, parent, err) != STATUS_OK)) {
        return err->status;
    }
    /* The repository may hang, so only the names are compared. */
    if (test->recovery.backup.directory != NULL) {
        dirs_copy_path(real, test->recovery.backup.directory);
        if (text_starts_with(DIRS_PATH("%s/", parent), DIRS_PATH("%s/", real))) {
            return ERR(err, INVALID, "--scratch must not be inside the repository \"%s\"", real);
        }
    }
    return STATUS_OK;
}

/* --- Which node acts --- */

/* The healthy replica with the last name, or a leader that has no replicas at all. NULL: none. */
static const char *choose_member(const struct node *cluster)
{
    const struct node *leader = member_find_leader(cluster);
    const char *chosen = NULL;
    bool has_replicas = false;

    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        const char *name = member_field(at, "name");

        if (at == leader || member_is_witness(at)) {
            continue;
        }
        has_replicas = true;
        if (member_is_well(at) && (chosen == NULL || strcmp(name, chosen) > 0)) {
            chosen = name;
        }
    }
    if (!has_replicas && leader != NULL) {
        return member_field(leader, "name");
    }
    return chosen;
}

/* --- The result --- */

static bool tests_own_backups(const struct restore_test *test)
{
    return test->is_node &&
           backups_place(&test->recovery.backup) == backups_place(&test->job->repository.backup);
}

static void recall(const struct restore_test *test, struct restore_test_record *record)
{
    struct err err;

    if (restore_test_read(
            test->scratch.state_dir, backups_place(&test->recovery.backup), record, &err) !=
        STATUS_OK) {
        (void)printf("Warning: the results of earlier tests are lost: %s\n", err.text);
    }
}

/* systemd gives this variable to each service, and sudo does not pass it on. */
static bool is_of_timer(const struct restore_test_request *request)
{
    return request->one_replica || getenv("INVOCATION_ID") != NULL;
}

/* A test that has passed on another member ends a row of refusals here. */
static void count_pass_elsewhere(const struct node *cluster, struct restore_test_record *record)
{
    const char *time = node_text(tree_get(cluster, "backup.tested.time"));
    uint64_t passed_wall_ms = 0;
    struct when when;

    if (time != NULL && when_parse(time, &when) && when_to_wall_ms(&when, &passed_wall_ms) &&
        passed_wall_ms > record->refused_since_wall_ms) {
        record->refused_since_wall_ms = 0;
    }
}

static void add_outcome(const struct restore_test *test, struct restore_test_record *record)
{
    const struct restore_test_outcome *outcome = &test->outcome;
    struct restore_test_setback setback = {.wall_ms = clock_wall_ms()};

    text_copy_short(setback.cause, sizeof setback.cause, outcome->cause);
    text_copy_short(setback.error, sizeof setback.error, outcome->err.text);
    switch (outcome->verdict) {
    case RESTORE_TEST_REFUSED:
        record->refusal = setback;
        if (test->is_of_timer && record->refused_since_wall_ms == 0) {
            record->refused_since_wall_ms = setback.wall_ms;
        }
        break;
    case RESTORE_TEST_FAILED:
        record->failure = setback;
        record->refused_since_wall_ms = 0;
        record->refusal.wall_ms = 0;
        break;
    case RESTORE_TEST_PASSED:
        record->passed_wall_ms = setback.wall_ms;
        record->took_ms = outcome->took_ms;
        record->failure.wall_ms = 0;
        record->refused_since_wall_ms = 0;
        record->refusal.wall_ms = 0;
        break;
    }
}

/* With these findings the archive ends before the present. */
static bool ends_archive_early(const struct finding *one)
{
    static const enum finding_code codes[] = {
        FINDING_WAL_GIVEN_UP,    FINDING_BACKUP_WINDOW_ENDED,     FINDING_ARCHIVE_GAP,
        FINDING_ARCHIVE_FAILS,   FINDING_ARCHIVE_PROGRAM_MISSING, FINDING_ARCHIVE_OVERDUE,
        FINDING_ARCHIVE_DISCARDS};

    for (size_t i = 0; i < ARRAY_SIZE(codes); i++) {
        if (one->code == codes[i]) {
            return true;
        }
    }
    return false;
}

/* Prints what `list` knew of that when the test began. False if it knew nothing. */
static bool tell_early_end(const struct node *cluster)
{
    const struct node *leader = member_find_leader(cluster);
    char sentence[FINDING_SENTENCE_SIZE];
    struct findings found;
    struct finding one;
    bool has_told = false;

    if (leader == NULL) {
        return false;
    }
    told_read(cluster, leader, &found);
    for (size_t at = 0; findings_next(&found, &at, &one);) {
        if (ends_archive_early(&one)) {
            (void)printf(
                "Warning: `" CTL_NAME " list` reports for %s: %s [%s]\n",
                member_field(leader, "name"), finding_sentence(&one, sentence, sizeof sentence),
                one.name);
            has_told = true;
        }
    }
    return has_told;
}

static void tell_success(const struct restore_test *test, const struct node *cluster)
{
    const struct restore_test_outcome *outcome = &test->outcome;
    struct text took = test->job->ctl->text;
    char time[WHEN_SIZE];

    amount_add_span(&took, outcome->took_ms);
    if (!tests_own_backups(test) || !tell_early_end(cluster)) {
        (void)printf("Success: the restore worked, and took %s. The copy was removed\n", took.data);
        return;
    }
    when_print(outcome->commit_wall_ms, 'T', time);
    (void)printf(
        "Success: the restore reached %s%s, and took %s. All later commits may be missing from the "
        "archive. The copy was removed\n",
        outcome->commit_wall_ms == 0 ? "the end of the backup" : "the commit at ",
        outcome->commit_wall_ms == 0 ? "" : time, took.data);
}

/* The copy goes first, because the record may need its room. */
static int finish(
    struct restore_test *test, struct restore_test_record *record, const struct node *cluster)
{
    const struct restore_test_outcome *outcome = &test->outcome;
    int status = CTL_OK;
    struct err err;

    if (scratch_close(&test->scratch, &err) != STATUS_OK) {
        status = ctl_error("%s; run `" CTL_NAME " backup test --clean` later", err.text);
    }
    add_outcome(test, record);
    if (tests_own_backups(test) &&
        restore_test_write(test->scratch.state_dir, record, &err) != STATUS_OK) {
        status = ctl_error("this node could not save the result: %s", err.text);
    }
    if (outcome->verdict == RESTORE_TEST_REFUSED) {
        return ctl_error(
            "the test has no result, because %s: %s", outcome->cause, outcome->err.text);
    }
    if (outcome->verdict == RESTORE_TEST_FAILED) {
        return ctl_error("the test failed, because %s: %s", outcome->cause, outcome->err.text);
    }
    if (status == CTL_OK) {
        tell_success(test, cluster);
    }
    return status;
}

/* --- The command --- */

static int clean(struct restore_test *test)
{
    const char *state_dir = NULL;
    struct err err;
    const enum status status = become_owner(test, &state_dir, &err);

    if (status == STATUS_NOT_FOUND || (status == STATUS_OK && !scratch_is_noted(state_dir))) {
        (void)printf("No files are left over from earlier tests\n");
        return CTL_OK;
    }
    if (status != STATUS_OK || scratch_lock(&test->scratch, state_dir, &err) != STATUS_OK ||
        scratch_remove_left(&test->scratch, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

/* `cluster` is NULL if no daemon answers. */
static int run(
    struct restore_test *test, const struct restore_test_request *request,
    const struct node *cluster)
{
    const char *chosen = choose_member(cluster);
    struct err *err = &test->outcome.err;
    struct restore_test_record record = {.place = 0};
    const char *state_dir = NULL;
    char parent[DIRS_PATH_SIZE];

    if (request->one_replica && chosen != NULL &&
        !text_equal(chosen, test->job->node.file.conf.name)) {
        (void)printf(
            "This node leaves the test to %s, so the timer must also run on that node\n", chosen);
        return CTL_OK;
    }
    if (read_options(test, request, err) != STATUS_OK ||
        (!test->is_of_timer && checks_prepare(&test->checks, err) != STATUS_OK) ||
        become_owner(test, &state_dir, err) != STATUS_OK ||
        find_parent(test, request->scratch, parent, err) != STATUS_OK ||
        scratch_lock(&test->scratch, state_dir, err) != STATUS_OK) {
        return ctl_fail(err);
    }
    if (tests_own_backups(test)) {
        recall(test, &record);
        count_pass_elsewhere(cluster, &record);
        test->expects_backups =
            record.passed_wall_ms != 0 || tree_get(cluster, "backup.last") != NULL;
    }
    if (request->one_replica && chosen == NULL) {
        (void)ERR(err, REFUSED, "see `" CTL_NAME " list`, or run the test without --one-replica");
        (void)restore_test_end(test, RESTORE_TEST_REFUSED, "no healthy replica is known");
    } else if (test->is_of_timer && checks_prepare(&test->checks, err) != STATUS_OK) {
        /* Nobody reads the output of the timer, so this needs a finding. */
        (void)restore_test_end(test, RESTORE_TEST_FAILED, "a --sql file cannot be run");
    } else if (
        scratch_remove_left(&test->scratch, err) != STATUS_OK ||
        scratch_open(&test->scratch, parent, test->is_node, err) != STATUS_OK) {
        (void)restore_test_end(test, RESTORE_TEST_REFUSED, "it has no scratch directory");
    } else {
        restore_test_try(test);
    }
    return finish(test, &record, cluster);
}

int restore_test_command(struct backup_job *job, const struct restore_test_request *request)
{
    static struct restore_test test; /* It is large. */
    struct node *cluster = NULL;
    struct err err;
    int status;

    test.job = job;
    test.is_of_timer = is_of_timer(request);
    if (read_machine(&test, request, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else if (request->only_cleans) {
        status = clean(&test);
    } else {
        if (test.is_node && ctl_cluster(job->ctl, NULL, &cluster, &err) != STATUS_OK) {
            (void)printf("The cluster is not responding: %s\n", err.text);
            cluster = NULL;
        }
        status = run(&test, request, cluster);
    }
    checks_free(&test.checks);
    conf_unload(&job->node.file);
    return status;
}

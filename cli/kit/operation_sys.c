#include "cli/kit/operation_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "cli/kit/worker_sys.h"
#include "cli/member.h"
#include "conf/tree_json.h"

#define JOURNAL_VERSION 1
#define QUIET_MS        5000

static char journal_bytes[(size_t)8 << 20];

void operation_init(
    struct operation *operation, const struct operation_kind *kind, struct ctl *ctl,
    const char *dir, void *job)
{
    *operation = (struct operation){.kind = kind, .ctl = ctl, .job = job};
    if (dir != NULL) {
        path_print(operation->journal, PATH_MAX, "%s/%s.json", dir, kind->name);
        path_print(operation->log, PATH_MAX, "%s/%s.log", dir, kind->name);
    }
}

const struct operation_step *operation_step(const struct operation *operation)
{
    return &operation->kind->steps(operation->job)[operation->at];
}

uint32_t operation_index(const struct operation *operation, const char *name)
{
    const struct operation_step *steps = operation->kind->steps(operation->job);
    uint32_t at = 0;

    while (steps[at].name != NULL && !text_equal(steps[at].name, name)) {
        at++;
    }
    return at;
}

/* --- The journal --- */

/* A journal has its numbers as texts. */
static struct node *make_number(struct tree *tree, uint64_t number)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%" PRIu64, number);
    return tree_string(tree, text);
}

/* NULL if the journal leaves the field out. */
static struct node *make_value(
    struct tree *tree, const struct operation_field *field, const void *at)
{
    const char *const *text = at;
    const struct node *const *node = at;

    switch (field->type) {
    case OPERATION_TEXT:
        return *text == NULL ? NULL : tree_string(tree, *text);
    case OPERATION_CHARS:
        return tree_string(tree, at);
    case OPERATION_NUMBER:
        return make_number(
            tree, field->size == sizeof(uint64_t) ? *(const uint64_t *)at : *(const uint32_t *)at);
    case OPERATION_FLAG:
        return *(const bool *)at ? make_number(tree, 1) : NULL;
    case OPERATION_TREE:
        return *node == NULL ? NULL : tree_copy(tree, *node);
    }
    UNREACHABLE();
}

static void take_value(const struct node *journal, const struct operation_field *field, void *at)
{
    const char *text = member_field(journal, field->key);

    if (field->type == OPERATION_TEXT) {
        *(const char **)at = node_text(tree_child(journal, field->key));
    } else if (field->type == OPERATION_CHARS) {
        text_copy_cut(at, field->size, text);
    } else if (field->type == OPERATION_FLAG) {
        *(bool *)at = member_flag(journal, field->key);
    } else if (field->type == OPERATION_TREE) {
        *(const struct node **)at = tree_child(journal, field->key);
    } else if (field->size == sizeof(uint64_t)) {
        *(uint64_t *)at = strtoull(text, NULL, 10);
    } else {
        *(uint32_t *)at = (uint32_t)strtoul(text, NULL, 10);
    }
}

enum status operation_save(const struct operation *operation, struct err *err)
{
    struct tree tree = operation->ctl->tree; /* What this copy gets is free again afterwards. */
    struct node *journal = tree_map(&tree);
    struct text text;

    if (journal == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    tree_put(&tree, journal, "version", make_number(&tree, JOURNAL_VERSION));
    tree_put(&tree, journal, "at", tree_string(&tree, operation_step(operation)->name));
    tree_put(&tree, journal, "undoing", operation->is_undoing ? make_number(&tree, 1) : NULL);
    for (const struct operation_field *at = operation->kind->fields; at != NULL && at->key != NULL;
         at++) {
        tree_put(
            &tree, journal, at->key, make_value(&tree, at, (char *)operation->job + at->offset));
    }
    if (tree_full(&tree)) {
        return ERR(err, FULL, "out of memory");
    }
    text_init(&text, journal_bytes, sizeof journal_bytes);
    return tree_json_print(journal, 0, &text, err) == STATUS_OK
               ? file_replace(operation->journal, text.data, text.length, 0600, err)
               : err->status;
}

/* `journal` stays NULL if there is none. */
static enum status read_journal(
    const char *path, struct tree *tree, struct node **journal, struct err *err)
{
    int fd;
    enum status status = worker_open_own(path, O_RDONLY, &fd, err);
    ssize_t length;

    if (status != STATUS_OK) {
        return file_exists(path) ? status : STATUS_OK;
    }
    length = read(fd, journal_bytes, sizeof journal_bytes);
    status = length < 0 ? ERR(err, IO, "%s", strerror(errno))
                        : tree_json_parse(tree, journal_bytes, (size_t)length, journal, err);
    if (status != STATUS_OK) {
        err_add_context(
            err,
            "nothing was done, because the progress file \"%s\" of an earlier run cannot be read "
            "(if you remove it, the command starts over)",
            path);
    }
    (void)close(fd);
    return status;
}

static bool is_named_in(const struct node *journal, const struct operation_step *step)
{
    return step->phase >= OPERATION_WORK &&
           (tree_child(journal, "version") == NULL
                ? step->number >= strtoul(member_field(journal, "step"), NULL, 10)
                : text_equal(step->name, member_field(journal, "at")));
}

enum status operation_recall(struct operation *operation, struct err *err)
{
    struct node *journal = NULL;
    enum status status;

    operation->is_recalled = false;
    operation->had_worker = operation_is_running(operation);
    status = read_journal(operation->journal, &operation->ctl->tree, &journal, err);
    if (status != STATUS_OK || journal == NULL) {
        return status;
    }
    operation->version = (uint32_t)strtoul(member_field(journal, "version"), NULL, 10);
    if (operation->version > JOURNAL_VERSION) {
        return ERR(
            err, REFUSED,
            "\"%s\" was written by a newer release; install that release to continue or roll back",
            operation->journal);
    }
    for (const struct operation_field *at = operation->kind->fields; at != NULL && at->key != NULL;
         at++) {
        take_value(journal, at, (char *)operation->job + at->offset);
    }
    operation->is_undoing = member_flag(journal, "undoing");
    for (operation->at = 0; operation_step(operation)->name != NULL; operation->at++) {
        if (is_named_in(journal, operation_step(operation))) {
            operation->is_recalled = true;
            return STATUS_OK;
        }
    }
    return ERR(
        err, CORRUPT,
        "\"%s\" is damaged: it does not contain a step of this command. If you remove it, the "
        "command starts over",
        operation->journal);
}

bool operation_is_running(const struct operation *operation)
{
    return worker_is_running(operation->log);
}

int operation_forget(const struct operation *operation)
{
    struct err err;

    return worker_kill(operation->log, &err) == STATUS_OK &&
                   file_remove(operation->journal, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

/* --- The steps --- */

static void die_if_asked(const char *moment, const struct operation_step *step)
{
    const char *asked = getenv("PGBATONCTL_KILL_AT");

    if (asked != NULL && text_starts_with(asked, moment) &&
        text_equal(asked + strlen(moment), step->name)) {
        (void)fflush(NULL);
        (void)raise(SIGKILL);
    }
}

static int note_step(const struct operation *operation)
{
    struct err err;

    return operation_step(operation)->phase < OPERATION_WORK ||
                   operation_save(operation, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

static int walk_back(struct operation *operation)
{
    operation->is_undoing = true;
    for (uint32_t left = operation->at + 1; left > 0; left--) {
        const struct operation_step *step;
        int status;

        operation->at = left - 1;
        step = operation_step(operation);
        (void)note_step(
            operation); /* It says what fails, and a full disk must not bar the way back. */
        status = step->undo == NULL ? CTL_OK : step->undo(operation->job);
        if (status != CTL_OK) {
            return status == OPERATION_ENDED ? status : OPERATION_STUCK;
        }
        die_if_asked("undone:", step);
    }
    return CTL_OK;
}

/* Runs the steps up to the end of this phase. */
static int walk_on(struct operation *operation, enum operation_phase last)
{
    for (;; operation->at++) {
        const struct operation_step *step = operation_step(operation);
        int status;

        if (step->name == NULL || step->phase > last) {
            return CTL_OK;
        }
        status = note_step(operation);
        if (status == CTL_OK) {
            die_if_asked("before:", step);
            status = step->run(operation->job);
        }
        if (status == OPERATION_STUCK || status == OPERATION_ENDED) {
            return status;
        }
        if (status != CTL_OK) {
            return step->phase == OPERATION_FINAL || walk_back(operation) == OPERATION_STUCK
                       ? OPERATION_STUCK
                       : status;
        }
        die_if_asked("after:", step);
    }
}

static int end_work(const struct operation *operation, int status)
{
    if (status != OPERATION_STUCK) {
        return operation_forget(operation) == CTL_OK && status == CTL_OK ? CTL_OK : CTL_FAILED;
    }
    if (operation->kind->advise != NULL) {
        operation->kind->advise(operation->job);
    }
    return CTL_FAILED;
}

static int work_back(void *operation)
{
    return end_work(operation, walk_back(operation));
}

static int work_on(void *argument)
{
    struct operation *operation = argument;

    if (!operation->is_undoing) {
        return end_work(operation, walk_on(operation, OPERATION_FINAL));
    }
    return work_back(operation) == CTL_OK
               ? ctl_error("the earlier run was being rolled back, and the rollback is now "
                           "complete. To start over, run the same command again")
               : CTL_FAILED;
}

/* The worker has moved on since the journal was read, so its step must not run again. */
static int work_too_late(void *operation)
{
    (void)operation;
    return ctl_error("the earlier run has just ended. Run this command again");
}

static void tell_step(void *argument)
{
    const struct operation *operation = argument;
    struct tree tree = operation->ctl->tree;
    struct node *journal = NULL;
    struct err err;

    if (read_journal(operation->journal, &tree, &journal, &err) == STATUS_OK &&
        tree_child(journal, "at") != NULL) {
        (void)fprintf(
            stderr, "The step \"%s\" is still %s\n", member_field(journal, "at"),
            member_flag(journal, "undoing") ? "being undone" : "in progress");
    }
}

static int run_worker(struct operation *operation, int (*work)(void *argument))
{
    return worker_run(&(struct worker){operation->log, work, tell_step, operation, QUIET_MS});
}

/* Runs the steps of the command itself, from the first one. */
static int walk_here(struct operation *operation, enum operation_phase last)
{
    int status;

    operation->at = 0;
    operation->is_recalled = operation->is_undoing = false;
    status = walk_on(operation, last);
    return status < 0 ? CTL_FAILED : status;
}

static int undo_here(struct operation *operation)
{
    if (operation->at == 0) {
        return CTL_OK;
    }
    operation->at--;
    return walk_back(operation) == CTL_OK ? CTL_OK : CTL_FAILED;
}

int operation_check(struct operation *operation)
{
    const int status = walk_here(operation, OPERATION_CHECK);

    return status == CTL_OK ? undo_here(operation) : status;
}

int operation_begin(struct operation *operation)
{
    const int status = walk_here(operation, OPERATION_ASK);
    struct err err;

    if (status != CTL_OK || operation_step(operation)->name == NULL) {
        return status;
    }
    if (operation_is_running(operation)) {
        (void)ERR(
            &err, REFUSED,
            "this command is already running on this node, so nothing was done. The output of that "
            "run is in %s",
            operation->log);
    } else if (operation_save(operation, &err) == STATUS_OK) {
        return run_worker(operation, work_on);
    }
    (void)undo_here(operation); /* The steps say what fails. */
    return ctl_fail(&err);
}

int operation_go_on(struct operation *operation)
{
    return run_worker(operation, operation->had_worker ? work_too_late : work_on);
}

int operation_undo(struct operation *operation)
{
    struct err err;

    if ((operation->had_worker || operation_is_running(operation)) &&
        (worker_kill(operation->log, &err) != STATUS_OK ||
         operation_recall(operation, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    return operation->is_recalled ? run_worker(operation, work_back) : work_too_late(operation);
}

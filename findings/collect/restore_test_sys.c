#include "findings/collect/restore_test_sys.h"

#include <limits.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "base/when.h"
#include "conf/tree_json.h"
#include "conf/value.h"

#define FILE_NAME    "backup-test.json"
#define FILE_SIZE    8192
#define TREE_WORDS   2048
#define WEEK_MS      (UINT64_C(7) * 86400000) /* The timer's period. */
#define SLACK_MS     UINT64_C(86400000)       /* A test may run this long before it is refused. */
#define LAST_WALL_MS INT64_C(253402300799000) /* The end of the year 9999. */

static bool read_number(const struct node *map, const char *key, uint64_t *number)
{
    const char *text = node_text(tree_child(map, key));
    int64_t value = 0;

    if (text == NULL || !value_count(text, &value) || value < 0 || value > LAST_WALL_MS) {
        return false;
    }
    *number = (uint64_t)value;
    return true;
}

static bool read_setback(const struct node *map, struct restore_test_setback *setback)
{
    const char *cause = node_text(tree_child(map, "cause"));
    const char *error = node_text(tree_child(map, "error"));

    if (cause == NULL || error == NULL) {
        return map == NULL;
    }
    text_copy_short(setback->cause, sizeof setback->cause, cause);
    text_copy_short(setback->error, sizeof setback->error, error);
    return read_number(map, "at_ms", &setback->wall_ms);
}

enum status restore_test_read(
    const char *store_dir, uint32_t place, struct restore_test_record *record, struct err *err)
{
    struct restore_test_record stored = {.place = place};
    uint64_t memory[TREE_WORDS];
    char bytes[FILE_SIZE];
    char path[PATH_MAX];
    struct node *root = NULL;
    struct tree tree;
    uint64_t its_place = 0;
    size_t length = 0;

    *record = stored;
    path_print(path, sizeof path, "%s/" FILE_NAME, store_dir);
    if (!file_exists(path)) {
        return STATUS_OK;
    }
    tree_init(&tree, memory, sizeof memory);
    if (file_read(path, bytes, sizeof bytes, &length, err) != STATUS_OK) {
        return err->status;
    }
    if (tree_json_parse(&tree, bytes, length, &root, err) != STATUS_OK ||
        !read_number(root, "place", &its_place) ||
        !read_number(root, "passed_ms", &stored.passed_wall_ms) ||
        !read_number(root, "took_ms", &stored.took_ms) ||
        (tree_child(root, "refused_since_ms") != NULL &&
         !read_number(root, "refused_since_ms", &stored.refused_since_wall_ms)) ||
        !read_setback(tree_child(root, "failure"), &stored.failure) ||
        !read_setback(tree_child(root, "refusal"), &stored.refusal)) {
        return ERR(err, CORRUPT, "\"%s\" is damaged", path);
    }
    if (its_place == place) {
        *record = stored;
    }
    return STATUS_OK;
}

static void put_number(struct tree *tree, struct node *map, const char *key, uint64_t number)
{
    tree_put(tree, map, key, tree_scalar(tree, NODE_INT, finding_number(number)));
}

static void put_setback(
    struct tree *tree, struct node *root, const char *key, struct restore_test_setback setback)
{
    struct node *map = tree_map(tree);

    if (setback.wall_ms == 0) {
        return;
    }
    /* JSON takes only UTF-8, and an error has the encoding of its database. */
    for (char *at = setback.error; *at != '\0'; at++) {
        if ((unsigned char)*at > '~') {
            *at = '?';
        }
    }
    put_number(tree, map, "at_ms", setback.wall_ms);
    tree_put(tree, map, "cause", tree_string(tree, setback.cause));
    tree_put(tree, map, "error", tree_string(tree, setback.error));
    tree_put(tree, root, key, map);
}

enum status restore_test_write(
    const char *store_dir, const struct restore_test_record *record, struct err *err)
{
    uint64_t memory[TREE_WORDS];
    char bytes[FILE_SIZE];
    char path[PATH_MAX];
    struct node *root;
    struct tree tree;
    struct text text;

    tree_init(&tree, memory, sizeof memory);
    root = tree_map(&tree);
    put_number(&tree, root, "place", record->place);
    put_number(&tree, root, "passed_ms", record->passed_wall_ms);
    put_number(&tree, root, "took_ms", record->took_ms);
    put_number(&tree, root, "refused_since_ms", record->refused_since_wall_ms);
    put_setback(&tree, root, "failure", record->failure);
    put_setback(&tree, root, "refusal", record->refusal);
    text_init(&text, bytes, sizeof bytes);
    if (tree_json_print(root, 2, &text, err) != STATUS_OK) {
        return err->status;
    }
    path_print(path, sizeof path, "%s/" FILE_NAME, store_dir);
    return file_replace(path, bytes, text.length, 0600, err);
}

static void collect_setback(
    enum finding_code code, const struct restore_test_setback *setback, struct findings *found)
{
    char time[WHEN_SIZE];

    if (setback->wall_ms != 0) {
        when_print(setback->wall_ms / 1000 * 1000, 'T', time);
        findings_add(found, code, time, setback->cause, setback->error);
    }
}

/* The warning lapses if the timer is turned off, because the tests may now run elsewhere. */
static void collect_overdue(const struct restore_test_record *record, struct findings *found)
{
    const uint64_t since_wall_ms = record->refused_since_wall_ms;
    char time[WHEN_SIZE];

    if (since_wall_ms != 0 && record->refusal.wall_ms >= since_wall_ms + WEEK_MS - SLACK_MS &&
        clock_wall_ms() < record->refusal.wall_ms + WEEK_MS + SLACK_MS) {
        when_print(since_wall_ms / 1000 * 1000, 'T', time);
        findings_add(found, FINDING_BACKUP_TEST_OVERDUE, time);
    }
}

void restore_test_collect(
    const char *store_dir, uint32_t place, struct restore_test_record *record,
    struct findings *found)
{
    struct err err;

    if (restore_test_read(store_dir, place, record, &err) != STATUS_OK) {
        findings_add(found, FINDING_BACKUP_TEST_UNREADABLE, err.text);
    }
    collect_setback(FINDING_BACKUP_TEST_FAILED, &record->failure, found);
    collect_setback(FINDING_BACKUP_TEST_REFUSED, &record->refusal, found);
    collect_overdue(record, found);
}

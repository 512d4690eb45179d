#include "cli/upgrade/compare_sys.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "cli/kit/await.h"
#include "cli/upgrade/dirs_sys.h"
#include "cli/upgrade/survey_sys.h"
#include "pgctl/format/owned.h"

#define FACTS_BYTES ((size_t)16 << 20)
#define VALUE_SIZE  16384
#define POLL_MS     200
#define SLOTS_MS    5000 /* The daemon makes its slots when it serves. */

/* The parameters that are left out are those of the version, of the session and of the role. */
static const char facts_sql[] =
    "SELECT source = 'default' AND context <> 'internal',"
    "  name, current_setting(name) FROM pg_settings"
    "  WHERE source NOT IN ('client', 'session') AND name !~ "
    "'^(primary_|promote_|recovery_target|transaction_)'"
    "  AND name <> 'synchronous_standby_names' AND (context <> 'internal' OR name IN"
    "  ('data_checksums', 'wal_segment_size', 'data_directory_mode', 'block_size'))"
    " UNION ALL SELECT false, concat('database ', datname),"
    "  concat_ws(' ', pg_encoding_to_char(encoding), datcollate, datctype) FROM pg_database"
    " UNION ALL SELECT false, concat('tablespace ', spcname), pg_tablespace_location(oid) FROM "
    "pg_tablespace"
    " UNION ALL SELECT false, concat('slot ', slot_name), slot_type FROM pg_replication_slots "
    "WHERE "
    "NOT temporary"
    " UNION ALL SELECT false, concat('subscription ', subname), CASE WHEN subenabled THEN 'on' "
    "ELSE "
    "'off' END"
    "  FROM pg_subscription ORDER BY 2";

struct facts {
    struct tree tree;
    struct node *values;   /* A map of all facts. */
    struct node *defaults; /* A map of the parameters that nobody has set. */
    char memory[FACTS_BYTES];
};

/* Those of the old server. The processes of PostgreSQL's user share them, and root reads none. */
static struct facts *before;

void compare_init(void)
{
    before = mmap(NULL, sizeof *before, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ASSERT(before != MAP_FAILED);
}

static void put(struct facts *facts, struct node *map, const char *name, const char *value)
{
    tree_put(&facts->tree, map, name, tree_string(&facts->tree, value == NULL ? "" : value));
}

/* Of the database's own entries only links count, which somebody has put there. */
static enum status note_entry(const char *path, const char *name, void *context, struct err *err)
{
    struct facts *facts = context;
    struct stat info;
    struct stat target;

    (void)err;
    if (lstat(path, &info) != 0 || text_ends_with(name, ".conf.backup") ||
        text_equal(name, "pg_upgrade_output.d") ||
        (owned_judge(name, S_ISDIR(info.st_mode), "") == OWNED_BY_DATABASE &&
         !S_ISLNK(info.st_mode))) {
        return STATUS_OK;
    }
    put(facts, facts->values, DIRS_PATH("file %s", name),
        S_ISLNK(info.st_mode) && stat(path, &target) == 0
            ? DIRS_PATH("a link to the volume %u:%u", major(target.st_dev), minor(target.st_dev))
        : S_ISDIR(info.st_mode) ? "a directory"
                                : "a file");
    return STATUS_OK;
}

static enum status note(
    const struct upgrade *upgrade, bool is_new, struct facts *facts, struct err *err)
{
    const struct server_login login = {.database = "template1", .shows_settings = true};
    const char *data = is_new ? upgrade->new_data : upgrade->old_data;
    struct query *query = NULL;
    const enum status status = survey_query(upgrade, is_new, login, facts_sql, &query, err);

    tree_init(&facts->tree, facts->memory, sizeof facts->memory);
    facts->values = tree_map(&facts->tree);
    facts->defaults = tree_map(&facts->tree);
    for (uint32_t i = 0; status == STATUS_OK && i < query_row_count(query); i++) {
        put(facts, facts->values, query_value(query, i, 1), query_value(query, i, 2));
        if (text_equal(query_value(query, i, 0), "t")) {
            put(facts, facts->defaults, query_value(query, i, 1), "");
        }
    }
    query_close(query);
    return status == STATUS_OK ? dirs_each(data, note_entry, facts, err) : status;
}

enum status compare_note(const struct upgrade *upgrade, struct err *err)
{
    return note(upgrade, false, before, err);
}

/* --- Differences --- */

static bool lacks_slot(const struct facts *after)
{
    for (const struct node *old = before->values->first; old != NULL; old = old->next) {
        if (text_starts_with(old->key, "slot ") && tree_child(after->values, old->key) == NULL) {
            return true;
        }
    }
    return false;
}

static void print_line(const char *name, const char *old, const char *now)
{
    char line[2 * VALUE_SIZE + 512];

    (void)snprintf(
        line, sizeof line, "  %s: %s -> %s", name, old[0] == '\0' ? "''" : old,
        now[0] == '\0' ? "''" : now);
    text_flatten(line);
    (void)puts(line);
}

/* Prints either the differences in what people have chosen, or the new defaults. */
static uint32_t tell(const struct upgrade *upgrade, const struct facts *after, bool of_defaults)
{
    char expected[VALUE_SIZE];
    struct moves moves;
    uint32_t count = 0;

    dirs_moves(upgrade, false, &moves);
    for (const struct node *old = before->values->first; old != NULL; old = old->next) {
        const char *now = node_text(tree_child(after->values, old->key));
        const bool is_default = tree_child(before->defaults, old->key) != NULL &&
                                (now == NULL || tree_child(after->defaults, old->key) != NULL);
        struct text text;

        text_init(&text, expected, sizeof expected);
        moves_apply(&moves, old->text, &text);
        if (is_default != of_defaults || (now != NULL ? text_equal(expected, now) : is_default)) {
            continue;
        }
        if (count++ == 0) {
            (void)puts(
                of_defaults ? "The new version has different defaults:"
                            : "Differences from before the upgrade:");
        }
        if (now != NULL && text_equal(old->text, now)) {
            print_line(
                old->key, old->text,
                "unchanged, but it refers to a path of the old version; correct it before --done");
        } else {
            print_line(old->key, old->text, now != NULL ? now : "gone");
        }
    }
    return count;
}

enum status compare_tell(const struct upgrade *upgrade, struct err *err)
{
    static struct facts after;
    struct await await = await_begin(NULL, SLOTS_MS, POLL_MS);
    const char *script = DIRS_PATH("%s/../update_extensions.sql", upgrade->new_data);

    (void)printf("The new version's files are in ");
    dirs_print_new(upgrade, stdout);
    (void)printf("\n");
    if (file_exists(script)) {
        (void)printf("Extensions keep their versions. This script updates them: %s\n", script);
    }
    do {
        if (note(upgrade, true, &after, err) != STATUS_OK) {
            err_add_context(err, "the upgrade is complete, but its result could not be compared");
            return err->status;
        }
    } while (lacks_slot(&after) && await_more(&await));
    if (tree_full(&before->tree) || tree_full(&after.tree)) {
        return ERR(
            err, FULL, "the upgrade is complete, but there are too many databases to compare");
    }
    if (tell(upgrade, &after, false) == 0) {
        (void)puts("Settings, files and volumes are as before");
    }
    (void)tell(upgrade, &after, true);
    return STATUS_OK;
}

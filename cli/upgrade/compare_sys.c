/*
 * A fact is a line "KIND NAME\tVALUE". The kind is one letter.
 */
#include "cli/upgrade/compare_sys.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "cli/kit/await.h"
#include "cli/upgrade/dirs_sys.h"
#include "cli/upgrade/survey_sys.h"
#include "pgctl/format/owned.h"

#define DEFAULT 'd' /* A parameter that nobody has set. */
#define CHOSEN  'c' /* One that somebody has set, and all other facts. */

#define VALUE_SIZE 16384
#define POLL_MS    200
#define SLOTS_MS   5000 /* The daemon makes its slots when it serves. */

/* The parameters that are left out are those of the version, of the session and of the role. */
static const char facts_sql[] =
    "SELECT kind, translate(name, E'\\n\\t', '  '), translate(value, E'\\n', ' ') FROM ("
    " SELECT CASE WHEN source = 'default' AND context <> 'internal' THEN 'd' ELSE 'c' END,"
    "  name, current_setting(name) FROM pg_settings"
    "  WHERE source NOT IN ('client', 'session') AND name !~ "
    "'^(primary_|promote_|recovery_target|transaction_)'"
    "  AND name <> 'synchronous_standby_names' AND (context <> 'internal' OR name IN"
    "  ('data_checksums', 'wal_segment_size', 'data_directory_mode', 'block_size'))"
    " UNION ALL SELECT 'c', concat('database ', datname),"
    "  concat_ws(' ', pg_encoding_to_char(encoding), datcollate, datctype) FROM pg_database"
    " UNION ALL SELECT 'c', concat('tablespace ', spcname), pg_tablespace_location(oid) FROM "
    "pg_tablespace"
    " UNION ALL SELECT 'c', concat('slot ', slot_name), slot_type FROM pg_replication_slots WHERE "
    "NOT temporary"
    " UNION ALL SELECT 'c', concat('subscription ', subname), CASE WHEN subenabled THEN 'on' ELSE "
    "'off' END"
    "  FROM pg_subscription) AS t (kind, name, value) ORDER BY 2";

/* Of the database's own entries only links count, which somebody has put there. */
static enum status note_entry(const char *path, const char *name, void *context, struct err *err)
{
    char flat[256];
    struct stat info;
    struct stat target;

    (void)err;
    if (lstat(path, &info) != 0 || text_ends_with(name, ".conf.backup") ||
        text_equal(name, "pg_upgrade_output.d") ||
        (owned_judge(name, S_ISDIR(info.st_mode), "") == OWNED_BY_DATABASE &&
         !S_ISLNK(info.st_mode))) {
        return STATUS_OK;
    }
    text_copy_cut(flat, sizeof flat, name);
    text_flatten(flat);
    if (S_ISLNK(info.st_mode) && stat(path, &target) == 0) {
        (void)fprintf(
            context, "%c file %s\ta link to the volume %u:%u\n", CHOSEN, flat, major(target.st_dev),
            minor(target.st_dev));
    } else {
        (void)fprintf(
            context, "%c file %s\t%s\n", CHOSEN, flat,
            S_ISDIR(info.st_mode) ? "a directory" : "a file");
    }
    return STATUS_OK;
}

static enum status note(const struct upgrade *upgrade, bool is_new, FILE *out, struct err *err)
{
    struct query *query = NULL;
    struct server server;
    enum status status = survey_find(upgrade, is_new, &server, err);

    server.shows_settings = true;
    status =
        status != STATUS_OK ? status : survey_ask(&server, "template1", facts_sql, &query, err);
    (void)fputc('\n', out);
    for (uint32_t i = 0; status == STATUS_OK && i < query_row_count(query); i++) {
        const char *value = query_value(query, i, 2);

        (void)fprintf(
            out, "%s %s\t%s\n", query_value(query, i, 0), query_value(query, i, 1),
            value == NULL ? "" : value);
    }
    query_close(query);
    if (status == STATUS_OK) {
        status = dirs_each(is_new ? upgrade->new_data : upgrade->old_data, note_entry, out, err);
    }
    return status != STATUS_OK || (fflush(out) == 0 && ferror(out) == 0)
               ? status
               : ERR(err, IO, "could not note the facts of the server: %s", strerror(errno));
}

enum status compare_note(const struct upgrade *upgrade, FILE *notes, struct err *err)
{
    return note(upgrade, false, notes, err);
}

/* --- Differences --- */

struct fact {
    char kind;
    char name[320];
    char value[VALUE_SIZE];
};

/* `line` begins with the line feed before it. Returns the next one; NULL: there was no fact. */
static const char *read_fact(const char *line, struct fact *fact)
{
    const char *tab = strchr(line, '\t');
    const char *end = tab == NULL ? NULL : strchr(tab, '\n');

    if (end != NULL) {
        fact->kind = line[1];
        (void)snprintf(fact->name, sizeof fact->name, "%.*s", (int)(tab - &line[3]), &line[3]);
        (void)snprintf(fact->value, sizeof fact->value, "%.*s", (int)(end - tab - 1), tab + 1);
    }
    return end;
}

static bool find_fact(const char *facts, const char *name, struct fact *fact)
{
    while ((facts = read_fact(facts, fact)) != NULL) {
        if (text_equal(fact->name, name)) {
            return true;
        }
    }
    return false;
}

static bool lacks_slot(const char *before, const char *after)
{
    struct fact old;
    struct fact now;

    while ((before = read_fact(before, &old)) != NULL) {
        if (text_starts_with(old.name, "slot ") && !find_fact(after, old.name, &now)) {
            return true;
        }
    }
    return false;
}

static void print_line(const char *name, const char *before, const char *after)
{
    char line[2 * VALUE_SIZE + 512];

    (void)snprintf(
        line, sizeof line, "  %s: %s -> %s", name, before[0] == '\0' ? "''" : before,
        after[0] == '\0' ? "''" : after);
    text_flatten(line);
    (void)puts(line);
}

/* Prints either the differences in what people have chosen, or the new defaults. */
static uint32_t tell(
    const struct upgrade *upgrade, const char *before, const char *after, bool of_defaults)
{
    char expected[VALUE_SIZE];
    struct moves moves;
    struct fact old;
    struct fact now;
    uint32_t count = 0;

    dirs_moves(upgrade, false, &moves);
    while ((before = read_fact(before, &old)) != NULL) {
        const bool is_there = find_fact(after, old.name, &now);
        const bool is_default = old.kind == DEFAULT && (!is_there || now.kind == DEFAULT);
        struct text text;

        text_init(&text, expected, sizeof expected);
        moves_apply(&moves, old.value, &text);
        if (is_default != of_defaults ||
            (is_there ? text_equal(expected, now.value) : is_default)) {
            continue;
        }
        if (count++ == 0) {
            (void)puts(
                of_defaults ? "The new version has other defaults:" : "This differs from before:");
        }
        if (is_there && text_equal(old.value, now.value)) {
            print_line(
                old.name, old.value,
                "unchanged, but it names a path of the old version; correct it before --done");
        } else {
            print_line(old.name, old.value, is_there ? now.value : "gone");
        }
    }
    return count;
}

static enum status read_new(const struct upgrade *upgrade, char **facts, struct err *err)
{
    size_t size = 0;
    FILE *out;
    enum status status;

    free(*facts);
    out = open_memstream(facts, &size);
    ASSERT(out != NULL);
    status = note(upgrade, true, out, err);
    if (fclose(out) != 0) {
        UNREACHABLE(); /* There is no memory left. */
    }
    return status;
}

enum status compare_tell(const struct upgrade *upgrade, FILE *notes, struct err *err)
{
    struct await await = await_begin(NULL, SLOTS_MS, POLL_MS);
    char *before = NULL;
    char *after = NULL;
    size_t size = 0;
    enum status status;

    if (fseek(notes, 0, SEEK_SET) != 0 || getdelim(&before, &size, '\0', notes) <= 0) {
        free(before);
        return ERR(
            err, IO,
            "the temporary file with the settings of the old server cannot be read; compare them "
            "yourself");
    }
    do {
        status = read_new(upgrade, &after, err);
    } while (status == STATUS_OK && lacks_slot(before, after) && await_more(&await));
    if (status == STATUS_OK) {
        if (tell(upgrade, before, after, false) == 0) {
            (void)puts("Settings, files and volumes are as before");
        }
        (void)tell(upgrade, before, after, true);
    }
    free(before);
    free(after);
    return status;
}

/*
 * A manifest has sections such as [db], and in them lines of the form KEY=JSON. A key is not
 * quoted, and may have any character but a newline.
 */
#include "backup/pgbackrest/manifest.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/text.h"

#define DATA_DIR     "pg_data"
#define TABLESPACES  "pg_tblspc/"
#define START_KEY    "backup-lsn-start=\""
#define PLACE_KEY    "\"path\":\""
#define DATABASE_KEY "\"db-id\":"
#define SIZE_KEY     "\"size\":"

#define ESCAPE_DIGITS 4

bool backups_is_built_in(const char *name, uint32_t oid)
{
    return oid < BACKUPS_FIRST_USER_OID || text_equal(name, "postgres") ||
           text_equal(name, "template0") || text_equal(name, "template1");
}

/* The OID at the beginning of the text, if one of the characters `ends` follows; otherwise 0. */
static uint32_t read_oid(const char *text, const char *ends)
{
    const char end = text[strspn(text, "0123456789")];
    const uint64_t oid = strtoull(text, NULL, 10);

    return end != '\0' && strchr(ends, end) != NULL && oid <= UINT32_MAX ? (uint32_t)oid : 0;
}

/* --- Tablespaces --- */

/* The character for which this escape of JSON stands, or 0. Moves `at` to its last byte. */
static char read_escape(const char **at)
{
    static const char letters[] = "\"\\/bfnrt";
    static const char meanings[] = "\"\\/\b\f\n\r\t";
    const char *escape = ++*at;
    char digits[ESCAPE_DIGITS + 1];

    if (*escape != 'u') {
        const char *letter = strchr(letters, *escape);

        return letter == NULL ? (char)0 : meanings[letter - letters];
    }
    /* pgBackRest writes all characters beyond ASCII as they are. */
    text_copy_cut(digits, sizeof digits, escape + 1);
    if (strspn(digits, "0123456789abcdefABCDEF") != ESCAPE_DIGITS ||
        strtoul(digits, NULL, 16) > INT8_MAX) {
        return 0;
    }
    *at += ESCAPE_DIGITS;
    return (char)strtoul(digits, NULL, 16);
}

/* Turns the rest of a string of JSON into its text. False if it is no such string. */
static bool unquote(char *string)
{
    for (const char *at = string; *at != '"'; at++, string++) {
        if (*at == '\\') {
            *string = read_escape(&at);
        } else {
            *string = *at;
        }
        if (*string == '\0') {
            return false;
        }
    }
    *string = '\0';
    return true;
}

/* The OID in pg_tblspc/OID=VALUE; otherwise 0. */
static uint32_t find_tablespace(const char *line)
{
    return text_starts_with(line, TABLESPACES) ? read_oid(line + strlen(TABLESPACES), "=") : 0;
}

static void note_tablespace(struct backups_manifest *manifest, uint32_t oid)
{
    char *oids = manifest->detail.tablespaces;
    const size_t used = strlen(oids);
    struct text text;

    text_init(&text, oids + used, sizeof manifest->detail.tablespaces - used);
    text_addf(&text, "%s%" PRIu32 " ", used == 0 ? " " : "", oid);
    manifest->has_many_tablespaces |= text_overflowed(&text);
    manifest->target_oids += oid;
}

/* A line is like pg_tblspc/16384={"path":"/srv/cold","tablespace-id":"16384",...} */
static bool read_target(struct backups_manifest *manifest, char *line)
{
    const uint32_t oid = find_tablespace(line);
    char *place = strstr(line, PLACE_KEY);

    manifest->has_data_dir |= text_starts_with(line, DATA_DIR "=");
    if (text_starts_with(line, DATA_DIR)) { /* It is the data directory, or a link in it. */
        return true;
    }
    if (oid == 0 || place == NULL || !unquote(place + strlen(PLACE_KEY))) {
        return false;
    }
    note_tablespace(manifest, oid);
    if (manifest->events != NULL) {
        manifest->events->tablespace(manifest->owner, oid, place + strlen(PLACE_KEY));
    }
    return true;
}

/* --- Databases and their files --- */

/* A line is like shop={"db-id":16385,"db-last-system-id":13442}, and only its name can have a =. */
static bool read_database(const struct backups_manifest *manifest, char *line)
{
    char *value = strrchr(line, '=');
    const char *id = value == NULL ? NULL : strstr(value, DATABASE_KEY);
    const uint32_t oid = id == NULL ? 0 : read_oid(id + strlen(DATABASE_KEY), ",}");

    if (oid == 0) {
        return false;
    }
    *value = '\0';
    if (manifest->events != NULL && !text_equal(line, "template0") &&
        !text_equal(line, "template1")) {
        manifest->events->database(manifest->owner, oid, line);
    }
    return true;
}

/* The OID in pg_data/base/OID/FILE or pg_tblspc/TABLESPACE/VERSION/OID/FILE; otherwise 0. */
static uint32_t find_database(const char *path)
{
    int slashes = 2;

    if (text_starts_with(path, TABLESPACES)) {
        slashes = 3;
    } else if (!text_starts_with(path, DATA_DIR "/base/")) {
        return 0;
    }
    for (; slashes > 0; slashes--) {
        path = strchr(path, '/');
        if (path == NULL) {
            return 0;
        }
        path++;
    }
    return read_oid(path, "/");
}

/* A line is like pg_data/base/16384/1259={"checksum":"...","size":8192,"timestamp":1798791237}.
 * A long list of damaged pages can push the size out of it. */
static void read_file(struct backups_manifest *manifest, char *line)
{
    const uint32_t database = find_database(line);
    const char *size = strstr(line, SIZE_KEY);
    char *bad_file = manifest->detail.bad_file;

    if (database != 0 && manifest->events != NULL) {
        manifest->events->file(
            manifest->owner, database,
            size == NULL ? 0 : strtoull(size + strlen(SIZE_KEY), NULL, 10),
            strstr(line, "/PG_VERSION=") != NULL);
    }
    if (bad_file[0] == '\0' && strstr(line, "\"checksum-page\":false") != NULL) {
        line[strcspn(line, "=")] = '\0';
        text_copy_cut(
            bad_file, sizeof manifest->detail.bad_file,
            text_starts_with(line, DATA_DIR "/") ? line + strlen(DATA_DIR "/") : line);
    }
}

/* --- Lines --- */

static enum backups_section find_section(const char *line)
{
    static const char *const heads[] = {
        [BACKUPS_SECTION_BACKREST] = "[backrest]",     [BACKUPS_SECTION_BACKUP] = "[backup]",
        [BACKUPS_SECTION_TARGETS] = "[backup:target]", [BACKUPS_SECTION_DATABASES] = "[db]",
        [BACKUPS_SECTION_FILES] = "[target:file]",     [BACKUPS_SECTION_PATHS] = "[target:path]",
    };

    for (size_t i = BACKUPS_SECTION_BACKREST; i < ARRAY_SIZE(heads); i++) {
        if (text_equal(line, heads[i])) {
            return (enum backups_section)i;
        }
    }
    return BACKUPS_SECTION_OTHER;
}

/* pgBackRest's warnings may stand before the first section. */
static void read_line(struct backups_manifest *manifest)
{
    char *line = manifest->line;

    line[manifest->length] = '\0';
    manifest->length = 0;
    if (line[0] == '\0') {
        return;
    }
    if (line[0] == '[' && text_ends_with(line, "]")) {
        manifest->section = find_section(line);
        return;
    }
    switch (manifest->section) {
    case BACKUPS_SECTION_BACKREST: /* The file begins and ends with this section. */
        manifest->has_end |= text_starts_with(line, "backrest-checksum=");
        break;
    case BACKUPS_SECTION_BACKUP:
        if (text_starts_with(line, START_KEY)) {
            line += strlen(START_KEY);
            manifest->has_bad_line |= !unquote(line) || !pg_lsn_parse(line, &manifest->start_lsn);
        }
        break;
    case BACKUPS_SECTION_TARGETS:
        manifest->has_bad_line |= !read_target(manifest, line);
        break;
    case BACKUPS_SECTION_DATABASES:
        manifest->has_bad_line |= !read_database(manifest, line);
        break;
    case BACKUPS_SECTION_FILES:
        read_file(manifest, line);
        break;
    case BACKUPS_SECTION_PATHS:
        manifest->path_oids += find_tablespace(line);
        break;
    case BACKUPS_SECTION_OTHER:
        break;
    }
}

void backups_manifest_read(struct backups_manifest *manifest, const char *bytes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (bytes[i] == '\n') {
            read_line(manifest);
        } else if (bytes[i] == '\0') { /* A crash can leave a block of zeros in a file. */
            manifest->has_bad_line = true;
        } else if (manifest->length + 1 < sizeof manifest->line) {
            manifest->line[manifest->length++] = bytes[i];
        }
    }
}

const char *backups_manifest_end(struct backups_manifest *manifest)
{
    struct backups_detail *detail = &manifest->detail;

    read_line(manifest);
    if (!manifest->has_end || !manifest->has_data_dir || manifest->has_bad_line ||
        manifest->target_oids != manifest->path_oids) {
        return "its manifest is damaged, or has a format that this version cannot read";
    }
    if (manifest->has_many_tablespaces) {
        detail->tablespaces[0] = '\0';
    } else if (detail->tablespaces[0] == '\0') {
        text_copy_cut(detail->tablespaces, sizeof detail->tablespaces, " ");
    }
    return NULL;
}

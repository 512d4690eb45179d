#include "backup/pgbackrest/manifest.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"

#define SIZE_KEY "\"size\":"

bool backups_is_built_in(const char *name, uint32_t oid)
{
    return oid < BACKUPS_FIRST_USER_OID || text_equal(name, "postgres") ||
           text_equal(name, "template0") || text_equal(name, "template1");
}

/* The OID in pg_data/base/OID/FILE or pg_tblspc/TABLESPACE/VERSION/OID/FILE; otherwise 0. */
static uint64_t find_database(const char *path)
{
    int slashes = 2;

    if (text_starts_with(path, "pg_tblspc/")) {
        slashes = 3;
    } else if (!text_starts_with(path, "pg_data/base/")) {
        return 0;
    }
    for (; slashes > 0; slashes--) {
        path = strchr(path, '/');
        if (path == NULL) {
            return 0;
        }
        path++;
    }
    return strtoull(path, NULL, 10);
}

static void note_files(const struct backups_manifest *manifest, uint64_t oid)
{
    for (size_t i = 0; i < manifest->database_count; i++) {
        if (manifest->databases[i].oid == oid) {
            manifest->databases[i].has_files = true;
        }
    }
}

/* A line is like pg_data/base/16384/1259={"checksum":"...","size":8192,"timestamp":1798791237} */
static void read_line(struct backups_manifest *manifest, const char *line)
{
    const uint64_t oid = find_database(line);
    const char *size = strstr(line, SIZE_KEY);

    if (strstr(line, "/PG_VERSION=") != NULL) {
        note_files(manifest, oid);
    }
    if (size != NULL && oid >= BACKUPS_FIRST_USER_OID && oid != manifest->wanted[0] &&
        oid != manifest->wanted[1]) {
        manifest->other_bytes += strtoull(size + strlen(SIZE_KEY), NULL, 10);
    }
}

void backups_manifest_read(struct backups_manifest *manifest, const char *bytes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (backups_piece_ends(&manifest->piece, bytes[i], '\n')) {
            read_line(manifest, manifest->piece.text);
        }
    }
}

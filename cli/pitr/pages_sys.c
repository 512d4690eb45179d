#include "cli/pitr/pages_sys.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "base/path.h"
#include "cli/kit/await.h"
#include "cli/pitr/fetch_sys.h"

#define CHUNK_BYTES 262144 /* Each size of a page divides it, and it divides each of a segment. */

enum status pages_make_scratch(char dir[DIRS_PATH_SIZE], struct err *err)
{
    /* `backup test` sets the first one, and the last one may lie in memory. */
    const char *const places[] = {getenv("TMPDIR"), "/var/tmp", "/tmp"};

    for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
        if (places[i] == NULL || places[i][0] != '/') {
            continue;
        }
        path_print(dir, DIRS_PATH_SIZE, "%s/" PRODUCT_NAME ".XXXXXX", places[i]);
        if (mkdtemp(dir) != NULL) {
            return STATUS_OK;
        }
    }
    return ERR(err, IO, "could not create a directory in /var/tmp or /tmp: %s", strerror(errno));
}

enum status pages_begin(struct prefetch *prefetch, const struct recovery *recovery, struct err *err)
{
    const char *data = recovery->live != NULL ? recovery->live : recovery->dir;
    char spool[DIRS_PATH_SIZE];
    enum status status = pages_make_scratch(spool, err);

    if (status != STATUS_OK) {
        return status;
    }
    status = prefetch_begin(prefetch, recovery, data, spool, err);
    if (status != STATUS_OK) {
        prefetch_end(prefetch);
    }
    return status;
}

static enum status bring(
    struct prefetch *prefetch, const char *name, const char *path, struct err *err)
{
    struct await await = await_begin(NULL, AWAIT_FOR_EVER, PREFETCH_POLL_MS);

    while (!prefetch_is_interrupted()) {
        const enum prefetch_answer answer = prefetch_take(prefetch, name, path);

        if (answer == PREFETCH_TAKEN) {
            return STATUS_OK;
        }
        if (answer == PREFETCH_LACKS) {
            return fetch_wal_to(prefetch->recovery, prefetch->data, name, path, err);
        }
        await_tell(&await, "Waiting for %s from the repository", name);
        if (!await_more(&await)) {
            break;
        }
    }
    return ERR(err, REFUSED, "the search in the archive was interrupted");
}

/* False if the file ends too early. */
static bool read_file(
    FILE *file, struct wal_shape shape, uint64_t lsn, pages_reader *reader, void *owner)
{
    static uint8_t chunk[CHUNK_BYTES];

    for (uint64_t done = 0; done < shape.segment_bytes; done += sizeof chunk) {
        if (fread(chunk, sizeof chunk, 1, file) != 1) {
            return false;
        }
        for (size_t at = 0; at + shape.page_bytes <= sizeof chunk; at += shape.page_bytes) {
            reader(owner, (struct records_page){shape, chunk + at, lsn + done + at, 0});
        }
    }
    return true;
}

enum status pages_read(
    struct prefetch *prefetch, uint64_t lsn, pages_reader *reader, void *owner, struct err *err)
{
    const char *path = DIRS_PATH("%s/segment", prefetch->spool);
    char name[WAL_SEGMENT_NAME_SIZE];
    bool is_whole;
    FILE *file;

    prefetch_name(prefetch, lsn, name);
    if (bring(prefetch, name, path, err) != STATUS_OK) {
        return err->status;
    }
    file = fopen(path, "re");
    if (file == NULL) {
        return ERR(err, IO, "could not open \"%s\": %s", path, strerror(errno));
    }
    (void)remove(path); /* Otherwise the next segment replaces it. */
    is_whole = read_file(file, prefetch->shape, lsn, reader, owner);
    (void)fclose(file);
    if (!is_whole) {
        return ERR(err, CORRUPT, "could not read archived segment %s to its end", name);
    }
    return STATUS_OK;
}

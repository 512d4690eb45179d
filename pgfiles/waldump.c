#include "pgfiles/waldump.h"

#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "base/text.h"

/* As in "COMMIT 2026-12-23 21:58:08.123456 UTC; rels: ..." and "COMMIT_PREPARED 742: 2026-...". */
static const struct {
    const char *word;
    enum wal_kind kind;
} kinds[] = {
    {"COMMIT ",          WAL_KIND_COMMIT         },
    {"COMMIT_PREPARED ", WAL_KIND_COMMIT_PREPARED},
    {"ABORT ",           WAL_KIND_ABORT          },
    {"ABORT_PREPARED ",  WAL_KIND_ABORT_PREPARED },
    {"PREPARE",          WAL_KIND_PREPARE        },
};

/* The year may be in a name that a user chose, so only the characters of a time are copied. */
static void read_time(struct waldump_record *record)
{
    const char *blank = strstr(record->description, " 20");

    if (blank != NULL) {
        const size_t length = strspn(&blank[1], "0123456789-:. UTC");

        text_copy_cut(record->time, u64_min(length + 1, sizeof record->time), &blank[1]);
    }
}

bool waldump_read_line(const char *line, struct waldump_record *record)
{
    /* Only the first counts: users choose the names of prepared transactions, which come later. */
    const char *desc = strstr(line, "desc: ");
    const char *tx = strstr(line, "tx: ");
    const char *words;

    if (desc == NULL || tx == NULL) {
        return false;
    }
    words = &desc[strlen("desc: ")];
    *record = (struct waldump_record){
        .description = desc,
        .kind = WAL_KIND_OTHER,
        .xid = (uint32_t)strtoul(&tx[strlen("tx: ")], NULL, 10),
    };
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (text_starts_with(words, kinds[i].word)) {
            record->kind = kinds[i].kind;
            read_time(record);
        }
    }
    if (record->kind == WAL_KIND_COMMIT_PREPARED || record->kind == WAL_KIND_ABORT_PREPARED) {
        record->prepared_xid = (uint32_t)strtoul(strchr(words, ' '), NULL, 10);
    }
    return true;
}

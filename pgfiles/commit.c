#include "pgfiles/commit.h"

#include "base/number.h"

#define INFO_HAS_PARTS     0x80 /* XLOG_XACT_HAS_INFO */
#define WORD               sizeof(uint32_t)
#define INVALIDATION_BYTES 16

/* The bits of xinfo. The parts follow it in this order. */
enum part {
    PART_DATABASE = 1,
    PART_SUBTRANSACTIONS = 2,
    PART_FILES = 4,
    PART_STATISTICS = 256,
    PART_INVALIDATIONS = 8,
    PART_PREPARED = 16,
};

/* A list has its length, and then its items. */
static uint64_t skip_list(const struct records *records, uint64_t at, uint64_t item_bytes)
{
    return at + WORD + item_bytes * records_word(records, at);
}

static void read_subtransactions(const struct records *records, uint64_t at, struct commit *commit)
{
    const uint64_t kept = u64_min(records->total_bytes, RECORDS_KEPT_BYTES);
    const uint32_t count = records_word(records, at);

    commit->subtransactions_at = at + WORD;
    commit->subtransaction_count =
        (uint32_t)u64_min(count, (kept - u64_min(kept, at + WORD)) / WORD);
    commit->lacks_subtransactions = commit->subtransaction_count < count;
}

struct commit commit_read(const struct records *records, uint32_t major)
{
    struct commit commit = {.xid = records_xid(records)};
    uint64_t at = records_find_data(records, WAL_RECORD_BYTES_MIN) + sizeof(uint64_t);
    const uint32_t parts =
        (records_info(records) & INFO_HAS_PARTS) != 0 ? records_word(records, at) : 0;

    at += WORD;
    if ((parts & PART_DATABASE) != 0) {
        commit.database = records_word(records, at);
        at += 2 * WORD;
    }
    if ((parts & PART_SUBTRANSACTIONS) != 0) {
        read_subtransactions(records, at, &commit);
        at = skip_list(records, at, WORD);
    }
    if ((parts & PART_FILES) != 0) {
        commit.removes_files = true;
        commit.file_count = records_word(records, at);
        commit.files_at = at + WORD;
        at = skip_list(records, at, sizeof(struct records_file));
    }
    if ((parts & PART_STATISTICS) != 0) {
        at = skip_list(records, at, major >= 18 ? 4 * WORD : 3 * WORD);
    }
    if ((parts & PART_INVALIDATIONS) != 0) {
        at = skip_list(records, at, INVALIDATION_BYTES);
    }
    if ((parts & PART_PREPARED) != 0) {
        commit.xid = records_word(records, at);
    }
    return commit;
}

uint32_t commit_subtransaction(
    const struct records *records, const struct commit *commit, uint32_t index)
{
    return records_word(records, commit->subtransactions_at + WORD * (uint64_t)index);
}

bool commit_file(
    const struct records *records, const struct commit *commit, uint32_t index,
    struct records_file *file)
{
    return index < commit->file_count &&
           records_copy(
               records, commit->files_at + sizeof *file * (uint64_t)index, file, sizeof *file);
}

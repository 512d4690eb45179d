#include "pgctl/record.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/text.h"
#include "pgctl/format/lines.h"

#define HEADING      "# Written by pgbaton; belongs to this data directory. Do not edit.\n"
#define CHECKSUM_KEY "checksum: "

static void print_wal_loss(const struct pg_wal_loss *loss, struct text *out)
{
    text_addf(out, "%s: %" PRIu64 "\n", loss->is_kept ? "wal_kept" : "wal_lost", loss->wall_ms);
    text_addf(out, "loss_epoch: %" PRIu64 "\n", loss->epoch);
    text_addf(out, "loss_lsn: %" PRIx64 "\n", loss->lsn);
}

static struct pg_wal_loss parse_wal_loss(const char *text)
{
    struct pg_wal_loss loss = {.wall_ms = 0};

    loss.is_kept = lines_number(text, "wal_kept", 10, UINT64_MAX, &loss.wall_ms);
    if ((loss.is_kept || lines_number(text, "wal_lost", 10, UINT64_MAX, &loss.wall_ms)) &&
        lines_number(text, "loss_epoch", 10, UINT64_MAX, &loss.epoch) &&
        lines_number(text, "loss_lsn", 16, UINT64_MAX, &loss.lsn)) {
        return loss;
    }
    return (struct pg_wal_loss){.wall_ms = 0};
}

void record_print(const struct pg_record *record, char text[RECORD_TEXT_SIZE])
{
    char lsn[PG_LSN_TEXT_SIZE];
    struct text out;

    pg_lsn_print(record->follow_lsn, lsn);
    text_init(&out, text, RECORD_TEXT_SIZE);
    text_add(&out, HEADING);
    text_addf(&out, "data_dir_id: %016" PRIx64 "\n", record->data_dir_id);
    text_addf(&out, "marker_epoch: %" PRIu64 "\n", record->marker_epoch);
    text_addf(&out, "follow_epoch: %" PRIu64 "\n", record->follow_epoch);
    text_addf(&out, "follow_timeline: %" PRIu32 "\n", record->follow_timeline);
    text_addf(&out, "follow_lsn: %s\n", lsn);
    text_addf(&out, "partial: %s\n", record->partial ? "yes" : "no");
    text_addf(&out, "forked: %s\n", record->forked ? "yes" : "no");
    text_addf(&out, "fork_has_data: %s\n", record->fork_has_data ? "yes" : "no");
    text_addf(&out, "restored: %s\n", record->restored ? "yes" : "no");
    text_addf(&out, "left_behind: %s\n", record->left_behind ? "yes" : "no");
    text_addf(&out, "free_epoch: %" PRIu64 "\n", record->free_epoch);
    pg_lsn_print(record->promised_lsn, lsn);
    text_addf(&out, "promised_lsn: %s\n", lsn);
    if (record->has_own_signal) {
        text_add(&out, "has_own_signal: yes\n");
    }
    if (record->doubt != PG_DOUBT_NONE) {
        text_addf(&out, "doubt: %" PRIu64 "\n", record->doubt);
        text_addf(&out, "doubt_id: %" PRIu64 "\n", record->doubt_id);
    }
    if (record->doubt == PG_DOUBT_FILE_COPY && record->doubt_oid != 0) {
        text_addf(&out, "doubt_oid: %" PRIu64 "\n", record->doubt_oid);
    }
    if (record->kept_epoch != 0) {
        text_addf(&out, "kept_epoch: %" PRIu64 "\n", record->kept_epoch);
    }
    if (record->is_kept_alone) {
        text_add(&out, "kept_alone: yes\n");
    }
    if (record->wal_loss.wall_ms != 0) {
        print_wal_loss(&record->wal_loss, &out);
    }
    text_addf(&out, CHECKSUM_KEY "%08" PRIx32 "\n", crc32c(0, text, out.length));
    ASSERT(!text_overflowed(&out));
}

static bool parse_fields(const char *text, struct pg_record *record)
{
    char value[32];
    uint64_t timeline = 0;

    if (!lines_number(text, "data_dir_id", 16, UINT64_MAX, &record->data_dir_id) ||
        !lines_number(text, "marker_epoch", 10, UINT64_MAX, &record->marker_epoch) ||
        !lines_number(text, "follow_epoch", 10, UINT64_MAX, &record->follow_epoch) ||
        !lines_number(text, "follow_timeline", 10, UINT32_MAX, &timeline)) {
        return false;
    }
    record->follow_timeline = (uint32_t)timeline;
    if (!lines_value(text, "follow_lsn", value, sizeof value) ||
        !pg_lsn_parse(value, &record->follow_lsn)) {
        return false;
    }
    if (!lines_value(text, "partial", value, sizeof value)) {
        return false;
    }
    record->partial = text_equal(value, "yes");
    if (!record->partial && !text_equal(value, "no")) {
        return false;
    }
    /* Records of the first daemons do not have these keys. */
    record->forked = lines_value(text, "forked", value, sizeof value) && text_equal(value, "yes");
    record->fork_has_data =
        lines_value(text, "fork_has_data", value, sizeof value) && text_equal(value, "yes");
    record->restored =
        lines_value(text, "restored", value, sizeof value) && text_equal(value, "yes");
    record->left_behind =
        lines_value(text, "left_behind", value, sizeof value) && text_equal(value, "yes");
    if (!lines_number(text, "free_epoch", 10, UINT64_MAX, &record->free_epoch)) {
        record->free_epoch = 0;
    }
    if (!lines_value(text, "promised_lsn", value, sizeof value) ||
        !pg_lsn_parse(value, &record->promised_lsn)) {
        record->promised_lsn = 0;
    }
    record->has_own_signal = lines_value(text, "has_own_signal", value, sizeof value);
    if (!lines_number(text, "doubt", 10, UINT64_MAX, &record->doubt) ||
        !lines_number(text, "doubt_id", 10, UINT64_MAX, &record->doubt_id)) {
        record->doubt = record->doubt_id = 0;
    }
    if (record->doubt != PG_DOUBT_FILE_COPY ||
        !lines_number(text, "doubt_oid", 10, UINT32_MAX, &record->doubt_oid)) {
        record->doubt_oid = 0;
    }
    if (!lines_number(text, "kept_epoch", 10, UINT64_MAX, &record->kept_epoch)) {
        record->kept_epoch = 0;
    }
    record->is_kept_alone = lines_value(text, "kept_alone", value, sizeof value);
    record->wal_loss = parse_wal_loss(text);
    return true;
}

enum status record_parse(const char *text, struct pg_record *record, struct err *err)
{
    const char *checksum = strstr(text, "\n" CHECKSUM_KEY);
    uint64_t expected = 0;

    *record = (struct pg_record){0};
    if (checksum == NULL || !lines_number(&checksum[1], "checksum", 16, UINT32_MAX, &expected)) {
        return ERR(err, INVALID, "the data directory's record has no checksum");
    }
    if (crc32c(0, text, (size_t)(&checksum[1] - text)) != (uint32_t)expected) {
        return ERR(err, CORRUPT, "the data directory's record does not match its checksum");
    }
    if (!parse_fields(text, record) || record->data_dir_id == 0) {
        *record = (struct pg_record){0};
        return ERR(err, INVALID, "the data directory's record could not be parsed");
    }
    return STATUS_OK;
}

void record_add_doubt(struct pg_record *record, uint64_t doubt, uint64_t id, uint64_t oid)
{
    if (record->doubt == PG_DOUBT_NONE || oid < record->doubt_oid) {
        record->doubt_oid = oid;
    }
    record->doubt = doubt;
    record->doubt_id = id;
}

uint64_t record_epoch_at(const struct pg_record *record, struct pg_position position)
{
    if (record->follow_epoch != 0 && record->follow_lsn != 0 &&
        position.timeline == record->follow_timeline && position.lsn >= record->follow_lsn) {
        return record->follow_epoch;
    }
    return record->marker_epoch;
}

void record_follow(
    struct pg_record *record, const struct pg_upstream *upstream, struct pg_position end)
{
    if (upstream->unproven) {
        record->marker_epoch = upstream->end_is_open ? 0 : upstream->epoch;
    } else {
        record->marker_epoch = record_epoch_at(record, end);
    }
    record->follow_epoch = upstream->epoch;
    record->follow_timeline = upstream->timeline;
    record->follow_lsn = upstream->marker_lsn;
    record->promised_lsn = 0;
    record->restored = record->left_behind = false;
}

void record_raise_high_water(
    struct pg_high_water *mark, const struct pg_facts *facts, bool is_wanted)
{
    /* What it has counts, even if an operator has named it, or restored a backup in a pause. */
    const bool is_primary = facts->writable || (facts->free_pause != 0 && !facts->in_recovery);
    const uint64_t epoch = facts->record.marker_epoch;

    /* Other files have confirmed nothing before they stream, and those of the mark may come back.
     */
    if (mark->data_dir_id != facts->record.data_dir_id && mark->lsn != 0 && !is_primary &&
        !text_equal(facts->receiver_state, "streaming")) {
        return;
    }
    /* A node that has come to a later epoch has all that counts of the older ones. But on the same
     * timeline it streams on before it knows of that epoch, so the mark may lie in it. */
    if (mark->data_dir_id != facts->record.data_dir_id ||
        (mark->marker_epoch < epoch &&
         (mark->timeline == 0 || mark->timeline != facts->record.follow_timeline))) {
        *mark =
            (struct pg_high_water){.data_dir_id = facts->record.data_dir_id, .marker_epoch = epoch};
    }
    if (facts->whole_lsn > mark->lsn || (facts->whole_lsn != 0 && is_primary)) {
        mark->lsn = facts->whole_lsn;
        mark->marker_epoch = epoch;
        mark->timeline = facts->position.timeline;
    }
    if (!is_wanted && mark->lsn == facts->whole_lsn) {
        mark->lsn = 0;
    }
}

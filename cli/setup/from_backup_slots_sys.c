#include "cli/setup/from_backup_slots_sys.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/file_sys.h"
#include "cli/pitr/consumers_sys.h"
#include "cli/setup/import_config.h"
#include "conf/tree_json.h"
#include "conf/value.h"
#include "pgctl/datadir/slot_block_sys.h"

#define SAMPLE        PRODUCT_NAME "_sample"
#define MOST_SLOTS    "postgresql.parameters.max_replication_slots"
#define DEFAULT_SLOTS 10
#define SPARE_SLOTS   6 /* For the members, and for their clones. */

/* A slot of this server shows the layout of the file in its version. */
static enum status read_sample(
    const struct recovery *recovery, struct query *query, struct slot_layout *layout,
    struct err *err)
{
    struct slot_dir sample;

    if (query_run(query, "SELECT pg_create_physical_replication_slot('" SAMPLE "')", err) !=
            STATUS_OK ||
        slot_dir_read(recovery->dir, SAMPLE, &sample, err) != STATUS_OK) {
        return err->status;
    }
    *layout = sample.layout;
    return query_run(query, "SELECT pg_drop_replication_slot('" SAMPLE "')", err);
}

enum status lost_slots_ask(
    const struct recovery *recovery, struct lost_slots *slots, struct err *err)
{
    static const char sql[] = "SELECT " SLOT_NAMES_RECORDED_SQL ", current_setting('wal_level'),"
                              " current_setting('max_replication_slots')";
    struct query *query;
    enum status status = recovery_ask(recovery, "postgres", sql, &query, err);

    if (status == STATUS_OK) {
        if (!slot_names_parse(&slots->names, query_value(query, 0, 0))) {
            (void)printf("Warning: the record of the logical slots is damaged, so the name of one "
                         "may not be blocked.\n");
        }
        slots->may_have_others =
            slots->names.count == 0 && text_equal(query_value(query, 0, 1), "logical");
        if (!text_equal(query_value(query, 0, 2), "0")) {
            status = read_sample(recovery, query, &slots->layout, err);
        }
    }
    query_close(query);
    return status;
}

/* The configuration is that of the backup, and the old cluster may have raised the value later. */
static enum status make_room(
    struct ctl *ctl, const struct recovery *recovery, struct node *config, uint32_t count,
    struct err *err)
{
    const char *written = node_text(tree_get(config, MOST_SLOTS));
    struct text text = ctl->text;
    int64_t most = DEFAULT_SLOTS;
    char needed[16];

    if (count == 0 || (written != NULL && !value_count(written, &most)) ||
        most >= (int64_t)count + SPARE_SLOTS) {
        return STATUS_OK;
    }
    text_print(needed, sizeof needed, "%" PRIu32, count + SPARE_SLOTS);
    tree_put_path(&ctl->tree, config, MOST_SLOTS, tree_string(&ctl->tree, needed));
    if (tree_full(&ctl->tree)) {
        return ERR(err, FULL, "the configuration is too large");
    }
    (void)printf("max_replication_slots is raised to %s, so that all slots fit.\n", needed);
    return tree_json_print(config, 2, &text, err) == STATUS_OK
               ? file_replace(
                     recovery_path(recovery, IMPORT_FILE), text.data, text.length, 0600, err)
               : err->status;
}

enum status lost_slots_block(
    struct ctl *ctl, const struct recovery *recovery, struct lost_slots *slots, struct err *err)
{
    struct node *config = NULL;
    enum status status;

    if (slots->layout.size == 0) {
        return STATUS_OK; /* The old server allowed no slots. */
    }
    if (consumers_read_config(&ctl->tree, recovery->dir, &config, err) != STATUS_OK) {
        return err->status;
    }
    consumers_add_configured(&ctl->tree, config, &slots->names);
    status = make_room(ctl, recovery, config, slots->names.count, err);
    for (uint32_t i = 0; status == STATUS_OK && i < slots->names.count; i++) {
        status = slot_dir_block(
            recovery->dir, slots->names.items[i], slots->layout, SLOT_BLOCK_LOST, err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    consumers_tell_blocked(&slots->names);
    if (slots->may_have_others) {
        (void)printf(
            "The backup has no record of logical slots. If the old cluster had any outside of "
            "`slots`, let their consumers copy the tables again, or they skip changes.\n");
    }
    return STATUS_OK;
}

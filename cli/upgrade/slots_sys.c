#include "cli/upgrade/slots_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/upgrade/dirs_sys.h"
#include "cli/upgrade/survey_sys.h"
#include "cli/upgrade/upgrade_sys.h"
#include "pgctl/datadir/slot_block_sys.h"
#include "pgctl/format/slot_state.h"
#include "pgctl/slot_care.h"
#include "pgctl/version.h"

#define STOP_SECONDS 3600

#define SLOT_DIR(data, name) DIRS_PATH("%s/pg_replslot/%s", (data), (name))

bool upgrade_slots_are_kept(const struct upgrade *upgrade)
{
    return pg_has_synced_slots(upgrade->from); /* Both came with version 17. */
}

/* --- The slots in a data directory --- */

struct slot {
    const char *dir;
    const char *name; /* It needs no quoting. */
    struct slot_summary summary;
    char bytes[SLOT_STATE_SIZE + 1];
    size_t size;
};

typedef enum status slot_visitor(const struct slot *slot, void *context, struct err *err);

struct walk {
    slot_visitor *visit;
    void *context;
};

static enum status read_slot(const char *path, const char *name, void *context, struct err *err)
{
    const struct walk *walk = context;
    const char *file = DIRS_PATH("%s/state", path);
    struct slot slot = {.dir = path, .name = name};

    /* While a slot is created or dropped, its directory has the suffix ".tmp". */
    if (name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] != '\0' || !file_exists(file)) {
        return STATUS_OK;
    }
    if (file_read(file, slot.bytes, sizeof slot.bytes, &slot.size, err) != STATUS_OK) {
        return err->status;
    }
    if (!slot_state_summarize((const uint8_t *)slot.bytes, slot.size, &slot.summary)) {
        return ERR(err, INVALID, "\"%s\" is not a replication slot file", file);
    }
    return slot.summary.is_persistent ? walk->visit(&slot, walk->context, err) : STATUS_OK;
}

static enum status each_slot(const char *data, slot_visitor *visit, void *context, struct err *err)
{
    return dirs_each(
        DIRS_PATH("%s/pg_replslot", data), read_slot, &(struct walk){visit, context}, err);
}

/* True for a logical slot, and for a physical one that holds the name of a logical one. */
static bool has_consumer(const struct upgrade *upgrade, const struct slot *slot)
{
    return slot->summary.is_logical ||
           file_exists(DIRS_PATH("%s/" UPGRADE_SLOTS_UNREADY, slot->dir)) ||
           file_exists(DIRS_PATH("%s/" SLOT_CARE_FILE, slot->dir)) ||
           tree_child(tree_child(upgrade->slots, slot->name), "plugin") != NULL;
}

static enum status note_logical(const struct slot *slot, void *context, struct err *err)
{
    (void)err;
    *(bool *)context |= slot->summary.is_logical;
    return STATUS_OK;
}

bool upgrade_slots_exist(const char *data)
{
    bool exist = false;
    struct err unknown;

    return each_slot(data, note_logical, &exist, &unknown) != STATUS_OK || exist;
}

/* The file gets the access of its directory, which the group of the data may need for a backup. */
static enum status write_file(
    const char *dir, const char *name, const void *bytes, size_t size, struct err *err)
{
    struct stat info;

    return file_replace(
        DIRS_PATH("%s/%s", dir, name), bytes, size,
        stat(dir, &info) == 0 ? info.st_mode & 0640 : 0600, err);
}

/* --- Into the new version --- */

struct carried {
    struct upgrade upgrade; /* With the user of the new server. */
    bool is_needed;
};

static enum status note_need(const struct slot *slot, void *context, struct err *err)
{
    struct carried *carried = context;

    (void)err;
    carried->is_needed |= has_consumer(&carried->upgrade, slot);
    return STATUS_OK;
}

/* As with pg_upgrade, only our user can log in, and -b keeps autovacuum and workers from running.
 */
static enum status start_new(const struct upgrade *upgrade, const char *log, struct err *err)
{
    static const char options[] = "--options=-b -p 50432 -c listen_addresses= "
                                  "-c unix_socket_directories=. -c unix_socket_permissions=0700";

    return upgrade_run_program(
        (const char *const[]){
            DIRS_PATH("%s/pg_ctl", upgrade->new_programs), "start", "-s", "-t", "3600", "-D",
            upgrade->new_data, "-l", log, options, NULL},
        err);
}

static enum status run_in_new(
    const struct upgrade *upgrade, const char *database, const char *sql, struct err *err)
{
    struct query *query = NULL;
    const enum status status =
        survey_query(upgrade, true, (struct server_login){.database = database}, sql, &query, err);

    query_close(query);
    return status;
}

/* pg_resetwal has removed the WAL at which pg_upgrade's slots begin. No client has written since.
 */
static enum status create_again(const struct upgrade *upgrade, struct err *err)
{
    static const char sql[] =
        "SET client_encoding = SQL_ASCII; SELECT database, format("
        "'SELECT pg_drop_replication_slot(%1$L);"
        " SELECT pg_create_logical_replication_slot(%1$L, %2$L, false, %3$L, %4$L)',"
        " slot_name, plugin, two_phase, failover)"
        " FROM pg_replication_slots WHERE plugin IS NOT NULL";
    struct query *slots = NULL;
    enum status status = survey_query(
        upgrade, true, (struct server_login){.database = "template1"}, sql, &slots, err);

    for (uint32_t i = 0; status == STATUS_OK && i < query_row_count(slots); i++) {
        status = run_in_new(upgrade, query_value(slots, i, 0), query_value(slots, i, 1), err);
    }
    query_close(slots);
    return status;
}

static enum status copy_mark(const char *from, const char *to, const char *name, struct err *err)
{
    char bytes[256];
    size_t size = 0;
    const enum status status =
        file_read(DIRS_PATH("%s/%s", from, name), bytes, sizeof bytes, &size, err);

    return status == STATUS_OK          ? write_file(to, name, bytes, size, err)
           : status == STATUS_NOT_FOUND ? STATUS_OK
                                        : status;
}

/* pg_upgrade drops all physical slots. Before version 17 it also drops a logical one, which
 * somebody may have created since the last check. */
static enum status block_in_new(const struct slot *slot, void *context, struct err *err)
{
    const struct upgrade *upgrade = context;
    const char *dir = SLOT_DIR(upgrade->new_data, slot->name);
    char sql[256];

    if (!has_consumer(upgrade, slot) || file_exists(dir)) {
        return STATUS_OK;
    }
    sql_print(sql, sizeof sql, "SELECT pg_create_physical_replication_slot('%s')", slot->name);
    if (run_in_new(upgrade, "template1", sql, err) != STATUS_OK ||
        write_file(dir, UPGRADE_SLOTS_UNREADY, "", 0, err) != STATUS_OK) {
        return err->status;
    }
    return slot->summary.is_logical ? STATUS_OK : copy_mark(slot->dir, dir, SLOT_CARE_FILE, err);
}

enum status upgrade_slots_carry(const struct upgrade *upgrade, const char *user, struct err *err)
{
    const char *log = DIRS_PATH("%s/" PRODUCT_NAME "-slots.log", upgrade->new_data);
    struct carried carried = {.upgrade = *upgrade};
    enum status status = each_slot(upgrade->old_data, note_need, &carried, err);

    if (status != STATUS_OK || !carried.is_needed) {
        return status;
    }
    carried.upgrade.user = user;
    if (start_new(upgrade, log, err) != STATUS_OK ||
        (upgrade_slots_are_kept(upgrade) && create_again(&carried.upgrade, err) != STATUS_OK) ||
        each_slot(upgrade->old_data, block_in_new, &carried.upgrade, err) != STATUS_OK ||
        server_stop(upgrade->new_programs, upgrade->new_data, STOP_SECONDS, false, err) !=
            STATUS_OK) {
        err_add_context(err, "could not create the replication slots in the new version");
        return err->status;
    }
    return file_remove(log, err);
}

/* --- The way back --- */

/* The old data are those of a standby, which accepts no statement before its daemon runs. So the
 * files are written here, and any slot of that version shows their format. */
struct blocking {
    const struct upgrade *upgrade;
    struct slot_layout layout;
    uint32_t count; /* Of the old slots. */
    uint32_t most;  /* PostgreSQL does not start with more. */
};

static enum status note_old(const struct slot *slot, void *context, struct err *err)
{
    struct blocking *blocking = context;

    (void)err;
    /* A damaged file leaves the layout as it is. */
    (void)slot_state_read_layout((const uint8_t *)slot->bytes, slot->size, &blocking->layout);
    blocking->count++;
    return STATUS_OK;
}

/* 0 if it is not known. */
static uint32_t ask_old_limit(const struct upgrade *upgrade)
{
    char config[UPGRADE_FILE_SIZE];
    char output[4096];
    const char *last;

    dirs_config_file(upgrade, false, config);
    if (run_program(
            (const char *const[]){
                DIRS_PATH("%s/postgres", upgrade->old_programs), "-C", "max_replication_slots",
                "-D", upgrade->old_data, DIRS_PATH("--config_file=%s", config), NULL},
            output, sizeof output) != 0) {
        return 0;
    }
    if (text_ends_with(output, "\n")) {
        output[strlen(output) - 1] = '\0';
    }
    last = strrchr(output, '\n'); /* Warnings come before it. */
    return (uint32_t)strtoul(last != NULL ? last + 1 : output, NULL, 10);
}

static enum status write_blocker(const struct blocking *blocking, const char *name, struct err *err)
{
    return slot_dir_block(
        blocking->upgrade->old_data, name, blocking->layout, SLOT_BLOCK_LOST, err);
}

static enum status block_existing(const struct slot *slot, void *context, struct err *err)
{
    const struct blocking *blocking = context;

    if (!has_consumer(blocking->upgrade, slot)) {
        return STATUS_OK;
    }
    (void)printf(
        "The name of the logical slot \"%s\" is blocked, because its consumer may have changes "
        "that the old version lacks\n",
        slot->name);
    return write_blocker(blocking, slot->name, err);
}

static enum status add_missing(const struct slot *slot, void *context, struct err *err)
{
    struct blocking *blocking = context;
    const char *dir = SLOT_DIR(blocking->upgrade->old_data, slot->name);

    if (!has_consumer(blocking->upgrade, slot) || file_exists(dir)) {
        return STATUS_OK;
    }
    if (blocking->layout.size == 0 || blocking->count >= blocking->most) {
        (void)printf(
            "The logical slot \"%s\" is lost, and its name could not be blocked. Stop its "
            "consumer now, and give it a new snapshot afterwards\n",
            slot->name);
        return STATUS_OK;
    }
    blocking->count++;
    return write_blocker(blocking, slot->name, err);
}

enum status upgrade_slots_block_old(const struct upgrade *upgrade, struct err *err)
{
    struct blocking blocking = {.upgrade = upgrade};

    if (!upgrade_is_whole(upgrade)) {
        return STATUS_OK; /* This node is going to be cloned. */
    }
    blocking.most = ask_old_limit(upgrade);
    return each_slot(upgrade->old_data, note_old, &blocking, err) == STATUS_OK &&
                   each_slot(upgrade->new_data, add_missing, &blocking, err) == STATUS_OK
               ? each_slot(upgrade->old_data, block_existing, &blocking, err)
               : err->status;
}

/*
 * What `setup --from-server` and its undo change in the data directory. All of this runs there, by
 * server_as_owner().
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/setup/from_server_impl.h"
#include "pgctl/format/settings.h"
#include "pgctl/format/slot_state.h"
#include "pgfiles/conf_line.h"

#define AUTO_CONF    "postgresql.auto.conf"
#define COMMAND_LINE "postmaster.opts"

/* This file has a magic number, an entry for each replication origin, and a checksum. */
#define ORIGINS_FILE        "pg_logical/replorigin_checkpoint"
#define ORIGINS_FRAME_BYTES 8
#define ORIGIN_BYTES        16

/* The daemon writes these files, and copies of some with the ending ".backup". */
static const char *const node_files[] = {
    AUTO_CONF,
    "postgresql.conf",
    "postgresql.base.conf",
    "pg_hba.conf",
    "pg_hba.base.conf",
    "pg_ident.conf",
    "pg_ident.base.conf",
    COMMAND_LINE,
    "standby.signal",
    "promote",
    "patroni.dynamic.json",
    (PRODUCT_NAME ".record"),
    (PRODUCT_NAME ".record.members"),
    (PRODUCT_NAME ".record.removed"),
    (PRODUCT_NAME ".reserve"),
    (PRODUCT_NAME ".store"),
    (PRODUCT_NAME ".history"),
    (PRODUCT_NAME ".observed"),
};

static enum status each_node_file(
    enum status (*visit)(const char *name, struct err *err), struct err *err)
{
    for (size_t i = 0; i < ARRAY_SIZE(node_files); i++) {
        if (visit(node_files[i], err) != STATUS_OK ||
            visit(DIRS_PATH("%s.backup", node_files[i]), err) != STATUS_OK) {
            return err->status;
        }
    }
    return STATUS_OK;
}

/* As in PostgreSQL, the group may read a file if it may read the data directory. */
static enum status write_text(const char *name, const struct text *text, struct err *err)
{
    struct stat dir;

    if (text_overflowed(text)) {
        return ERR(err, FULL, "\"%s\" would become too large", name);
    }
    if (stat(".", &dir) != 0) {
        return ERR(err, IO, "could not read the data directory: %s", strerror(errno));
    }
    return file_replace(name, text->data, text->length, dir.st_mode & 0640, err);
}

/* --- Replication slots --- */

struct slots {
    const struct server *server;
    uint64_t count;
    bool has_logical;
};

/* PostgreSQL ignores plain files there, and removes a slot that was half made or half dropped. */
static bool is_slot(const char *path)
{
    struct stat info;

    return !text_ends_with(path, ".tmp") && (stat(path, &info) != 0 || S_ISDIR(info.st_mode));
}

static enum status read_slot(const char *dir, struct slot_summary *slot, struct err *err)
{
    const char *path = DIRS_PATH("%s/state", dir);
    char bytes[SLOT_STATE_SIZE + 1];
    size_t size = 0;
    struct err why;

    if (file_read(path, bytes, sizeof bytes, &size, &why) == STATUS_OK) {
        if (slot_state_summarize((const uint8_t *)bytes, size, slot)) {
            return STATUS_OK;
        }
        (void)ERR(&why, CORRUPT, "\"%s\" is damaged", path);
    }
    return ERR(
        err, IO,
        "%s. PostgreSQL cannot start without this replication slot file. Repair it, or drop the "
        "slot if it is not needed, and run this command again",
        why.text);
}

static enum status count_slot(const char *path, const char *name, void *context, struct err *err)
{
    struct slots *slots = context;
    struct slot_summary slot = {0};

    (void)name;
    if (!is_slot(path)) {
        return STATUS_OK;
    }
    if (read_slot(path, &slot, err) != STATUS_OK) {
        return err->status;
    }
    slots->count++;
    slots->has_logical = slots->has_logical || slot.is_logical;
    return STATUS_OK;
}

static enum status each_slot(dirs_visitor *visit, struct slots *slots, struct err *err)
{
    return dirs_each(DIRS_PATH("%s/pg_replslot", slots->server->dir), visit, slots, err);
}

enum status server_check_slots(const struct server *server, struct err *err)
{
    return each_slot(count_slot, &(struct slots){.server = server}, err);
}

/* The slots of the replicas would keep WAL until the disk is full. */
static enum status drop_if_new_and_physical(
    const char *path, const char *name, void *context, struct err *err)
{
    const struct slots *slots = context;
    const char *half_dropped = DIRS_PATH("%s.tmp", path);
    struct slot_summary slot = {0};

    if (!is_slot(path) || tree_child(tree_get(slots->server->facts, "slots"), name) != NULL) {
        return STATUS_OK;
    }
    if (read_slot(path, &slot, err) != STATUS_OK) {
        return err->status;
    }
    if (slot.is_logical) {
        return STATUS_OK;
    }
    (void)printf("Dropping physical slot %s, because it was created for the cluster.\n", name);
    /* Without the new name, a crash could leave a slot that lacks its file. */
    if (file_remove_tree(half_dropped, err) != STATUS_OK ||
        file_rename(path, half_dropped, err) != STATUS_OK) {
        return err->status;
    }
    return file_remove_tree(half_dropped, err);
}

/* --- Parameters that the data have outgrown --- */

/* `pg_ctl restart` takes the former command line, whose values win over each file. */
static enum status set_in_command_line(
    struct ctl *ctl, const char *name, const char *value, struct err *err)
{
    const char *assignment = DIRS_PATH("%s=", name);
    struct text out = ctl->text;
    const char *rest;

    if (server_read_text(ctl, COMMAND_LINE, &rest, err) != STATUS_OK) {
        return err->status;
    }
    for (const char *at = strstr(rest, assignment); at != NULL; at = strstr(rest, assignment)) {
        text_add_bytes(&out, rest, (size_t)(at - rest));
        text_addf(&out, "%s%s", assignment, value);
        rest = at + strcspn(at, "\""); /* Each argument ends with a double quote. */
    }
    text_add(&out, rest);
    return write_text(COMMAND_LINE, &out, err);
}

static enum status set_parameter(
    struct ctl *ctl, const char *name, const char *value, struct err *err)
{
    struct text out = ctl->text;
    const char *before;

    (void)printf(
        "The data require %s = %s, which stays in effect until you run ALTER SYSTEM RESET %s.\n",
        name, value, name);
    if (server_read_text(ctl, AUTO_CONF, &before, err) != STATUS_OK) {
        return err->status;
    }
    text_addf(&out, "%s\n", before);
    settings_add(&out, name, value);
    if (write_text(AUTO_CONF, &out, err) != STATUS_OK) {
        return err->status;
    }
    return set_in_command_line(ctl, name, value, err);
}

static enum status raise_limit(
    const struct server *server, const char *name, const char *fact, uint64_t needed,
    struct err *err)
{
    if (needed <= strtoull(server_former(server, fact), NULL, 10)) {
        return STATUS_OK;
    }
    return set_parameter(server->ctl, name, DIRS_PATH("%llu", (unsigned long long)needed), err);
}

static enum status count_origins(uint64_t *count, struct err *err)
{
    struct stat info = {0};

    if (stat(ORIGINS_FILE, &info) != 0 && errno != ENOENT) {
        return ERR(err, IO, "could not read \"" ORIGINS_FILE "\": %s", strerror(errno));
    }
    if (info.st_size > ORIGINS_FRAME_BYTES) {
        *count = (uint64_t)(info.st_size - ORIGINS_FRAME_BYTES) / ORIGIN_BYTES;
    }
    return STATUS_OK;
}

/* PostgreSQL does not start with slots, origins or prepared transactions that its parameters do not
 * allow. max_replication_slots limits the origins too. */
static enum status fit_parameters(const struct server *server, struct err *err)
{
    struct slots slots = {.server = server};
    struct controldata control;
    uint64_t origins = 0;

    if (each_slot(count_slot, &slots, err) != STATUS_OK ||
        count_origins(&origins, err) != STATUS_OK ||
        server_read_control(server_former(server, "programs"), server->dir, &control, err) !=
            STATUS_OK) {
        return err->status;
    }
    if (slots.has_logical && !text_equal(server_former(server, "wal_level"), "logical") &&
        set_parameter(server->ctl, "wal_level", "logical", err) != STATUS_OK) {
        return err->status;
    }
    if (raise_limit(
            server, "max_replication_slots", "max_slots",
            origins > slots.count ? origins : slots.count, err) != STATUS_OK) {
        return err->status;
    }
    return raise_limit(
        server, "max_prepared_transactions", "max_prepared",
        (uint64_t)control.max_prepared_transactions, err);
}

/* --- The server's own files --- */

static enum status put_aside(const char *name, struct err *err)
{
    return file_rename(name, DIRS_PATH("%s" SERVER_ASIDE, name), err);
}

static enum status put_back(const char *name, struct err *err)
{
    return file_rename(DIRS_PATH("%s" SERVER_ASIDE, name), name, err);
}

enum status server_put_files_aside(const struct server *server, struct err *err)
{
    (void)server;
    return each_node_file(put_aside, err);
}

enum status server_put_files_back(const struct server *server, struct err *err)
{
    if (each_node_file(put_back, err) != STATUS_OK) {
        return err->status;
    }
    return fit_parameters(server, err);
}

/* --- The node's files --- */

enum status server_make_node_files(const struct server *server, struct err *err)
{
    (void)server;
    if (file_replace("postgresql.conf", "", 0, 0600, err) != STATUS_OK) {
        return err->status;
    }
    return file_replace(AUTO_CONF, "", 0, 0600, err);
}

static enum status name_altered_parameters(struct ctl *ctl, struct err *err)
{
    struct conf_reader reader;
    struct conf_line line;
    const char *text;

    if (server_read_text(ctl, AUTO_CONF, &text, err) != STATUS_OK) {
        return err->status;
    }
    reader = conf_line_begin(text);
    while (conf_line_next(&reader, &line)) {
        if (line.name.length > 0 && !text_starts_with(line.name.text, SETTINGS_CLOSED_LINE)) {
            (void)printf(
                "ALTER SYSTEM has set %.*s in the cluster. That ends now.\n", (int)line.name.length,
                line.name.text);
        }
    }
    return STATUS_OK;
}

/* The user may miss a line of a configuration file, so it is kept. That of an earlier undo gets a
 * number. */
static enum status keep_or_remove(const char *name, struct err *err)
{
    const char *kept = DIRS_PATH(SERVER_KEPT_DIR "/%s", name);
    unsigned number = 1;

    if (!text_ends_with(name, ".conf") || !file_exists(name)) {
        return file_remove(name, err);
    }
    while (file_exists(DIRS_PATH("%s.~%u~", kept, number))) {
        number++;
    }
    if (file_rename(kept, DIRS_PATH("%s.~%u~", kept, number), err) != STATUS_OK) {
        return err->status;
    }
    return file_rename(name, kept, err);
}

enum status server_remove_node_files(const struct server *server, struct err *err)
{
    if (server_check_slots(server, err) != STATUS_OK ||
        each_slot(drop_if_new_and_physical, &(struct slots){.server = server}, err) != STATUS_OK ||
        name_altered_parameters(server->ctl, err) != STATUS_OK ||
        file_make_dirs(SERVER_KEPT_DIR, 0700, err) != STATUS_OK) {
        return err->status;
    }
    return each_node_file(keep_or_remove, err);
}

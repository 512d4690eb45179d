/*
 * Raft's store: opened, or begun anew where it is damaged, and what it reports.
 */
#include "raft/store_uv.h"

#include <stdlib.h>

#include "base/file_sys.h"
#include "base/log.h"
#include "daemon/daemon_impl_uv.h"
#include "pgctl/datadir/files_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "raft/mark_sys.h"

static void on_persisted(void *owner, uint64_t number)
{
    struct daemon *daemon = owner;

    engine_persisted(daemon->engine, daemon_time(), number);
}

static void on_store_full(void *owner, const struct err *err)
{
    const struct daemon *daemon = owner;

    log_warning(
        "raft store: %s; the volume of \"%s\" is full: free some disk space. Until then, a primary "
        "keeps serving, but this node cannot take part in cluster decisions",
        err->text, daemon->data_dir);
}

static void on_store_has_room(void *owner, uint64_t full_ms)
{
    const struct daemon *daemon = owner;

    log_info(
        "raft store: the volume of \"%s\" has free space again, after %llu s", daemon->data_dir,
        (unsigned long long)full_ms / 1000);
}

static void on_store_failed(void *owner, const struct err *err)
{
    (void)owner;
    /* The outcome is unknown: no answer may leave this process. The lease and the guard do the
     * rest, and the next start reads what is there. */
    log_critical("raft store: %s", err->text);
    _Exit(1);
}

static void on_store_closed(void *owner)
{
    daemon_closed_part(owner);
}

static const struct store_uv_events store_events = {
    .done = on_persisted,
    .full = on_store_full,
    .has_room = on_store_has_room,
    .failed = on_store_failed,
    .closed = on_store_closed,
};

static enum status load(
    const char *dir, struct store_lmdb **db, struct store_image **image, struct err *err)
{
    enum status status = store_lmdb_open(&(struct store_lmdb_settings){.dir = dir}, db, err);

    if (status == STATUS_OK) {
        status = store_lmdb_load(*db, image, err);
    }
    return status;
}

static enum status start_empty(
    const char *dir, struct store_lmdb **db, struct store_image **image, struct err *err)
{
    enum status status;

    store_image_destroy(*image);
    store_lmdb_close(*db);
    *image = NULL;
    *db = NULL;
    status = store_lmdb_reset(dir, err);
    return status == STATUS_OK ? load(dir, db, image, err) : status;
}

/* Opens the store; one that is damaged is set aside, and this node comes back under a new
 * incarnation. Whether it was rolled back is for the core to say, which is given the mark. */
static enum status open_db(
    const char *dir, struct store_lmdb **db, struct store_image **image, struct err *err)
{
    enum status status = load(dir, db, image, err);

    if (status == STATUS_CORRUPT) {
        log_error("raft store: %s; it is set aside, and this node joins again", err->text);
        status = start_empty(dir, db, image, err);
    }
    if (status == STATUS_OK) {
        const enum status read = mark_read(dir, &(*image)->loaded.mark, err);

        if (read != STATUS_OK && read != STATUS_NOT_FOUND) {
            log_warning("%s", err->text);
        }
    }
    return status;
}

/* A new store must not begin below a mount point. */
static enum status check_volume(const struct conf *conf, struct err *err)
{
    const enum status status = files_check_listed_volume(FILES_FSTAB, conf->raft.data_dir, err);

    if (status != STATUS_OK) {
        err_add_context(err, "raft.data_dir");
    }
    return status != STATUS_OK || conf->witness
               ? status
               : files_check_store_volume(conf->postgresql.data_dir, conf->raft.data_dir, err);
}

/* PostgreSQL reads its certificate there, so root gives a new directory to PostgreSQL's user. */
static enum status make_dir(const struct conf *conf, struct err *err)
{
    struct files files = {.change_user = false};
    enum status status;

    if (conf->witness || conf->tls.node_file == NULL || file_exists(conf->raft.data_dir)) {
        return file_make_dirs(conf->raft.data_dir, 0700, err);
    }
    text_copy_cut(files.data_dir, sizeof files.data_dir, conf->postgresql.data_dir);
    status = files_find_owner(&files, err);
    text_copy_cut(files.data_dir, sizeof files.data_dir, conf->raft.data_dir);
    status = status == STATUS_OK ? files_make_dir(&files, err) : status;
    return status == STATUS_OK ? file_sync_parent(conf->raft.data_dir, err) : status;
}

enum status store_open(struct daemon *daemon, struct store_image **image, struct err *err)
{
    const char *dir = daemon->conf.conf.raft.data_dir;
    struct store_lmdb *db = NULL;
    enum status status = store_lmdb_exists(dir) ? STATUS_OK : check_volume(&daemon->conf.conf, err);

    if (status != STATUS_OK) {
        return status;
    }
    status = make_dir(&daemon->conf.conf, err);
    if (status != STATUS_OK) {
        err_add_context(err, "raft.data_dir");
    }
    if (status == STATUS_OK) {
        status = open_db(dir, &db, image, err);
    }
    if (status == STATUS_OK) {
        status = store_uv_open(
            &daemon->loop, &(struct store_uv_settings){.db = db, .mark_dir = dir}, &store_events,
            daemon, &daemon->store, err);
    }
    if (status != STATUS_OK) {
        store_lmdb_close(db);
    }
    return status;
}

/*
 * The fake PostgreSQL of one node: what each change of its life does to pg_wal and to the marks.
 */
#include <string.h>

#include "tests/years/archive_daemon.h"
#include "tests/years/check_archive.h"

struct fake_node nodes[NODE_COUNT] = {{.name = "n1"}, {.name = "n2"}, {.name = "n3"}};
struct site site;

static struct fake_cluster *const cluster = &world.cluster;
static uint64_t last_id;

static struct wal_name last_segment(const struct fake_node *node)
{
    return (struct wal_name){
        .begin = {node->at.timeline, segment_lsn(node->at.lsn)}
    };
}

static struct wal_name history_of(uint32_t timeline)
{
    return (struct wal_name){.begin.timeline = timeline};
}

static struct wal_file *write_last_segment(struct fake_node *node)
{
    return wal_put(
        node, &(struct wal_file){
                  .name = last_segment(node), .end_lsn = node->at.lsn, .commit = node->commit});
}

static void hand_to_archiver(struct fake_node *node, struct wal_file *file)
{
    if (cluster->archives) {
        wal_mark(node, file, MARK_READY);
        archiver_wake(node);
        check_owe(file->name);
    }
}

/* --- Streaming --- */

static void fetch_histories(struct fake_node *node, uint32_t timeline)
{
    for (; timeline > 1; timeline = cluster->timelines[timeline].parent) {
        if (wal_find(node, history_of(timeline)) == NULL) {
            wal_mark(
                node, wal_put(node, &(struct wal_file){.name = history_of(timeline)}), MARK_DONE);
        }
    }
}

/* The WAL receiver closes the last segment of the old timeline like a whole one. */
static void change_timeline(struct fake_node *node, uint32_t timeline)
{
    struct wal_file *last = wal_find(node, last_segment(node));

    if (last != NULL) {
        wal_mark(node, last, MARK_DONE);
    }
    fetch_histories(node, timeline);
}

/* A standby takes each whole segment for archived. False if the source has removed one. */
static bool stream(struct fake_node *node, struct fake_node *source)
{
    if (node->at.timeline != source->at.timeline) {
        change_timeline(node, source->at.timeline);
    }
    for (uint64_t lsn = segment_lsn(node->at.lsn); lsn < source->at.lsn; lsn += SEGMENT_BYTES) {
        const uint32_t timeline = cluster_timeline_at(source->at.timeline, lsn + SEGMENT_BYTES - 1);
        const struct wal_file *file = wal_find(
            source, (struct wal_name){
                        .begin = {timeline, lsn}
        });
        struct wal_file *own;

        if (file == NULL) {
            return false;
        }
        if (wal_find(node, file->name) == NULL && disk_free_segments(node) == 0) {
            node->lacks_room = true;
            return true;
        }
        own = wal_put(node, file);
        if (file->end_lsn == lsn + SEGMENT_BYTES) {
            wal_mark(node, own, MARK_DONE);
        }
        node->at = (struct pg_position){timeline, file->end_lsn};
        node->commit = file->commit;
    }
    return true;
}

static bool streams(const struct fake_node *node)
{
    return node->role == ROLE_STANDBY && node->follows && !is_cut(node);
}

/* Each node has a slot for each other member, and the daemons move them all alike. */
static void advance_slots(const struct fake_node *source)
{
    EACH_NODE (node) {
        for (uint32_t i = 0; i < NODE_COUNT && (node == source || streams(node)); i++) {
            if (&nodes[i] == node) {
                node->slot_lsns[i] = NEVER;
            } else if (&nodes[i] == source || streams(&nodes[i])) {
                node->slot_lsns[i] = nodes[i].at.lsn;
            }
        }
    }
}

static void send_wal(struct fake_node *source)
{
    EACH_NODE (node) {
        if (streams(node) && !stream(node, source)) {
            node->follows = false;
        }
    }
    advance_slots(source);
}

bool postgres_has(const struct fake_node *node, struct pg_position position)
{
    return node->at.lsn >= position.lsn &&
           cluster_timeline_at(node->at.timeline, position.lsn - 1) == position.timeline;
}

bool postgres_follow(struct fake_node *node)
{
    node->follows = stream(node, site.primary);
    node->was_primary = false;
    advance_slots(site.primary);
    return node->follows;
}

/* --- Writing --- */

void postgres_note_write(struct fake_node *node)
{
    node->at = cluster->server.at;
    node->commit = cluster->server.commit;
    (void)write_last_segment(node);
    send_wal(node);
}

void postgres_switch_segment(struct fake_node *node)
{
    struct wal_file *last = write_last_segment(node);

    if (disk_free_segments(node) == 0) {
        node->lacks_room = true;
        return;
    }
    check_note_fall();
    last->end_lsn = last->name.begin.lsn + SEGMENT_BYTES;
    cluster->server.at.lsn = last->end_lsn + RECORD_BYTES;
    hand_to_archiver(node, last);
    postgres_note_write(node);
    (void)archiver_run(node);
    pulse_quicken();
}

void postgres_note_backup(struct fake_node *node, uint64_t start_lsn)
{
    if (cluster->archives) {
        node->wal.backup = (struct pg_position){node->at.timeline, segment_lsn(start_lsn)};
        text_print(
            node->wal.backup_name, sizeof node->wal.backup_name, "%s.00000028.backup.done",
            wal_print((struct wal_name){.begin = node->wal.backup}));
    }
}

/* --- Starts and stops --- */

bool postgres_can_start(const struct fake_node *node)
{
    return disk_free_segments(node) > 0;
}

void postgres_start(struct fake_node *node, enum role role)
{
    ASSERT(node->role == ROLE_DOWN);
    archive_daemon_prepare_start(node);
    node->role = role;
    node->changed_ms = now_ms();
    node->start_id = ++last_id;
    node->checkpointed_ms = now_ms();
    node->full_ms = 0;
    archiver_wake(node);
    if (role == ROLE_PRIMARY) {
        site.primary = node;
    }
}

void postgres_end_stop(struct fake_node *node)
{
    push_kill(&node->archiver.push);
    node->archiver.attempts = 0;
    node->archiver.is_paused = false; /* Each start writes the settings anew. */
    node->checkpoint_end_ms = 0;
    node->forced_ms = 0;
    node->is_checkpoint_owed = false;
    node->role = ROLE_DOWN;
    node->follows = false;
    node->lacks_room = false;
    if (site.primary == node) {
        site.primary = NULL;
        site.lost_ms = now_ms();
    }
}

/* The shutdown checkpoint lies in a new segment, so that the archiver can send all before it. */
void postgres_begin_stop(struct fake_node *node)
{
    ASSERT(node == site.primary);
    site.primary = NULL;
    site.lost_ms = now_ms();
    node->role = ROLE_STOPPING;
    node->archiver.attempts = 0;
    if (cluster->archives) {
        postgres_switch_segment(node);
    }
    cluster->server.at.lsn += RECORD_BYTES;
    postgres_note_write(node);
    checkpoint_at_once(node);
}

void postgres_crash(struct fake_node *node)
{
    postgres_end_stop(node);
    node->archiver = (struct archiver){.archived_count = 0};
}

/* --- Promotion --- */

/* Unless it has a mark, the last segment of the old timeline goes to the archive as ".partial". */
static void close_old_timeline(struct fake_node *node)
{
    struct wal_file *last = wal_find(node, last_segment(node));
    struct wal_file partial;

    if (!cluster->archives || last == NULL || last->mark != MARK_NONE) {
        return;
    }
    partial = *last;
    partial.name.is_partial = true;
    wal_remove(node, last);
    wal_mark(node, wal_put(node, &partial), MARK_READY);
}

void postgres_promote(struct fake_node *node)
{
    ASSERT(node->role == ROLE_STANDBY && node->commit == cluster->server.commit);
    close_old_timeline(node);
    cluster_promote(node->at);
    node->role = ROLE_PRIMARY;
    node->changed_ms = now_ms();
    node->was_primary = true;
    node->follows = false;
    site.primary = node;
    postgres_note_write(node);
    hand_to_archiver(
        node, wal_put(node, &(struct wal_file){.name = history_of(node->at.timeline)}));
    checkpoint_begin(node);
}

/* --- New files --- */

static void begin_directory(struct fake_node *node)
{
    postgres_crash(node);
    node->data_dir_id = ++last_id;
    node->was_primary = false;
    node->wal.count = node->wal.segment_count = node->wal.ready_count = 0;
    node->wal.backup = (struct pg_position){0};
    node->at = cluster->server.at;
    node->commit = cluster->server.commit;
    node->redo_lsn = node->at.lsn;
    node->redo_timeline = node->at.timeline;
    node->has_heard = false;
    node->heard_gap = (struct pg_position){0};
    node->cloned_lsn = segment_lsn(node->at.lsn);
    for (uint32_t i = 0; i < NODE_COUNT; i++) {
        node->slot_lsns[i] = NEVER;
    }
}

/* pg_rewind makes pg_wal a copy of the source's, with all its marks. */
void postgres_rewind(struct fake_node *node)
{
    begin_directory(node);
    ASSERT(site.primary != NULL);
    node->wal = site.primary->wal;
    node->cloned_lsn = site.primary->cloned_lsn;
}

/* pg_basebackup ends as each backup does, and gives its last segment no mark. */
void postgres_clone(struct fake_node *node)
{
    struct fake_node *source = site.primary;
    struct wal_file last = *write_last_segment(source);

    begin_directory(node);
    postgres_note_backup(source, source->at.lsn);
    postgres_switch_segment(source);
    last.end_lsn = wal_find(source, last.name)->end_lsn;
    (void)wal_put(node, &last);
    fetch_histories(node, node->at.timeline);
}

void postgres_replace_all(struct fake_node *primary)
{
    const uint32_t timeline = cluster->server.at.timeline;

    EACH_NODE (node) {
        begin_directory(node);
        fetch_histories(node, timeline);
        (void)write_last_segment(node);
    }
    site.promised = cluster->server.at;
    primary->was_primary = true;
    primary->has_heard = true;
    postgres_start(primary, ROLE_PRIMARY);
    if (timeline > 1) {
        hand_to_archiver(primary, wal_find(primary, history_of(timeline)));
    }
}

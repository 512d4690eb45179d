/*
 * What each release has stored opens whole.
 *
 * tests/releases/REVISION/stored.tar.gz has the files of three nodes after a power cut, and
 * stored.json has what these nodes said over HTTP just before. The tests read the files with the
 * code of today, and compare. alone.tar.gz and alone.json are the same after a shutdown in which
 * the primary took the votes, owed.* after a stop that left WAL for the next start to archive, and
 * upgraded.* after a major upgrade. slots.* has logical slots and their copies, and sort_order.json
 * has the record of a sort order.
 */
#include <jansson.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/history_json.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "base/when.h"
#include "cli/kit/swap_sys.h"
#include "ha/events/event_msgpack.h"
#include "ha/events/story.h"
#include "ha/state/command_msgpack.h"
#include "pgctl/datadir/files_archive_sys.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_lost_sys.h"
#include "pgctl/datadir/files_members_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "pgctl/slot_care.h"
#include "pgctl/sql/sort_order.h"
#include "raft/config.h"
#include "raft/mark_sys.h"
#include "raft/store_lmdb.h"
#include "tests/lib/test.h"

#define FOLDER "tests/releases"

/* The first level that takes votes, and that stores events and an earlier history. */
#define LEVEL_ALONE 6

/* The first release with the files `unarchived-command` and `former-clusters`. */
#define RELEASE_0_7_0 "646dc439"

/* The first release with the records of members, of ordinary slots and of the sort order. */
#define RELEASE_0_8_0 "8b9e8117"

/* One node of a release. */
struct stored {
    const json_t *said;  /* All of stored.json, or of alone.json. */
    const json_t *state; /* GET /state of this node. */
    const char *name;
    char store_dir[TEST_PATH_SIZE];
    struct files files;
};

/* --- What the release said. A field that is missing fails the test. --- */

/* `path` is "key" or "key.key". */
static json_t *get(const json_t *map, const char *path)
{
    const size_t length = strcspn(path, ".");
    char key[64]; /* The Jansson of Ubuntu 22.04 has no json_object_getn(). */

    assert_true(length < sizeof(key));
    memcpy(key, path, length);
    key[length] = '\0';
    json_t *found = json_object_get(map, key);
    if (path[length] == '.') {
        found = json_object_get(found, &path[length + 1]);
    }
    if (found == NULL) {
        fail_msg("the recording has no \"%s\"", path);
    }
    return found;
}

static const char *get_text(const json_t *map, const char *path)
{
    return json_string_value(get(map, path));
}

static uint64_t get_number(const json_t *map, const char *path)
{
    return (uint64_t)json_integer_value(get(map, path));
}

static uint64_t get_id(const json_t *map, const char *path)
{
    return strtoull(get_text(map, path), NULL, 16);
}

static uint64_t get_lsn(const json_t *map, const char *path)
{
    uint64_t lsn = 0;

    assert_true(pg_lsn_parse(get_text(map, path), &lsn));
    return lsn;
}

static uint64_t get_wall_ms(const json_t *map, const char *path)
{
    struct when when;
    uint64_t wall_ms = 0;

    assert_true(when_parse(get_text(map, path), &when) && when_to_wall_ms(&when, &wall_ms));
    return wall_ms;
}

/* The first release wrote only the store, its mark and the record. */
static bool is_first_release(const struct stored *stored)
{
    return get_number(stored->said, "level") == 0;
}

/* --- Each node of each release. --- */

static json_t *load_said(const char *revision, const char *recording)
{
    char path[TEST_PATH_SIZE];
    json_t *said;

    (void)snprintf(path, sizeof path, FOLDER "/%s/%s.json", revision, recording);
    said = json_load_file(path, 0, NULL);
    if (said == NULL) {
        fail_msg("\"%s\" cannot be read", path);
    }
    return said;
}

static void unpack(const char *revision, const char *recording, char dir[TEST_PATH_SIZE])
{
    char archive[TEST_PATH_SIZE];
    char words[][16] = {"tar", "--no-same-owner", "-xzf", "-C"};
    char *const command[] = {words[0], words[1], words[2], archive, words[3], dir, NULL};
    pid_t pid = 0;
    int status = 0;

    (void)snprintf(archive, sizeof archive, FOLDER "/%s/%s.tar.gz", revision, recording);
    test_dir_make(dir);
    assert_int_equal(posix_spawnp(&pid, command[0], NULL, NULL, command, environ), 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static void find_files(struct stored *stored, const char *dir)
{
    char node_dir[TEST_PATH_SIZE];
    struct files *files = &stored->files;

    test_path(node_dir, dir, stored->name);
    test_path(stored->store_dir, node_dir, "raft");
    test_path(files->data_dir, node_dir, "postgres/data");
    test_path(files->config_dir, node_dir, "postgres/data");
    test_path(files->volume_path, stored->store_dir, "volume");
    test_path(files->high_water_path, stored->store_dir, "high-water");
    test_path(files->unarchived_path, stored->store_dir, "unarchived");
    test_path(files->spare_lost_dir, stored->store_dir, "lost");
}

static void check_release(
    const char *revision, const char *recording, void (*check)(const struct stored *))
{
    char dir[TEST_PATH_SIZE];
    json_t *said = load_said(revision, recording);
    json_t *state;
    const char *name;

    assert_int_not_equal(json_object_size(get(said, "states")), 0);
    unpack(revision, recording, dir);
    json_object_foreach(get(said, "states"), name, state)
    {
        struct stored stored = {.said = said, .state = state, .name = name};

        print_message("%s of %s (%s)\n", name, revision, recording);
        find_files(&stored, dir);
        check(&stored);
    }
    test_dir_remove(dir);
    json_decref(said);
}

/* Checks this recording of each release that has at least this cluster level. */
static void check_since(uint64_t level, const char *recording, void (*check)(const struct stored *))
{
    char list[1024];
    char *rest = list;
    const char *revision;
    uint32_t count = 0;
    struct err err;

    test_ok(file_read(FOLDER "/list.txt", list, sizeof list, NULL, &err), &err);
    while ((revision = strtok_r(rest, "\n", &rest)) != NULL) {
        json_t *said = load_said(revision, "stored");

        if (get_number(said, "level") >= level) {
            check_release(revision, recording, check);
            count++;
        }
        json_decref(said);
    }
    assert_int_not_equal(count, 0);
}

/* The same for this release and each later one. */
static void check_from(
    const char *first, const char *recording, void (*check)(const struct stored *))
{
    char list[1024];
    char *rest;
    const char *revision;
    struct err err;

    test_ok(file_read(FOLDER "/list.txt", list, sizeof list, NULL, &err), &err);
    rest = strstr(list, first);
    assert_non_null(rest);
    while ((revision = strtok_r(rest, "\n", &rest)) != NULL) {
        check_release(revision, recording, check);
    }
}

static void check_all(void (*check)(const struct stored *))
{
    check_since(0, "stored", check);
}

/* --- The store. --- */

/* Brings the snapshot to the end of the log. */
static void replay(
    const struct raft_loaded *loaded, struct cluster *cluster, struct raft_config *membership)
{
    static char config[CLUSTER_CONFIG_SIZE];
    struct command command;
    struct err err;

    assert_true(loaded->snapshot.index > 0 && loaded->entry_count > 0);
    *membership = loaded->snapshot.config;
    test_ok(
        cluster_decode(loaded->snapshot.data, loaded->snapshot.size_bytes, cluster, &err), &err);
    for (uint32_t i = 0; i < loaded->entry_count; i++) {
        const struct raft_entry *entry = &loaded->entries[i];

        if (entry->index <= loaded->snapshot.index) {
            continue;
        }
        if (entry->kind == RAFT_ENTRY_CONFIG) {
            test_ok(raft_config_decode(entry->data, entry->size_bytes, membership, &err), &err);
        } else if (entry->kind == RAFT_ENTRY_DATA) {
            test_ok(command_decode(entry->data, entry->size_bytes, &command, config, &err), &err);
            assert_int_not_equal(command.kind, COMMAND_NONE);
            (void)cluster_apply(cluster, &command, entry->term, entry->index);
        }
    }
    assert_null(cluster_flaw(cluster));
    assert_int_equal(cluster->unknown_count, 0);
}

/*
 * In a shutdown, the first replica leaves while the others are still a majority, and keeps its
 * vote. So its store has only voters. The votes are taken before the second one may leave.
 */
static bool has_vote(const struct stored *stored, const char *name)
{
    const json_t *order = json_object_get(stored->said, "order");

    return order == NULL || text_equal(stored->name, json_string_value(json_array_get(order, 0))) ||
           text_equal(name, get_text(stored->state, "epoch.grantee"));
}

static void assert_members(
    const struct stored *stored, const struct cluster *cluster,
    const struct raft_config *membership)
{
    json_t *members = get(stored->said, "cluster.members");
    const json_t *said;
    size_t i;

    assert_int_equal(membership->count, json_array_size(members));
    json_array_foreach(members, i, said)
    {
        const struct cluster_member *member = cluster_find_name(cluster, get_text(said, "name"));
        const json_t *state = get(get(stored->said, "states"), get_text(said, "name"));
        const uint32_t place = raft_config_position(membership, get_id(state, "node"));

        assert_non_null(member);
        assert_int_equal(member->id, get_id(state, "node"));
        assert_int_equal(member->data_dir_id, get_id(state, "postgresql.data_dir"));
        assert_int_equal(member->level, get_number(stored->said, "level"));
        assert_string_equal(member->api_url, get_text(said, "api_url"));
        assert_string_equal(member->pg_host, get_text(said, "host"));
        assert_int_equal(member->pg_port, get_number(said, "port"));
        assert_true(place < membership->count);
        assert_int_equal(
            membership->members[place].kind,
            has_vote(stored, member->name) ? RAFT_MEMBER_VOTER : RAFT_MEMBER_LEARNER);
        assert_int_equal(raft_id(membership->members[place].address), member->id);
    }
}

static void assert_grants(const json_t *state, const struct cluster *cluster)
{
    const json_t *said;
    size_t i;

    assert_int_equal(cluster->last.epoch, get_number(state, "epoch.number"));
    assert_non_null(cluster_last_served(cluster));
    assert_string_equal(cluster_last_served(cluster)->name, get_text(state, "epoch.grantee"));
    assert_int_equal(cluster->history_count, json_array_size(get(state, "grants")));
    json_array_foreach(get(state, "grants"), i, said)
    {
        const struct cluster_grant *grant = &cluster->history[i];

        assert_int_equal(grant->epoch, get_number(said, "epoch"));
        assert_int_equal(grant->node, get_id(said, "node"));
        assert_int_equal(grant->data_dir_id, get_id(said, "data_dir"));
        assert_int_equal(grant->parent, get_number(said, "parent"));
        assert_int_equal(grant->start.timeline, get_number(said, "start.timeline"));
        assert_int_equal(grant->start.lsn, get_lsn(said, "start.lsn"));
        assert_int_equal(grant->served_at.timeline, get_number(said, "served_at.timeline"));
        assert_int_equal(grant->served_at.lsn, get_lsn(said, "served_at.lsn"));
        assert_int_equal(grant->fenced, json_is_true(get(said, "fenced")));
        assert_int_equal(grant->served, json_is_true(get(said, "served")));
        assert_int_equal(grant->wall_ms, get_wall_ms(said, "at"));
        assert_string_equal(grant->name, get_text(said, "name"));
        assert_string_equal(grant->reason, get_text(said, "reason"));
    }
}

static void assert_config(const struct stored *stored, const struct cluster *cluster)
{
    const json_t *state = stored->state;
    const json_t *said = get(stored->said, "config");
    const char *identifier = get_text(stored->said, "patroni.database_system_identifier");
    json_t *config = json_loads(cluster->config, 0, NULL);

    assert_true(json_equal(config, said));
    json_decref(config);
    assert_int_equal(cluster->config_version, get_number(state, "config_version"));
    assert_int_equal(cluster->ttl_ms, get_number(state, "lease.ttl_ms"));
    assert_int_equal(cluster->pause_index != 0, json_is_true(json_object_get(said, "pause")));
    assert_int_equal(cluster->system_identifier, strtoull(identifier, NULL, 10));
}

static void assert_decisions(const struct stored *stored, const struct cluster *cluster)
{
    const json_t *states = get(stored->said, "states");
    const json_t *state = stored->state;
    const json_t *said = get(stored->said, "config");
    const struct cluster_sync *sync = cluster_newest_sync(cluster);

    assert_int_equal(cluster->epoch, get_number(state, "epoch.number"));
    assert_int_equal(cluster->phase, CLUSTER_SERVING);
    assert_int_equal(cluster->request.kind, CLUSTER_REQUEST_SWITCHOVER);
    assert_int_equal(cluster->request.id, get_id(state, "request.id"));
    assert_int_equal(
        cluster->request.to, get_id(get(states, get_text(state, "request.to")), "node"));
    assert_int_equal(cluster->request.scheduled_wall_ms, get_wall_ms(state, "request.at"));

    assert_int_equal(sync != NULL, json_object_get(said, "synchronous_mode") != NULL);
    if (sync != NULL) {
        assert_int_equal(sync->owner, cluster->last.node);
        assert_int_equal(sync->wanted, 1);
        assert_int_equal(sync->count, 2);
    }
}

/* Checks what holds for every store. Returns the index of its last entry. */
static uint64_t open_store(const struct stored *stored, struct cluster *cluster)
{
    const struct store_lmdb_settings settings = {.dir = stored->store_dir};
    const struct raft_loaded *loaded;
    struct store_lmdb *store = NULL;
    struct store_image *image = NULL;
    struct raft_config membership;
    struct raft_memory mark;
    struct err err;

    test_ok(store_lmdb_open(&settings, &store, &err), &err);
    test_ok(store_lmdb_load(store, &image, &err), &err);
    loaded = &image->loaded;
    assert_int_equal(loaded->hard.term, get_number(stored->state, "raft.term"));
    replay(loaded, cluster, &membership);
    assert_members(stored, cluster, &membership);
    assert_grants(stored->state, cluster);
    assert_config(stored, cluster);
    if (!is_first_release(stored)) {
        assert_int_equal(loaded->hard.cluster_id, get_id(stored->state, "raft.cluster_id"));
    }

    test_ok(mark_read(stored->store_dir, &mark, &err), &err);
    assert_int_equal(mark.incarnation, loaded->hard.incarnation);
    assert_int_equal(mark.term, loaded->hard.term);
    assert_int_equal(mark.index, loaded->entries[loaded->entry_count - 1].index);
    store_image_destroy(image);
    store_lmdb_close(store);
    return mark.index;
}

static void check_store(const struct stored *stored)
{
    static struct cluster cluster;

    assert_int_equal(open_store(stored, &cluster), get_number(stored->state, "raft.last_index"));
    assert_decisions(stored, &cluster);
}

TEST(a_store_has_all_that_the_release_had_decided)
{
    check_all(check_store);
}

/* A node has told its state just before its stop, and the stop adds entries. */
static void check_store_after_shutdown(const struct stored *stored)
{
    static struct cluster cluster;
    struct files_look look;

    assert_true(open_store(stored, &cluster) >= get_number(stored->state, "raft.last_index"));
    assert_non_null(cluster_newest_sync(&cluster));
    assert_int_equal(cluster_newest_sync(&cluster)->owner, cluster.last.node);
    files_look_at(&stored->files, &look);
    assert_true(look.has_record);
    assert_int_equal(look.record.data_dir_id, get_id(stored->state, "postgresql.data_dir"));
    assert_int_equal(look.record.marker_epoch, cluster.last.epoch);
    assert_true(look.high_water.lsn >= get_lsn(stored->state, "postgresql.wal_end"));
}

TEST(a_store_whose_votes_are_taken_opens_whole)
{
    check_since(LEVEL_ALONE, "alone", check_store_after_shutdown);
}

/* --- The files beside the store. --- */

static void assert_change(const struct event_store *store, const json_t *said)
{
    const struct event_change *change = event_find_change(store, get_number(said, "epoch"));
    const json_t *candidate;
    size_t i;

    assert_non_null(change);
    assert_string_equal(change->from, get_text(said, "from"));
    assert_string_equal(change->to, get_text(said, "to"));
    assert_string_equal(change->reason, get_text(said, "reason"));
    assert_string_equal(story_cause_word(story_cause(change)), get_text(said, "cause"));
    if (json_object_get(said, "since_ms") != NULL) {
        assert_int_equal(story_since_wall_ms(change), get_number(said, "since_ms"));
        assert_int_equal(story_wall_ms(change), get_number(said, "time_ms"));
    } else { /* Before 0.8.0 the time of a change was the start of its outage. */
        assert_int_equal(story_since_wall_ms(change), get_number(said, "time_ms"));
    }
    assert_int_equal(story_duration_ms(change), get_number(said, "duration_ms"));
    assert_int_equal(event_loss_of(store, change).bytes, get_number(said, "loss.bytes"));
    assert_int_equal(change->choice.count, json_array_size(get(said, "candidates")));
    json_array_foreach(get(said, "candidates"), i, candidate)
    {
        assert_string_equal(change->choice.candidates[i].name, get_text(candidate, "name"));
        assert_int_equal(change->choice.candidates[i].lsn, get_lsn(candidate, "lsn"));
    }
}

static bool has_note(const struct event_store *store, const json_t *said)
{
    for (uint32_t i = 0; i < store->note_count; i++) {
        const struct event_note *note = &store->notes[i];

        if (note->head.wall_ms == get_number(said, "time_ms") &&
            text_equal(note->kind, get_text(said, "kind")) &&
            text_equal(note->name, get_text(said, "node")) &&
            strstr(get_text(said, "text"), note->text) != NULL) {
            return true;
        }
    }
    return false;
}

static void check_events(const struct stored *stored)
{
    static struct event_store store;
    const json_t *answer = get(get(stored->said, "events"), stored->name);
    const json_t *said;
    char path[TEST_PATH_SIZE];
    char *bytes = NULL;
    size_t size = 0;
    size_t i;
    struct err err;

    memset(&store, 0, sizeof store);
    test_path(path, stored->store_dir, "events");
    test_ok(file_read_alloc(path, EVENT_BYTES_MAX, &bytes, &size, &err), &err);
    test_ok(event_decode((const uint8_t *)bytes, size, true, &store, &err), &err);
    free(bytes);

    /* The answer takes the first epoch from the log, and not from the file. */
    assert_int_equal(
        store.change_count + store.note_count + store.report_count + 1,
        json_array_size(get(answer, "events")));
    json_array_foreach(get(answer, "events"), i, said)
    {
        if (!text_equal(get_text(said, "kind"), "change")) {
            assert_true(text_equal(get_text(said, "kind"), "loss") || has_note(&store, said));
        } else if (get_number(said, "epoch") > 1) {
            assert_change(&store, said);
        }
    }
    assert_int_equal(store.report_count, 1);
    said = json_array_get(get(answer, "reports"), 0);
    assert_string_equal(store.reports[0].name, get_text(said, "member"));
    assert_string_equal(store.reports[0].directory, get_text(said, "directory"));
    assert_int_equal(store.reports[0].wal.to_lsn, get_lsn(said, "to_lsn"));
    assert_int_equal(event_sum_losses(&store).certain, json_array_size(get(answer, "losses")));
    assert_int_equal(event_sum_losses(&store).transactions, get_number(said, "transactions"));
}

TEST(events_and_losses_are_still_known)
{
    check_since(LEVEL_ALONE, "stored", check_events);
}

static void check_earlier_history(const struct stored *stored)
{
    char *text = history_read_earlier(stored->store_dir);
    json_t *entries;

    assert_non_null(text);
    entries = json_loads(text, 0, NULL);
    assert_int_not_equal(json_array_size(entries), 0);
    assert_true(json_equal(entries, get(stored->said, "history")));
    json_decref(entries);
    free(text);
}

TEST(the_history_from_before_a_major_upgrade_is_still_known)
{
    check_since(LEVEL_ALONE, "upgraded", check_earlier_history);
}

static void check_former_cluster(const struct stored *stored)
{
    const uint32_t number = (uint32_t)(get_id(stored->said, "former_cluster_id") >> 32);
    struct swap_formers formers;
    struct err err;

    test_ok(swap_read_formers(stored->store_dir, &formers, &err), &err);
    assert_true(swap_is_former(&formers, number));
    assert_false(swap_is_former(&formers, number + 1));
}

TEST(the_cluster_from_before_a_major_upgrade_is_still_known)
{
    check_from(RELEASE_0_7_0, "upgraded", check_former_cluster);
}

/* --- The files about a data directory. --- */

static void check_record(const struct stored *stored)
{
    const json_t *grants = get(stored->state, "grants");
    const json_t *grant = json_array_get(grants, json_array_size(grants) - 1);
    const bool is_primary = text_equal(stored->name, get_text(grant, "name"));
    const bool is_paused = json_is_true(json_object_get(get(stored->said, "config"), "pause"));
    struct files_look look;
    const struct pg_record *record = &look.record;

    files_look_at(&stored->files, &look);
    assert_true(look.has_record);
    assert_int_equal(record->data_dir_id, get_id(stored->state, "postgresql.data_dir"));
    assert_int_equal(record->marker_epoch, get_number(stored->state, "postgresql.marker_epoch"));
    assert_false(record->partial || record->forked || record->restored || record->left_behind);
    assert_int_equal(record->free_epoch, is_primary && is_paused ? get_number(grant, "epoch") : 0);
    assert_int_equal(look.signal == FILES_SIGNAL_STANDBY, !is_primary);
    if (!is_primary) {
        assert_int_equal(record->follow_epoch, get_number(grant, "epoch"));
        assert_int_equal(record->follow_timeline, get_number(grant, "served_at.timeline"));
        assert_int_equal(record->follow_lsn, get_lsn(grant, "served_at.lsn"));
    }
    if (!is_first_release(stored)) {
        assert_int_equal(look.high_water.data_dir_id, record->data_dir_id);
        assert_int_equal(look.high_water.marker_epoch, record->marker_epoch);
        assert_int_equal(look.high_water.timeline, get_number(grant, "served_at.timeline"));
        assert_int_equal(look.high_water.lsn, get_lsn(stored->state, "postgresql.wal_end"));
    }
}

TEST(a_data_directory_keeps_its_record_and_its_high_water_mark)
{
    check_all(check_record);
}

static void check_member_list(const struct stored *stored)
{
    static struct members members;
    const char *scope = get_text(get(stored->said, "patroni"), "patroni.scope");
    json_t *states = get(stored->said, "states");
    const json_t *state;
    const char *name;
    struct err err;

    test_ok(files_read_members(stored->files.data_dir, &members, &err), &err);
    assert_true(members_were_with(&members, scope, stored->name));
    assert_int_equal(members.count, json_object_size(states));
    json_object_foreach(states, name, state)
    {
        uint32_t found = 0;

        for (uint32_t i = 0; i < members.count; i++) {
            found += raft_id(members.addresses[i]) == get_id(state, "node") ? 1 : 0;
        }
        assert_int_equal(found, 1);
    }
}

TEST(a_data_directory_still_lists_the_members)
{
    check_from(RELEASE_0_8_0, "stored", check_member_list);
}

static bool slot_file_exists(
    const struct stored *stored, const char *slot, const char *file, char path[TEST_PATH_SIZE])
{
    text_print(path, TEST_PATH_SIZE, "%s/pg_replslot/%s/%s", stored->files.data_dir, slot, file);
    return file_exists(path);
}

/* The slot `young` has no copies yet, so the replicas only hold its name. */
static void check_slots(const struct stored *stored)
{
    const bool is_primary = text_equal(stored->name, get_text(stored->state, "epoch.grantee"));
    const json_t *said;
    const char *slot;
    char path[TEST_PATH_SIZE];
    char word[SLOT_CARE_WORD_SIZE];
    struct err err;

    assert_int_not_equal(json_object_size(get(stored->said, "cares")), 0);
    json_object_foreach(get(stored->said, "cares"), slot, said)
    {
        assert_true(slot_file_exists(stored, slot, SLOT_CARE_FILE, path));
        test_ok(file_read(path, word, sizeof word, NULL, &err), &err);
        assert_string_equal(word, json_string_value(said));
        assert_int_equal(
            slot_care_read(word), text_equal(slot, "young") ? SLOT_CARE_NEW : SLOT_CARE_COPIED);
        assert_int_equal(
            slot_file_exists(stored, slot, FILES_UNREADY_NAME, path),
            !is_primary && text_equal(slot, "young"));
    }
}

TEST(the_notes_beside_logical_slots_are_still_understood)
{
    check_from(RELEASE_0_8_0, "slots", check_slots);
}

TEST(the_record_of_a_sort_order_is_still_understood)
{
    json_t *said = load_said(RELEASE_0_8_0, "sort_order");
    const char *record = get_text(said, "record");
    struct sort_entry entry;
    char again[SORT_RECORD_SIZE];
    struct text text;

    assert_true(sort_record_find(record, (uint32_t)get_number(said, "collation"), &entry));
    assert_int_not_equal(entry.built, 0);
    text_init(&text, again, sizeof again);
    sort_record_add(&entry, &text);
    assert_non_null(strstr(record, again));
    json_decref(said);
}

static void check_wal_notes(const struct stored *stored)
{
    const uint64_t data_dir_id = get_id(stored->state, "postgresql.data_dir");
    struct pg_lost_wal reports[PG_LOST_MAX];
    struct pg_position oldest;
    char note[64];
    const json_t *lost;
    const json_t *said;
    size_t i;
    struct err err;

    if (is_first_release(stored)) {
        return;
    }
    /* The archive of the recorded cluster has never taken a segment. */
    test_ok(files_read_unarchived(&stored->files, data_dir_id, &oldest, note, &err), &err);
    assert_string_equal(note, "");
    assert_int_equal(oldest.timeline, 1);
    test_ok(file_read(stored->files.unarchived_path, note, sizeof note, NULL, &err), &err);
    assert_int_equal(oldest.lsn, strtoull(strrchr(note, ' '), NULL, 16));
    assert_int_not_equal(oldest.lsn, 0);

    lost = get(get(stored->said, "lost"), stored->name);
    assert_int_equal(files_list_lost(&stored->files, reports), json_array_size(lost));
    json_array_foreach(lost, i, said)
    {
        assert_int_equal(reports[i].wall_ms, get_wall_ms(said, "time"));
        assert_int_equal(reports[i].timeline, get_number(said, "timeline"));
        assert_int_equal(reports[i].from_lsn, get_lsn(said, "from_lsn"));
        assert_int_equal(reports[i].to_lsn, get_lsn(said, "to_lsn"));
        assert_int_equal(reports[i].transactions, get_number(said, "transactions"));
        assert_string_equal(reports[i].last_commit, get_text(said, "last_commit"));
    }
}

TEST(unarchived_wal_and_lost_transactions_are_still_known)
{
    check_all(check_wal_notes);
}

/* The daemon takes the command only together with a note for its own data directory. */
static void check_owed_wal(const struct stored *stored)
{
    const uint64_t data_dir_id = get_id(stored->state, "postgresql.data_dir");
    const uint64_t segment_bytes = UINT64_C(16) << 20;
    struct pg_position oldest;
    char gap[64];
    char *command = NULL;
    struct err err;

    test_ok(files_read_unarchived(&stored->files, data_dir_id, &oldest, gap, &err), &err);
    assert_int_equal(oldest.timeline, 1);
    assert_int_equal(
        oldest.lsn / segment_bytes, strtoull(&get_text(stored->said, "segment")[16], NULL, 16));
    test_ok(files_read_owed_command(&stored->files, &command, &err), &err);
    assert_non_null(command);
    assert_string_equal(command, get_text(stored->said, "archive_command"));
    free(command);
}

TEST(wal_that_a_stop_has_left_to_the_next_start_keeps_its_command)
{
    check_from(RELEASE_0_7_0, "owed", check_owed_wal);
}

static void check_history_copy(const struct stored *stored)
{
    char name[32];
    char path[TEST_PATH_SIZE];
    char before[1024];
    char after[1024];
    struct err err;

    if (is_first_release(stored)) {
        return;
    }
    (void)snprintf(
        name, sizeof name, "pg_wal/%08X.history",
        (unsigned)get_number(get(stored->state, "postgresql"), "position.timeline"));
    test_path(path, stored->files.data_dir, name);
    test_ok(file_read(path, before, sizeof before, NULL, &err), &err);
    assert_int_equal(truncate(path, 0), 0);
    test_ok(files_refill_history(&stored->files, &err), &err);
    test_ok(file_read(path, after, sizeof after, NULL, &err), &err);
    assert_string_equal(after, before);
}

TEST(an_emptied_history_file_is_restored_from_the_copy_of_the_release)
{
    check_all(check_history_copy);
}

/* The note about the volume of the store counts only on the machine that it names. */
static void move_note_to_this_machine(const struct files *files)
{
    char path[TEST_PATH_SIZE];
    char host[128] = "";
    char note[1024];
    char moved[sizeof host + sizeof note + 4];
    struct err err;

    test_path(path, files->data_dir, "pgbaton.store");
    test_ok(file_read(path, note, sizeof note, NULL, &err), &err);
    assert_int_equal(gethostname(host, sizeof host - 1), 0);
    (void)snprintf(moved, sizeof moved, "On %s%s", host, &note[strcspn(note, ",")]);
    test_ok(file_replace(path, moved, strlen(moved), 0600, &err), &err);
}

/* The recorded nodes had volumes of their own, which are not mounted here. */
static void check_volume_notes(const struct stored *stored)
{
    struct files files = stored->files;
    char node_dir[TEST_PATH_SIZE];
    char store_dir[TEST_PATH_SIZE];
    struct err err;

    if (is_first_release(stored)) {
        return;
    }
    test_path(node_dir, get_text(stored->said, "folder"), stored->name);
    test_path(store_dir, node_dir, "raft");
    move_note_to_this_machine(&files);
    assert_int_equal(files_check_store_volume(files.data_dir, store_dir, &err), STATUS_INVALID);
    assert_non_null(strstr(err.text, store_dir));

    test_path(files.data_dir, node_dir, "postgres/data");
    assert_int_equal(files_check_volumes(&files, NULL, &err), STATUS_INVALID);
    assert_non_null(strstr(err.text, node_dir));
}

TEST(a_volume_that_the_release_has_noted_is_missed)
{
    check_all(check_volume_notes);
}

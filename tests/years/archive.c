/*
 * The archive, as archive_command and restore_command meet it. The command of auto_backup takes a
 * file twice, and puts it into the fake repository. The user's command refuses a file that exists.
 */
#include <string.h>

#include "tests/years/check_archive.h"

#define ENTRIES_MAX 8192

/* Each file that has ever arrived, by name. Nothing expires here. */
static struct entry {
    struct wal_file file;
    bool is_half;
    bool is_orphan;
} entries[ENTRIES_MAX];
static uint32_t entry_count;

static struct fake_repository *const repository = &world.repository;

static uint32_t find_place(struct wal_name name)
{
    uint32_t low = 0;
    uint32_t high = entry_count;

    while (low < high) {
        const uint32_t middle = (low + high) / 2;

        if (wal_compare(entries[middle].file.name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct entry *find(struct wal_name name)
{
    const uint32_t place = find_place(name);

    if (place == entry_count || wal_compare(entries[place].file.name, name) != 0) {
        return NULL;
    }
    return &entries[place];
}

static struct entry *add(const struct wal_file *file)
{
    const uint32_t place = find_place(file->name);

    ASSERT(entry_count < ENTRIES_MAX);
    memmove(entries + place + 1, entries + place, (entry_count++ - place) * sizeof *entries);
    entries[place] = (struct entry){.file = *file};
    return &entries[place];
}

void archive_remove(struct wal_name name)
{
    struct entry *entry = find(name);

    ASSERT(entry != NULL);
    entry_count--;
    memmove(entry, entry + 1, (size_t)(entries + entry_count - entry) * sizeof *entry);
}

void archive_begin_anew(void)
{
    entry_count = 0;
}

bool archive_works(void)
{
    if (site.has_user_command) {
        return !repository->is_absent && !repository->is_filled;
    }
    return fake_takes_wal(repository, &world.cluster.server) &&
           (!site.has_offsite || fake_takes_wal(&world.offsite, &world.cluster.server));
}

bool archive_awaits_stanza(void)
{
    return world.conf.stanza != NULL &&
           repository->databases[repository->database].system_id != world.cluster.server.system_id;
}

bool archive_has_got(struct wal_name name)
{
    const struct entry *entry = find(name);

    return entry != NULL && !entry->is_half;
}

bool archive_has_orphan(struct wal_name name)
{
    const struct entry *entry = find(name);

    return entry != NULL && entry->is_orphan;
}

const struct wal_file *archive_fetch(struct wal_name name)
{
    static struct wal_file fetched;
    const struct entry *entry = find(name);

    if (entry == NULL || repository->is_absent) {
        return NULL;
    }
    fetched = entry->file;
    if (entry->is_half) {
        fetched.end_lsn = NEVER;
    }
    return &fetched;
}

/* --- The repository --- */

/* A hole at the end of the archive shows only when the segment behind it arrives. */
static bool follows_hole(struct pg_position begin)
{
    const struct pg_position before = {
        cluster_timeline_at(begin.timeline, begin.lsn - 1), begin.lsn - 1};

    return fake_find_segment(repository, repository->database, before) == NULL ||
           (before.timeline != begin.timeline &&
            repository->databases[repository->database].histories[begin.timeline] == NULL);
}

static void put_into_repository(const struct wal_file *file)
{
    const struct pg_position begin = file->name.begin;

    if (begin.lsn == 0) {
        world.truth.changed_ms = now_ms(); /* A restore may take another timeline now. */
        repository->databases[repository->database].histories[begin.timeline] =
            world.cluster.timelines[begin.timeline].history;
    } else if (
        !file->name.is_partial &&
        fake_find_segment(repository, repository->database, begin) == NULL) {
        if (follows_hole(begin)) {
            world.truth.changed_ms = now_ms();
        }
        fake_push(repository, begin, file->commit, now_wall_ms());
    }
}

bool archive_deliver(struct fake_repository *into, const struct wal_file *file)
{
    const struct pg_position begin = file->name.begin;

    if (!fake_takes_wal(into, &world.cluster.server)) {
        return false;
    }
    if (begin.lsn == 0) {
        into->databases[into->database].histories[begin.timeline] =
            world.cluster.timelines[begin.timeline].history;
    } else if (!file->name.is_partial && fake_find_segment(into, into->database, begin) == NULL) {
        fake_push(into, begin, file->commit, now_wall_ms());
    }
    return true;
}

/* --- A call --- */

static enum push_exit store(const struct wal_file *file)
{
    const struct entry *entry = find(file->name);

    if (site.has_user_command && (entry != NULL || !archive_works())) {
        return PUSH_REFUSED;
    }
    if (site.has_offsite && (entry == NULL || entry->file.end_lsn == file->end_lsn)) {
        const bool works = archive_works();

        (void)archive_deliver(repository, file); /* Each repository that works gets it. */
        (void)archive_deliver(&world.offsite, file);
        if (!works) {
            return PUSH_FAILED;
        }
    } else if (!archive_works()) {
        return PUSH_FAILED;
    }
    if (entry != NULL && entry->file.end_lsn != file->end_lsn) {
        return PUSH_OTHER_CONTENTS;
    }
    if (entry == NULL) {
        (void)add(file);
    }
    if (!site.has_user_command) {
        put_into_repository(file);
    }
    check_arrival(file);
    return PUSH_OK;
}

void push_begin(struct push *push, const struct wal_file *file)
{
    ASSERT(!push->runs);
    *push = (struct push){.runs = true, .file = *file, .begun_ms = now_ms(), .end_ms = now_ms()};
    if (site.is_slow && archive_works()) {
        push->end_ms += draw(site.push_ms * 3 / 4, site.push_ms);
    }
}

uint64_t push_end_ms(const struct push *push)
{
    return push->runs && !site.hangs ? push->end_ms : NEVER;
}

enum push_exit push_end(struct push *push)
{
    push->runs = false;
    return store(&push->file);
}

/* pgBackRest renames a file when it is whole. The user's command is a plain copy. */
void push_kill(struct push *push)
{
    if (push->runs && archive_works() && find(push->file.name) == NULL && one_in(4)) {
        if (site.has_user_command && one_in(2)) {
            happen("archive: a call that is killed leaves half a file");
            add(&push->file)->is_half = true;
        } else {
            happen("archive: a call is killed just after its file has arrived");
            (void)store(&push->file);
        }
        find(push->file.name)->is_orphan = true;
    }
    push->runs = false;
}

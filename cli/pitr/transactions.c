/*
 * The open transactions lie in a hash table with linear probing. The layouts of the records are
 * those of PostgreSQL's heapam_xlog.h, standbydefs.h, storage_xlog.h and xact.h.
 */
#include "cli/pitr/transactions.h"

#define WORD      sizeof(uint32_t)
#define SLOT_MASK (TRANSACTIONS_SLOTS - 1)

#define DELETE_FLAGS_OFFSET 7
#define DELETE_IS_SUPER     0x08 /* INSERT ... ON CONFLICT takes its own row back. */
#define DELETE_IS_MOVE      0x10 /* An UPDATE moves the row to another partition. */

#define SEARCH_MAX 256 /* Each changed row searches at most this many relations. */

/* --- The slots --- */

/* IDs follow each other, and would otherwise fill one long run of slots. */
static uint32_t home_of(uint32_t xid)
{
    return (uint32_t)(xid * UINT64_C(2654435769)) >> (32 - TRANSACTIONS_SLOT_BITS);
}

/* The slot of this transaction, or the free one that it would get. */
static struct transaction *probe(struct transactions *all, uint32_t xid)
{
    uint32_t at = home_of(xid);

    while (all->slots[at].xid != 0 && all->slots[at].xid != xid) {
        at = (at + 1) & SLOT_MASK;
    }
    return &all->slots[at];
}

static struct transaction *occupy(struct transactions *all, uint32_t xid)
{
    struct transaction *slot = probe(all, xid);

    if (slot->xid == 0) {
        slot->xid = xid;
        all->open_count++;
    }
    return slot;
}

/* Later slots of the run move up, so that no probe ends at the hole. */
static struct transaction take_out(struct transactions *all, const struct transaction *slot)
{
    const struct transaction taken = *slot;
    uint32_t hole = (uint32_t)(slot - all->slots);

    for (uint32_t at = (hole + 1) & SLOT_MASK; all->slots[at].xid != 0; at = (at + 1) & SLOT_MASK) {
        if (((at - home_of(all->slots[at].xid)) & SLOT_MASK) >= ((at - hole) & SLOT_MASK)) {
            all->slots[hole] = all->slots[at];
            hole = at;
        }
    }
    all->slots[hole] = (struct transaction){.xid = 0};
    all->open_count--;
    return taken;
}

/* Puts a list of relations before another one. */
static void prepend(struct transactions *all, uint32_t first, uint32_t *list)
{
    uint32_t last = first;

    if (first == 0) {
        return;
    }
    while (all->relations[last].next != 0) {
        last = all->relations[last].next;
    }
    all->relations[last].next = *list;
    *list = first;
}

static void add(struct transactions *all, struct transaction *sum, struct transaction part)
{
    sum->deleted += part.deleted;
    sum->updated += part.updated;
    sum->lacks_relations |= part.lacks_relations;
    sum->is_rough |= part.is_rough;
    sum->locks_table |= part.locks_table;
    sum->replaces_file |= part.replaces_file;
    prepend(all, part.first_relation, &sum->first_relation);
}

/* Adds each subtransaction to its parent, if that is known. A later rollback to a savepoint then
 * takes nothing away. */
static void fold(struct transactions *all)
{
    for (uint32_t at = 0; at < TRANSACTIONS_SLOTS; at++) {
        while (all->slots[at].parent != 0) {
            struct transaction part = take_out(all, &all->slots[at]);

            part.is_rough = true;
            add(all, occupy(all, part.parent), part);
        }
    }
    all->can_fold = false;
}

static bool has_room(struct transactions *all, uint32_t xid)
{
    return all->open_count < TRANSACTIONS_OPEN_MAX || probe(all, xid)->xid != 0;
}

/* NULL if there is no room, or no transaction. */
static struct transaction *find_or_open(struct transactions *all, uint32_t xid)
{
    if (xid == 0) {
        return NULL;
    }
    if (!has_room(all, xid) && all->can_fold) {
        fold(all);
    }
    if (!has_room(all, xid)) {
        all->has_lost = true;
        return NULL;
    }
    return occupy(all, xid);
}

/* --- The records --- */

/* NULL if there is no room. */
static struct transactions_relation *add_relation(
    struct transactions *all, struct transaction *open, uint32_t number, enum transactions_use use)
{
    uint32_t index = all->free_relation;

    if (index != 0) {
        all->free_relation = all->relations[index].next;
    } else if (all->used_relations < TRANSACTIONS_RELATIONS_MAX) {
        index = ++all->used_relations;
    } else {
        open->lacks_relations = true;
        return NULL;
    }
    all->relations[index] =
        (struct transactions_relation){.number = number, .next = open->first_relation, .use = use};
    open->first_relation = index;
    return &all->relations[index];
}

/* A transaction may have a file more than once, so the reader adds them up. Half of the room is
 * kept for the locks. */
static struct transactions_relation *find_or_add_other(
    struct transactions *all, struct transaction *open, uint32_t number)
{
    uint32_t index = open->first_relation;

    for (uint32_t i = 0; index != 0 && i < SEARCH_MAX; i++) {
        struct transactions_relation *one = &all->relations[index];

        if (one->use == TRANSACTIONS_OTHER_ROWS && one->number == number) {
            return one;
        }
        index = one->next;
    }
    if (all->free_relation == 0 && all->used_relations >= TRANSACTIONS_RELATIONS_MAX / 2) {
        open->lacks_relations = true;
        return NULL;
    }
    return add_relation(all, open, number, TRANSACTIONS_OTHER_ROWS);
}

/* A checkpoint repeats the locks of others, perhaps after their commit. Its record has no ID. */
static void read_lock(struct transactions *all, const struct records *records)
{
    const uint64_t at = records_find_data(records, WAL_RECORD_BYTES_MIN);
    const uint32_t xid = records_xid(records);
    const uint32_t database = records_word(records, at + 2 * WORD);
    const uint32_t oid = records_word(records, at + 3 * WORD);
    struct transaction *open;

    if (records_word(records, at) != 1 || records_word(records, at + WORD) != xid) {
        return;
    }
    open = find_or_open(all, xid);
    if (open != NULL) {
        open->locks_table |= all->table != NULL && table_has_oid(all->table, database, oid);
        (void)add_relation(all, open, oid, TRANSACTIONS_LOCKED);
    }
}

static void read_new_file(struct transactions *all, const struct records *records)
{
    const uint64_t at = records_find_data(records, WAL_RECORD_BYTES_MIN);
    const struct table_file *known;
    struct records_file file;
    struct transaction *open;

    if (!records_copy(records, at, &file, sizeof file)) {
        return;
    }
    known = all->table == NULL ? NULL : table_find_file(all->table, file);
    open = find_or_open(all, records_xid(records));
    if (open != NULL) {
        open->replaces_file |= known != NULL && known->is_successor;
        (void)add_relation(all, open, file.number, TRANSACTIONS_NEW_FILE);
    }
}

/* The other tables must not crowd out the table itself, so they get only half of the slots. */
static void count_other_row(struct transactions *all, uint32_t xid, uint32_t number, bool deletes)
{
    struct transactions_relation *other;

    if (xid == 0 || number < FIRST_USER_OID) {
        return;
    }
    if (all->open_count >= TRANSACTIONS_OPEN_MAX / 2 && probe(all, xid)->xid == 0) {
        all->has_skipped_others = true;
        return;
    }
    other = find_or_add_other(all, occupy(all, xid), number);
    if (other != NULL) {
        other->deleted += deletes;
        other->updated += !deletes;
    }
}

static void read_row(struct transactions *all, const struct records *records, bool is_delete)
{
    struct records_file file;
    struct transaction *open;
    uint32_t headers_end;
    uint8_t flags = 0;

    if (all->table == NULL || !records_read_blocks(records, all->major, &file, &headers_end) ||
        file.database != all->table->database) {
        return;
    }
    if (is_delete) {
        (void)records_copy(
            records, records_find_data(records, headers_end) + DELETE_FLAGS_OFFSET, &flags, 1);
    }
    if ((flags & DELETE_IS_SUPER) != 0) {
        return;
    }
    is_delete = is_delete && (flags & DELETE_IS_MOVE) == 0;
    if (table_find_file(all->table, file) == NULL) {
        count_other_row(all, records_xid(records), file.number, is_delete);
        return;
    }
    open = find_or_open(all, records_xid(records));
    if (open == NULL) {
        return;
    }
    if (is_delete) {
        open->deleted++;
    } else {
        open->updated++;
    }
}

/* PostgreSQL names the parent of each 64 subtransactions. The last of them has only just begun. */
static void read_parent(struct transactions *all, const struct records *records)
{
    const uint64_t at = records_find_data(records, WAL_RECORD_BYTES_MIN);
    const uint32_t parent = records_word(records, at);
    const uint32_t count = records_word(records, at + WORD);
    bool matters = false;
    uint32_t xid = 0;

    for (uint32_t i = 0;
         i < count && records_copy(records, at + (2 + (uint64_t)i) * WORD, &xid, WORD); i++) {
        struct transaction *open =
            matters && i + 1 == count ? find_or_open(all, xid) : probe(all, xid);

        if (open != NULL && open->xid != 0 && xid != parent) {
            open->parent = parent;
            matters = all->can_fold = true;
        }
    }
}

void transactions_read(struct transactions *all, const struct records *records)
{
    switch (records_kind(records)) {
    case WAL_KIND_DELETE:
        read_row(all, records, true);
        break;
    case WAL_KIND_UPDATE:
    case WAL_KIND_HOT_UPDATE:
        read_row(all, records, false);
        break;
    case WAL_KIND_LOCK:
        read_lock(all, records);
        break;
    case WAL_KIND_CREATE_FILE:
        read_new_file(all, records);
        break;
    case WAL_KIND_ASSIGNMENT:
        read_parent(all, records);
        break;
    default:
        break;
    }
}

/* --- The end --- */

static void close_one(struct transactions *all, uint32_t xid, struct transaction *sum)
{
    const struct transaction *slot = probe(all, xid);

    if (slot->xid != 0) {
        add(all, sum, take_out(all, slot));
    }
}

struct transaction transactions_end(
    struct transactions *all, const struct records *records, const struct commit *commit)
{
    struct transaction sum = {.xid = commit->xid, .is_rough = commit->lacks_subtransactions};

    if (all->open_count == 0) {
        return sum;
    }
    all->has_lost |= commit->xid == 0;
    for (uint32_t i = 0; i < commit->subtransaction_count; i++) {
        close_one(all, commit_subtransaction(records, commit, i), &sum);
    }
    if (commit->lacks_subtransactions) {
        fold(all);
    }
    close_one(all, commit->xid, &sum);
    return sum;
}

void transactions_forget(struct transactions *all, struct transaction *ended)
{
    prepend(all, ended->first_relation, &all->free_relation);
    ended->first_relation = 0;
}

const struct transactions_relation *transactions_relation(
    const struct transactions *all, uint32_t index)
{
    return index == 0 ? NULL : &all->relations[index];
}

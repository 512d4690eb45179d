/*
 * pgctl/datadir/hba_ids_sys.h - finds the rules of a list by their hba_file_rule_id().
 */
#ifndef PGBATON_PGCTL_DATADIR_HBA_IDS_SYS_H
#define PGBATON_PGCTL_DATADIR_HBA_IDS_SYS_H

#include <stddef.h>
#include <stdint.h>

#define HBA_NOWHERE SIZE_MAX

/* It begins as zeros, and `items` is for free(). */
struct hba_ids {
    struct hba_id {
        uint64_t id;
        size_t at; /* The place in the caller's list. */
    } * items;
    size_t count;
    size_t size;
};

/* It ignores the id 0. Sort the ids before a search. */
void hba_ids_add(struct hba_ids *ids, uint64_t id, size_t at);
void hba_ids_sort(struct hba_ids *ids);

/* The sorted ids that a generated file records at its end. */
struct hba_ids hba_ids_read(const char *text);

/* The first place with this id, or HBA_NOWHERE. */
size_t hba_ids_find(const struct hba_ids *ids, uint64_t id);

/* The items whose ids are akin to this one. The result borrows them. */
struct hba_ids hba_ids_akin(const struct hba_ids *ids, uint64_t id);

#endif

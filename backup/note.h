/*
 * backup/note.h - what the cluster notes in the annotations of its backups. Pure.
 *
 * Annotations work on each kind of repository, and outlive every node.
 */
#ifndef PGBATON_BACKUP_NOTE_H
#define PGBATON_BACKUP_NOTE_H

#include <stdint.h>

#include "base/text.h"

/* The keys. docs/dev/formats.md has their values. */
#define BACKUPS_CLUSTER    "pgbaton-cluster"
#define BACKUPS_NODE       "pgbaton-node"
#define BACKUPS_REASON     "pgbaton-reason"
#define BACKUPS_TABLESPACE "pgbaton-tablespace"
#define BACKUPS_VERIFIED   "pgbaton-verified"
#define BACKUPS_DAMAGE     "pgbaton-damage"

/* In this file of the primary `backup verify` leaves its note for the daemon. No clone, rewind or
 * backup copies that folder. */
#define BACKUPS_VERIFIED_FILE "pg_stat_tmp/pgbaton.verified"

#define BACKUPS_LABEL_SIZE   40
#define BACKUPS_HEX          "0123456789ABCDEF"
#define BACKUPS_NAME_LETTERS BACKUPS_HEX "I-_"

/* Backups and segments that were found damaged or missing. Of two notes the later one counts. */
struct backups_note {
    uint64_t wall_ms; /* 0: there is no note. */
    char words[1024]; /* Each is a blank and a name, or a blank and FIRST..LAST. */
};

/* A note that is full stays as it is. */
void backups_note_add(struct backups_note *note, const char *word);
bool backups_note_has(const struct backups_note *note, const char *name);

/* Copies the next word, and moves `words` behind it. False after the last one. */
MUST_CHECK bool backups_note_next(const char **words, char *word, size_t size);

/* Takes the value of an annotation, if that is well-formed and later than `note`. */
void backups_note_read(struct backups_note *note, const char *value);

#endif

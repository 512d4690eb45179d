/*
 * backup/pgbackrest/output.h - what all calls of pgBackRest have in common: exit statuses, warnings
 * and errors. Pure.
 *
 * pgBackRest reads its file before it knows where to log. Older versions write the warnings of that
 * time to standard error, and newer ones put them in front of the answer.
 */
#ifndef PGBATON_BACKUP_PGBACKREST_OUTPUT_H
#define PGBATON_BACKUP_PGBACKREST_OUTPUT_H

#include "backup/catalogue.h"

enum backups_exit {
    BACKUPS_EXIT_NOT_ARCHIVED = 1, /* Of archive-get. */
    BACKUPS_EXIT_BAD_CHECKSUM = 26,
    BACKUPS_EXIT_BAD_FORMAT = 29,
    BACKUPS_EXIT_NOT_OPENED = 41,
    BACKUPS_EXIT_BAD_READ = 42,
    BACKUPS_EXIT_LOCKED = 50,
    BACKUPS_EXIT_FILE_MISSING = 55,
    BACKUPS_EXIT_BAD_CIPHER = 95,
    BACKUPS_EXIT_NO_REPOSITORY = 103,
    BACKUPS_EXIT_SOME_FAILED = 104,
    BACKUPS_EXIT_NOT_STARTED = 127, /* There is no such program. */
};

/* The answer in a standard output, which begins behind the warnings. */
const char *backups_skip_warnings(const char *output);

/* These copy the first line of the first such message in either stream. False if there is none. */
MUST_CHECK bool backups_find_warning(
    const char *output, const char *errors, char *message, size_t size);
MUST_CHECK bool backups_find_error(
    const char *output, const char *errors, char *message, size_t size);

/* The part of a message that may leave its node. The rest can quote a secret from pgBackRest's
 * file, or the answer of a server. */
void backups_public_reason(const char *error, char *reason, size_t size);

/* True if this error says that the stanza has lost archive.info or backup.info. No command of
 * pgBackRest makes these files anew. */
bool backups_error_is_lost_info(const char *error);

/* True if a repo-get with this exit status has reached the repository, and the file is missing,
 * damaged, or closed to this user. */
bool backups_is_bad_file(int code);

/* True if an archive-get with this exit status and standard error has not reached the repository,
 * so that another try may work. False for a file that is missing or damaged. */
bool backups_is_outage(int code, const char *errors);

/* Copies the line that names the cause of that. False if there is none. */
MUST_CHECK bool backups_find_outage(const char *errors, char *message, size_t size);

/* Judges a call of backups_call_push(). False if that repository has the file now. Otherwise it
 * copies the reason. */
MUST_CHECK bool backups_find_refusal(
    int code, const char *errors, uint32_t number, char *message, size_t size);

/* A part of an output that is too long to be kept whole. */
struct backups_piece {
    char text[512];
    size_t length;
};

/* Adds a byte. True if that is `end`, and then `text` has the beginning of what came before it. */
MUST_CHECK bool backups_piece_ends(struct backups_piece *piece, char byte, char end);

/* True if this path in the archive is that of a whole segment: "SEGMENT-CHECKSUM...", with or
 * without its folder. */
MUST_CHECK bool backups_read_segment(const char *path, char name[BACKUPS_SEGMENT_SIZE]);

#endif

/*
 * base/log_file_sys.h - writes the lines of a log to a file or to standard error.
 *
 * Every function here may block for as long as the disk or the reader needs.
 */
#ifndef PGBATON_BASE_LOG_FILE_SYS_H
#define PGBATON_BASE_LOG_FILE_SYS_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/status.h"

struct log_file {
    char path[PATH_MAX];
    int fd; /* -1: the lines go to standard error. */
    mode_t mode;
    uint64_t size_bytes;
    uint64_t size_max_bytes; /* 0: the file is never rotated. */
    uint32_t rotated_max;    /* How many old files are kept. It may be 0. */
};

/* Opens "<dir>/pgbaton.log" with the mode and limits that `file` already has. If `dir` is NULL, the
 * lines go to standard error. */
MUST_CHECK enum status log_file_open(struct log_file *file, const char *dir, struct err *err);
void log_file_close(struct log_file *file);

/* `line` includes its line feed. If the file cannot take the line, it goes to standard error.
 * Only standard error gets the priority with which a line may begin. */
void log_file_write(struct log_file *file, const char *line, size_t length);

#endif

/*
 * conf/history_file.h - the file in raft.data_dir that has earlier entries of GET /history. Pure.
 */
#ifndef PGBATON_CONF_HISTORY_FILE_H
#define PGBATON_CONF_HISTORY_FILE_H

#include <stddef.h>

#define HISTORY_FILE_NAME  "history.json"
#define HISTORY_FILE_BYTES ((size_t)1 << 20)

#endif

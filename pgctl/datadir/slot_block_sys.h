/*
 * pgctl/datadir/slot_block_sys.h - blocks the name of a logical slot in a data directory.
 *
 * A consumer that misses its slot creates a new one, and skips the changes in between. A physical
 * slot of that name gives it an error instead. The callers act as the owner of the directory.
 */
#ifndef PGBATON_PGCTL_DATADIR_SLOT_BLOCK_SYS_H
#define PGBATON_PGCTL_DATADIR_SLOT_BLOCK_SYS_H

#include "base/name.h"
#include "base/status.h"
#include "pgctl/format/slot_state.h"

/* Empty files in the directory of a slot. */
#define SLOT_BLOCKED_FILE  PRODUCT_NAME ".blocked"  /* See SLOT_BLOCK_HERE. */
#define SLOT_RESTORED_FILE PRODUCT_NAME ".restored" /* See SLOT_BLOCK_RESTORED. */
#define SLOT_FORMER_FILE   PRODUCT_NAME ".former"   /* This logical slot was a primary's. */

/* A file with this ending beside the directory of a slot says that the slot is a copy. */
#define SLOT_CLAIM_ENDING ".claim"

enum slot_block {
    SLOT_BLOCK_LOST,     /* The slot was the primary's. The replicas hold its name too. */
    SLOT_BLOCK_RESTORED, /* The same by a restore. While it lasts, an undo may give the slot back.
                          */
    SLOT_BLOCK_HERE,     /* The slot was only this node's. */
};

/* What the files of one slot say. */
struct slot_dir {
    struct slot_summary summary;
    struct slot_layout layout;
    bool is_of_cluster; /* The daemon has marked it as the primary's slot, its copy or its block. */
    bool is_blocked;
    bool is_restored;
};

/* NOT_FOUND if the next start of the server has no such slot, and CORRUPT if its file is damaged.
 */
MUST_CHECK enum status slot_dir_read(
    const char *data_dir, const char *name, struct slot_dir *slot, struct err *err);

/* Creates one of the empty files. A server may run. */
MUST_CHECK enum status slot_dir_mark(
    const char *data_dir, const char *name, const char *file, struct err *err);

/* Puts a physical slot without WAL in the place of whatever has this name. After a crash there is
 * either the old slot or the block. No server may run. */
MUST_CHECK enum status slot_dir_block(
    const char *data_dir, const char *name, struct slot_layout layout, enum slot_block block,
    struct err *err);

#endif

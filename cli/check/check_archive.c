#include "cli/check/check_cluster.h"

void check_archive(struct check *check, const struct node *config)
{
    if (tree_get(config, "auto_backup.stanza") != NULL &&
        tree_get(config, "auto_backup.allow_gap") == NULL) {
        check_find(check, "backups", "", FINDING_ARCHIVE_CAN_STOP_DATABASE);
    }
}

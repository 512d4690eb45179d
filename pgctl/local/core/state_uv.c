#include "pgctl/local/core/state_uv.h"

#include <string.h>

#include "pgctl/version.h"

#define FATAL_LENGTH strlen("FATAL:  28000: ")

bool watch_is_up(const struct local *local)
{
    return local->facts.run == PG_RUN_UP && local->watch_up;
}

bool watch_is_gone(const struct local *local)
{
    return local->facts.guard_ok && local->adopt_tried && local->status.server_pid == 0 &&
           local->status.tree_count == 0;
}

bool watch_is_recovered_by_hand(const struct local *local)
{
    return local->is_free && local->facts.in_recovery;
}

bool watch_is_managed(const struct local *local)
{
    return local->record.marker_epoch != 0 || local->record.follow_epoch != 0;
}

bool watch_makes_directory(const struct local *local)
{
    return local->busy &&
           (local->action.kind == PG_ACTION_INITDB || local->action.kind == PG_ACTION_CLONE ||
            local->action.kind == PG_ACTION_REWIND);
}

bool promote_is_under_way(const struct local *local)
{
    return local->busy && local->action.kind == PG_ACTION_PROMOTE;
}

/*
 * If this ends a standby cluster, the archive of the other site may have WAL that has not come
 * here. PostgreSQL reads all of it before it ends its recovery.
 */
bool promote_reads_rest(const struct local *local)
{
    return promote_is_under_way(local) && local->rest_command != NULL &&
           pg_reloads_restore_command(local->data_version);
}

const struct conf_user *action_rewind_user(const struct local *local)
{
    return local->pg.rewind_user.username != NULL ? &local->pg.rewind_user : &local->pg.superuser;
}

struct wal_shape archive_shape(const struct local *local)
{
    return (struct wal_shape){
        .segment_bytes = local->control.segment_bytes, .page_bytes = local->control.page_bytes};
}

bool archive_has_restore(const struct local *local)
{
    return tree_child(local->pg.recovery_conf, "restore_command") != NULL ||
           tree_child_nocase(local->pg.parameters, "restore_command") != NULL;
}

const char *local_watchdog_device(const struct local *local)
{
    return local->conf->watchdog.device != NULL ? local->conf->watchdog.device : "/dev/watchdog";
}

const char *watch_words_of_server(const char *why)
{
    const char *fatal = strstr(why, "FATAL:  ");

    return fatal == NULL || strlen(fatal) < FATAL_LENGTH ? why : &fatal[FATAL_LENGTH];
}

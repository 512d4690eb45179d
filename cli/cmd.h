/*
 * cli/cmd.h - the commands. Each gets its own words, beginning with its name, and returns an exit
 * status.
 */
#ifndef PGBATON_CLI_CMD_H
#define PGBATON_CLI_CMD_H

#include "cli/ctl.h"
#include "cli/output/rows.h"

ctl_command cmd_setup;
ctl_command cmd_join;
ctl_command cmd_adopt;
ctl_command cmd_tune;
ctl_command cmd_tls;
ctl_command cmd_pgbouncer;
ctl_command cmd_check;
ctl_command cmd_list;
ctl_command cmd_topology;
ctl_command cmd_history;
ctl_command cmd_why;
ctl_command cmd_lost;
ctl_command cmd_support;
ctl_command cmd_dsn;
ctl_command cmd_version;
ctl_command cmd_query;
ctl_command cmd_switchover;
ctl_command cmd_failover;
ctl_command cmd_restart;
ctl_command cmd_restart_daemon;
ctl_command cmd_upgrade;
ctl_command cmd_restore;
ctl_command cmd_reload;
ctl_command cmd_settings;
ctl_command cmd_secrets;
ctl_command cmd_reinit;
ctl_command cmd_flush;
ctl_command cmd_ok_to_stop;
ctl_command cmd_member;
ctl_command cmd_recover;
ctl_command cmd_remove;
ctl_command cmd_pause;
ctl_command cmd_resume;
ctl_command cmd_demote_cluster;
ctl_command cmd_promote_cluster;
ctl_command cmd_invite_cluster;
ctl_command cmd_admit;
ctl_command cmd_show_config;
ctl_command cmd_edit_config;
ctl_command cmd_state;
ctl_command cmd_backup;
ctl_command cmd_pgbackrest;

/* Prints the findings of `check`, which `support` also collects. Returns its exit status. */
int check_report(
    struct ctl *ctl, const char *name, enum rows_form form, bool is_short, bool has_details);

#endif

/*
 * cli/check/here_sys.h - finds out how the settings of a node fit this machine. See check_here.h.
 */
#ifndef PGBATON_CLI_HERE_SYS_H
#define PGBATON_CLI_HERE_SYS_H

#include "cli/check/check_here.h"

/*
 * Looks up names, listens for a moment at the ports, connects to the partners, and writes a small
 * file below raft.data_dir, which it removes. Call it only while no daemon runs here. The texts
 * are those of the settings, or in `here`. `postgresql` is the section that is in effect.
 */
void here_look(
    const struct conf *conf, const struct conf_postgresql *postgresql, struct here *here);

/* Asks systemd about a service. */
enum here_service here_service(const char *name);

/* True in a container whose first process is the daemon. */
bool here_is_container(void);

#endif

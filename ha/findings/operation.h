/*
 * ha/findings/operation.h - the long command that holds the pause, such as a restore. Pure.
 */
#ifndef PGBATON_HA_FINDINGS_OPERATION_H
#define PGBATON_HA_FINDINGS_OPERATION_H

#define HA_OPERATION_RESTORE "restore"

struct ha;

struct ha_operation {
    char kind[32]; /* The command; "": there is no operation. */
    char node[128];
    char back[128]; /* The words after pgbatonctl that take it back. */
};

struct ha_operation ha_find_operation(const struct ha *ha);

#endif

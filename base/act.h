/*
 * base/act.h - what the daemon does by itself to sessions, settings or slots.
 *
 * An act is a warning in the log, and also an event that `pgbatonctl why` shows. Everybody may read
 * events, so its message has no text of a query and no value of a setting. Use these functions only
 * on the thread of the loop.
 */
#ifndef PGBATON_BASE_ACT_H
#define PGBATON_BASE_ACT_H

#include "base/attr.h"

typedef void act_sink(void *owner, const char *kind, const char *message);

/* Without a sink (NULL) an act only goes to the log. */
void act_set_sink(act_sink *sink, void *owner);

/* `kind` is one word that programs read: "session", "settings" or "slot". */
PRINTF(2, 3) void act_log(const char *kind, const char *format, ...);

#endif

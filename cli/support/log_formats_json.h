/*
 * cli/support/log_formats_json.h - rewrites csvlog and jsonlog in the format of stderr, which
 * user_data.h reads. An entry keeps its time, process, severity, message, detail, hint and context.
 * Whatever is no entry is left out, such as the rest of one whose beginning is missing.
 */
#ifndef PGBATON_CLI_SUPPORT_LOG_FORMATS_JSON_H
#define PGBATON_CLI_SUPPORT_LOG_FORMATS_JSON_H

#include "base/text.h"

/* This one changes `log`. */
void log_formats_add_csv(char *log, struct text *out);

void log_formats_add_json(const char *log, struct text *out);

#endif

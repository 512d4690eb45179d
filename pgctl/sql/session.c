#include "pgctl/sql/session.h"

#include <stddef.h>

#include "base/assert.h"
#include "base/attr.h"
#include "pgctl/version.h"

enum need {
    NEED_NOTHING,
    NEED_SUPERUSER,
    NEED_NO_LIBRARY,
    NEED_SUPERUSER_AND_NO_LIBRARY,
    NEED_SUPERUSER_THAT_POLLS,
    NEED_IDLE_SESSION_TIMEOUT, /* A version that has it, and so on. */
    NEED_TRANSACTION_TIMEOUT,
    NEED_EVENT_TRIGGERS,
};

struct option {
    const char *name;
    const char *value; /* A blank has a backslash before it. */
    enum need need;
};

/* Limits that are meant for clients. statement_timeout is set apart. */
static const struct option limits[] = {
    {"lock_timeout",                        "0",  NEED_NOTHING             },
    {"idle_in_transaction_session_timeout", "0",  NEED_NOTHING             },
    {"idle_session_timeout",                "0",  NEED_IDLE_SESSION_TIMEOUT},
    {"transaction_timeout",                 "0",  NEED_TRANSACTION_TIMEOUT },
    {"temp_file_limit",                     "-1", NEED_SUPERUSER           },
};

/* Nothing of a role or database delays or forbids what the session does. */
static const struct option unhindered[] = {
    {"synchronous_commit",             "local",            NEED_NOTHING},
    {"default_transaction_isolation",  "read\\ committed", NEED_NOTHING},
    {"default_transaction_read_only",  "off",              NEED_NOTHING},
    {"default_transaction_deferrable", "off",              NEED_NOTHING},
    {"post_auth_delay",                "0",                NEED_NOTHING},
    {"exit_on_error",                  "off",              NEED_NOTHING},
};

static const struct option own[] = {
  /* Nobody else's code runs. */
    {"search_path",                     "",         NEED_NOTHING                 },
    {"role",                            "none",     NEED_NOTHING                 },
    {"local_preload_libraries",         "",         NEED_NO_LIBRARY              },
    {"session_preload_libraries",       "",         NEED_SUPERUSER_AND_NO_LIBRARY},
    {"event_triggers",                  "off",      NEED_EVENT_TRIGGERS          },
    {"row_security",                    "off",      NEED_NOTHING                 },
    {"check_function_bodies",           "off",      NEED_NOTHING                 },
 /* What is written and read means what it says. */
    {"client_encoding",                 "UTF8",     NEED_NOTHING                 },
    {"client_min_messages",             "warning",  NEED_NOTHING                 },
    {"standard_conforming_strings",     "on",       NEED_NOTHING                 },
    {"quote_all_identifiers",           "off",      NEED_NOTHING                 },
    {"DateStyle",                       "ISO",      NEED_NOTHING                 },
    {"IntervalStyle",                   "postgres", NEED_NOTHING                 },
    {"extra_float_digits",              "1",        NEED_NOTHING                 },
    {"bytea_output",                    "hex",      NEED_NOTHING                 },
 /* The status query runs every second. It does not fill the server's log. */
    {"debug_print_parse",               "off",      NEED_NOTHING                 },
    {"debug_print_rewritten",           "off",      NEED_NOTHING                 },
    {"debug_print_plan",                "off",      NEED_NOTHING                 },
    {"log_statement",                   "none",     NEED_SUPERUSER               },
    {"log_duration",                    "off",      NEED_SUPERUSER               },
    {"log_min_duration_statement",      "-1",       NEED_SUPERUSER               },
    {"log_min_duration_sample",         "-1",       NEED_SUPERUSER               },
    {"log_transaction_sample_rate",     "0",        NEED_SUPERUSER               },
    {"log_parser_stats",                "off",      NEED_SUPERUSER               },
    {"log_planner_stats",               "off",      NEED_SUPERUSER               },
    {"log_executor_stats",              "off",      NEED_SUPERUSER               },
    {"log_statement_stats",             "off",      NEED_SUPERUSER               },
    {"auto_explain.log_min_duration",   "-1",       NEED_SUPERUSER               },
 /* Nor does it fill the audit log, or lead the statistics. */
    {"pgaudit.log",                     "none",     NEED_SUPERUSER_THAT_POLLS    },
    {"pgaudit.role",                    "",         NEED_SUPERUSER_THAT_POLLS    },
    {"pg_stat_statements.track",        "none",     NEED_SUPERUSER_THAT_POLLS    },
 /* On a slow machine its long queries are cancelled again and again. */
    {"log_min_error_statement",         "panic",    NEED_SUPERUSER_THAT_POLLS    },
 /* A small query stays small. */
    {"jit",                             "off",      NEED_NOTHING                 },
    {"max_parallel_workers_per_gather", "0",        NEED_NOTHING                 },
 /* pg_stat_get_activity() keeps the statements of all sessions, in a file if they exceed this.
  */
    {"work_mem",                        "256MB",    NEED_NOTHING                 },
};

static bool is_met(enum need need, const struct session *session)
{
    switch (need) {
    case NEED_NOTHING:
        return true;
    case NEED_SUPERUSER:
        return session->is_superuser;
    case NEED_NO_LIBRARY:
        return !session->loads_libraries;
    case NEED_SUPERUSER_AND_NO_LIBRARY:
        return session->is_superuser && !session->loads_libraries;
    case NEED_SUPERUSER_THAT_POLLS:
        return session->is_superuser && session->polls;
    case NEED_IDLE_SESSION_TIMEOUT:
        return pg_has_idle_session_timeout(session->server_major);
    case NEED_TRANSACTION_TIMEOUT:
        return pg_has_transaction_timeout(session->server_major);
    case NEED_EVENT_TRIGGERS:
        return session->is_superuser && pg_has_event_triggers_setting(session->server_major);
    }
    UNREACHABLE();
}

static void add_options(
    const struct session *session, const struct option options[], size_t count, struct text *text)
{
    for (size_t i = 0; i < count; i++) {
        if (is_met(options[i].need, session)) {
            text_addf(text, " -c %s=%s", options[i].name, options[i].value);
        }
    }
}

void session_add_limits(const struct session *session, struct text *text)
{
    text_addf(
        text, "%s-c statement_timeout=%u", text->length == 0 ? "" : " ",
        session->statement_timeout_ms);
    add_options(session, limits, ARRAY_SIZE(limits), text);
}

void session_add_script_options(const struct session *session, struct text *text)
{
    session_add_limits(session, text);
    add_options(session, unhindered, ARRAY_SIZE(unhindered), text);
}

void session_add_options(const struct session *session, struct text *text)
{
    session_add_script_options(session, text);
    add_options(session, own, ARRAY_SIZE(own), text);
}

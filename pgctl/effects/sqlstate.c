#include "pgctl/effects/sqlstate.h"

#include "base/attr.h"
#include "base/text.h"

/* The first row with whose text a SQLSTATE begins counts. */
static const struct {
    const char *begin;
    enum sqlstate_sort of_error;
    enum sqlstate_sort of_fatal;
    const char *meaning;
} table[] = {
    {"08",    SQLSTATE_FAULT, SQLSTATE_GOODBYE, "a connection failed"                               },
    {"22",    SQLSTATE_HABIT, SQLSTATE_FAULT,   "a value is invalid or out of range"                },
    {"23505", SQLSTATE_HABIT, SQLSTATE_FAULT,   "a duplicate key"                                   },
    {"23514", SQLSTATE_HABIT, SQLSTATE_FAULT,   "a check failed, or no partition accepts the row"   },
    {"23",    SQLSTATE_HABIT, SQLSTATE_FAULT,   "a constraint is violated"                          },
    {"25006", SQLSTATE_FAULT, SQLSTATE_FAULT,   "the transaction is read-only"                      },
    {"25P02", SQLSTATE_HABIT, SQLSTATE_FAULT,   "the transaction was already aborted"               },
    {"25P03", SQLSTATE_FAULT, SQLSTATE_GOODBYE, "idle_in_transaction_session_timeout"               },
    {"25P04", SQLSTATE_FAULT, SQLSTATE_FAULT,   "transaction_timeout"                               },
    {"26",    SQLSTATE_FAULT, SQLSTATE_FAULT,   "a prepared statement does not exist"               },
    {"28P01", SQLSTATE_FAULT, SQLSTATE_REFUSAL, "the password is wrong or has expired"              },
    {"28",    SQLSTATE_FAULT, SQLSTATE_REFUSAL, "pg_hba.conf or the role does not allow the login"  },
    {"3D",    SQLSTATE_TYPO,  SQLSTATE_REFUSAL, "the database does not exist"                       },
    {"3F",    SQLSTATE_TYPO,  SQLSTATE_FAULT,   "a schema does not exist"                           },
    {"40P01", SQLSTATE_HABIT, SQLSTATE_GOODBYE, "a deadlock"                                        },
    {"40",    SQLSTATE_HABIT, SQLSTATE_GOODBYE, "a conflict with another transaction or with replay"},
    {"42501", SQLSTATE_TYPO,  SQLSTATE_REFUSAL, "permission denied"                                 },
    {"42703", SQLSTATE_TYPO,  SQLSTATE_FAULT,   "a column does not exist"                           },
    {"42883", SQLSTATE_TYPO,  SQLSTATE_FAULT,   "a function does not exist"                         },
    {"42P01", SQLSTATE_TYPO,  SQLSTATE_FAULT,   "a table does not exist"                            },
    {"42",    SQLSTATE_TYPO,  SQLSTATE_FAULT,   "the statement is invalid"                          },
    {"53100", SQLSTATE_FAULT, SQLSTATE_FAULT,   "the disk is full"                                  },
    {"53200", SQLSTATE_FAULT, SQLSTATE_FAULT,   "out of memory"                                     },
    {"53300", SQLSTATE_FAULT, SQLSTATE_REFUSAL, "too many connections"                              },
    {"53",    SQLSTATE_FAULT, SQLSTATE_FAULT,   "a resource is exhausted"                           },
    {"54",    SQLSTATE_FAULT, SQLSTATE_FAULT,   "a PostgreSQL limit was exceeded"                   },
    {"55000", SQLSTATE_FAULT, SQLSTATE_REFUSAL, "the database or an object is not ready for use"    },
    {"55P03", SQLSTATE_HABIT, SQLSTATE_FAULT,   "a lock is not available"                           },
    {"57014", SQLSTATE_FAULT, SQLSTATE_GOODBYE, "cancelled by statement_timeout or by the client"   },
    {"57",    SQLSTATE_FAULT, SQLSTATE_GOODBYE, ""                                                  },
    {"58P01", SQLSTATE_FAULT, SQLSTATE_FAULT,   "a file is missing"                                 },
    {"58",    SQLSTATE_FAULT, SQLSTATE_FAULT,   "an I/O error"                                      },
    {"P0",    SQLSTATE_HABIT, SQLSTATE_FAULT,   "a function raised an exception"                    },
    {"XX001", SQLSTATE_FAULT, SQLSTATE_FAULT,   "a page is damaged"                                 },
    {"XX002", SQLSTATE_FAULT, SQLSTATE_FAULT,   "an index is damaged"                               },
    {"",      SQLSTATE_FAULT, SQLSTATE_FAULT,   ""                                                  },
};

static size_t find(const char *sqlstate)
{
    size_t i = 0;

    while (i < ARRAY_SIZE(table) - 1 && !text_starts_with(sqlstate, table[i].begin)) {
        i++;
    }
    return i;
}

enum sqlstate_sort sqlstate_sort(const char *sqlstate, bool is_fatal)
{
    if (sqlstate[0] == '\0') {
        return SQLSTATE_HABIT;
    }
    return is_fatal ? table[find(sqlstate)].of_fatal : table[find(sqlstate)].of_error;
}

const char *sqlstate_meaning(const char *sqlstate)
{
    return table[find(sqlstate)].meaning;
}

bool sqlstate_may_be_asked_for(const char *sqlstate)
{
    return text_equal(sqlstate, SQLSTATE_DUPLICATE_KEY) || text_equal(sqlstate, "55P03");
}

bool sqlstate_stops_writes(const char *sqlstate)
{
    static const char *const begins[] = {"2200H", "23", SQLSTATE_READ_ONLY, "53100", "54",
                                         "58",    "XX"};

    for (size_t i = 0; i < ARRAY_SIZE(begins); i++) {
        if (text_starts_with(sqlstate, begins[i])) {
            return !sqlstate_may_be_asked_for(sqlstate);
        }
    }
    return false;
}

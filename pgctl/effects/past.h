/*
 * pgctl/effects/past.h - what the samples of one server add up to, in periods of five seconds.
 *
 * A struct past begins with zeros. It lives in memory only, and its size is fixed: of too many
 * databases, clients or errors, those that were used least make room.
 */
#ifndef PGBATON_PGCTL_EFFECTS_PAST_H
#define PGBATON_PGCTL_EFFECTS_PAST_H

#include "pgctl/effects/sample.h"
#include "pgctl/effects/sqlstate.h"

#define PAST_PERIOD_MS   5000
#define PAST_RECENT      28  /* So many periods follow each other without a gap. */
#define PAST_PERIODS_MAX 148 /* The older ones are those in which clients worked unharmed. */
#define PAST_KINDS_MAX   8
#define PAST_CLIENTS_MAX 192
#define PAST_GLANCE      8 /* So many samples count as "at the same time". */

struct past_period {
    float written; /* Rows of transactions that have committed, as far as that can be told. */
    float read;
    float commits;
    float rollbacks;
    float errors[PAST_KINDS_MAX];
    uint32_t pids[PAST_KINDS_MAX];
    /* The most sessions that one sample had. */
    uint16_t working;
    uint16_t blocked; /* Behind a transaction that was in the way in the sample before, too. */
    uint16_t stuck;   /* These, and the slow ones of the roles that do the database's work. */
    bool is_harmed;   /* It belongs to an incident, so it says nothing about what is usual. */
};

/* One error of a database. Refused logins are a kind for each client. */
struct past_kind {
    bool is_used;
    char sqlstate[SAMPLE_SQLSTATE_SIZE];
    char message[SAMPLE_MESSAGE_SIZE];
    enum sqlstate_sort sort;
    uint32_t role; /* Keys of clients; 0: it has had no session. */
    uint32_t client;
    /* A run of refusals begins after a silence, or when they become many more. */
    uint64_t run_sample;
    uint64_t run_ms;
    uint64_t last_sample;
    uint32_t run_peak;
    uint32_t sessions_before; /* Of the client, when the run began. */
    bool began_with_loss;     /* A pool connects when it has lost a session. A stranger does not. */
};

/* A role in a database, from one address or from all. */
struct past_client {
    uint32_t key; /* 0: the place is free. */
    uint32_t database;
    char role[SAMPLE_NAME_SIZE];
    uint16_t sessions[PAST_GLANCE]; /* The newest sample comes first. */
    uint64_t seen_sample;
    uint64_t fresh_ms; /* When it last logged in. */
    float work;        /* Its part of the `work` of its database. */
};

struct past_database {
    struct sample_database last; /* Its name is "" if the place is free. */
    bool has_counters;
    uint32_t key;
    uint64_t seen_sample;
    struct past_period open;
    uint32_t period_count;
    struct past_period periods[PAST_PERIODS_MAX]; /* The newest comes first. */
    uint32_t quiet_periods;
    struct past_kind kinds[PAST_KINDS_MAX];
    float work; /* How often a session was seen working. Old sightings fade. */
    char wait[SAMPLE_WAIT_SIZE];
    struct sample_blocker blocker; /* The last one. It stays through a short gap. */
    uint64_t blocker_since_ms;
    uint64_t blocker_seen_ms;
    /* The judge's: when the last incident began, and when it last stood. */
    uint64_t incident_ms;
    uint64_t incident_seen_ms;
};

struct past {
    uint64_t now_ms;
    uint64_t samples;
    uint64_t period_end_ms;
    bool is_primary;
    uint64_t role_ms;      /* When that last changed; 0: never. */
    float committed_part;  /* Of the transactions that write. */
    uint32_t writes;       /* A bit for each period in which one has committed; bit 0 is open. */
    uint64_t inherited_ms; /* It was promoted then, and the old primary had written steadily. */
    struct past_database databases[SAMPLE_DATABASES_MAX];
    struct past_client clients[PAST_CLIENTS_MAX];
};

void past_add(struct past *past, const struct sample *sample);

/* NULL if it is not known. */
const struct past_client *past_client(const struct past *past, uint32_t key);

/* True if this role does a fair part of what the database's clients do. */
bool past_is_regular(const struct past_database *database, const struct past_client *role);

static inline uint32_t past_count_bits(uint32_t bits)
{
    uint32_t count = 0;

    for (; bits != 0; bits &= bits - 1) {
        count++;
    }
    return count;
}

static inline bool past_is_active(const struct past_period *period)
{
    return period->working != 0 || period->written >= 1;
}

#endif

/*
 * ha/events/recorder.h - watches ha/, and writes into the store of events what it sees. Pure.
 *
 * It only reads struct ha, and nothing there depends on it. So a bug here can make a record wrong,
 * but no decision. recorder.c follows the times without a primary, witness.c says what this node
 * knows about them, waits.c and requests.c follow commits that wait and what people have asked for,
 * and acts.c records everything else.
 */
#ifndef PGBATON_HA_EVENTS_RECORDER_H
#define PGBATON_HA_EVENTS_RECORDER_H

#include "ha/events/event.h"
#include "ha/ha.h"

/* What this daemon knows of the time without a primary that still lasts. */
struct recorder_outage {
    uint64_t since_ms;        /* 0: an earlier daemon saw it begin. */
    bool is_saved;            /* This daemon has put it into the file. */
    bool saw_start;           /* It saw the primary serve. */
    bool saw_grant;           /* It saw the next one prepare, so it did not learn of it late. */
    bool has_stopped;         /* On the old primary: PostgreSQL has not served all the time. */
    bool needed_recovery;     /* There too: its files were seen without a shutdown checkpoint. */
    uint64_t end_lsn;         /* The old primary has told that its WAL ends here; 0: it has not. */
    uint64_t obstacle_ms;     /* Since when there is a reason why no node takes over; 0: none. */
    char reason[HA_WHY_SIZE]; /* The present one, ... */
    uint64_t reason_ms;       /* ... and since when it holds. */
    uint64_t longest_ms;      /* How long the reason in the record has held. */
};

/* All zero is the state at the start of a daemon. */
struct recorder {
    uint64_t looked_ms;
    uint64_t stood_ms;     /* The daemon stood still for this long before this look; 0: no. */
    uint64_t served_epoch; /* The epoch that served at the last look; 0: none did. */
    uint64_t alive_ms;     /* The last sign that its primary served. */
    uint64_t refusing;     /* The port of this node has refused a connection since then. */
    struct recorder_outage outage;

    struct pg_long_work work; /* What that primary last knew of its long work, ... */
    uint64_t work_ms;         /* ... and when; 0: it has not told it. */

    uint64_t waiting_epoch; /* The commits of this new primary have not been acknowledged yet ... */
    uint64_t waiting_ms;    /* ... since it began to serve. */
    uint64_t waited_until_ms; /* When the newest primary had its first commit. */
    uint64_t stuck_ms; /* Since when those of a primary that has served wait; 0: they do not. */

    uint64_t pending_id;   /* The last request that this daemon has seen pending. */
    uint64_t requests_ms;  /* When the requests were last looked at. */
    uint64_t overtaken_id; /* The last one that a change ended before its time had come. */

    uint64_t ended_epoch; /* The WAL of this node's own primary of this epoch ... */
    uint64_t ended_lsn;   /* ... was found to end here. */
    uint64_t reviewed_ms;
    uint64_t inherited_epoch; /* The newest change that an earlier daemon of this node knew. */

    uint64_t stopped_start_id; /* This daemon has stopped this server while it lived. */
    uint64_t note_count;
    uint64_t action_id;      /* The last action that has a note ... */
    uint64_t action_note_id; /* ... and its note. */
    uint64_t suspended_wall_ms;
    enum ha_suspension_state suspended_state;

    struct event_store store;
};

/* Call this after ha_step(), at least before the daemon waits. In peace it does nearly nothing. */
void recorder_look(struct recorder *recorder, const struct ha *ha);

/* The daemon ends. If no primary serves, the next daemon is to know since when. */
void recorder_end(struct recorder *recorder, const struct ha *ha);

/* The machine of this node has answered that no daemon listens there. */
void recorder_refused(struct recorder *recorder, const struct ha *ha, uint64_t node);

/* Give it every note of ha/, and the result of every action. */
void recorder_noted(struct recorder *recorder, const struct ha *ha, const struct ha_note *note);
void recorder_done(
    struct recorder *recorder, const struct ha *ha, const struct pg_action_done *done);

/* Records something that has happened on this node, and returns the id of the note. It takes the
 * place of one like it that came shortly before. `duration_ms` is 0 if it has none. */
uint64_t recorder_act(
    struct recorder *recorder, const struct ha *ha, const char *kind, const char *text,
    uint64_t duration_ms);

/* The same for the crash of this node's primary of this epoch; 0: of its replica. */
void recorder_crash(
    struct recorder *recorder, const struct ha *ha, const char *kind, uint64_t epoch,
    const char *text);

/* Records a report of this node. It may be offered any number of times. */
void recorder_report(
    struct recorder *recorder, const struct ha *ha, const struct pg_lost_wal *wal,
    const char *directory);

/* Give it every answer of ha/ to a caller. */
void recorder_replied(struct recorder *recorder, const struct ha *ha, const struct ha_reply *reply);

/* Only the files of this folder use the rest. */

/* This node has just begun to serve after a change; and the look at each moment after that. */
void waits_begin(struct recorder *recorder, const struct ha *ha);
void waits_look(struct recorder *recorder, const struct ha *ha);

/* Records how a request has ended that was not carried out. */
void requests_look(struct recorder *recorder, const struct ha *ha);

/* Records the suspensions of the primary of this node. */
void acts_look(struct recorder *recorder, const struct ha *ha);

/* Adds to the open change what this node sees now of its cause, and of the candidates. */
void witness_look(struct recorder *recorder, const struct ha *ha);

/* Why the change to this grant has lost nothing, as far as this node has seen. */
enum event_proof witness_find_proof(
    const struct recorder *recorder, const struct ha *ha, const struct cluster_grant *grant);

/* Adds to the changes away from this node what it has learned since. */
void witness_review(struct recorder *recorder, const struct ha *ha);

#endif

/*
 * pgctl/local/local_uv.h - controls the real PostgreSQL of this node from the libuv loop.
 *
 * Everything is asynchronous. When facts change, events->facts gets a copy of the whole struct.
 * Each action ends with one events->done. Only one action runs at a time. The caller must not start
 * another one meanwhile, with two exceptions: STOP cancels the running action, and every action may
 * cancel a PREPARE_STOP. The old action then ends first, with the result CANCELLED.
 *
 * The guard starts the server and is its parent. If the daemon dies, the guard and PostgreSQL keep
 * running. local_open() finds them and takes them over.
 */
#ifndef PGBATON_PGCTL_LOCAL_LOCAL_UV_H
#define PGBATON_PGCTL_LOCAL_LOCAL_UV_H

#include <uv.h>

#include "base/status.h"
#include "conf/effective_json.h"
#include "pgctl/format/members.h"
#include "pgctl/pgctl.h"

struct local;

struct local_events {
    void (*facts)(void *owner, const struct pg_facts *facts);
    void (*done)(void *owner, const struct pg_action_done *done);
    /* A message for local_receive() of another node. The bytes are borrowed. It may get lost. */
    void (*send)(void *owner, uint64_t node, const uint8_t *bytes, uint32_t size);
    /* True, with a reason, if the first data directory must not be made. It may be NULL. */
    bool (*refuses_initdb)(void *owner, char why[PG_TEXT_SIZE]);
    /* Asks the cluster to make these lines its manual_rejects. The status is FULL if they do not
     * fit, and REFUSED if this node may not ask. It may be NULL. */
    enum status (*store_bans)(void *owner, const char *lines);
    void (*closed)(void *owner);
};

/*
 * The settings are borrowed until local_configure() or local_close(). `guard_path` is the path of
 * the guard program. The socket of the guard is in raft.data_dir. If no guard answers, this starts
 * one.
 */
MUST_CHECK enum status local_open(
    struct local **local, uv_loop_t *loop, const struct conf *conf,
    const struct conf_effective *effective, const char *guard_path,
    const struct local_events *events, void *owner, struct err *err);

void local_start(struct local *local, const struct pg_action *action);

/* Takes a message that events->send of another node has given; see pgctl/format/tail.h. */
void local_receive(struct local *local, uint64_t peer, const uint8_t *bytes, uint32_t size);

/* Tells the guard the new end of the lease. Call it after every completed round. */
void local_renew(struct local *local, uint64_t epoch, uint64_t fence_at_ms, uint64_t deadline_ms);

/* Says how long a lease can be. The guard refuses longer ones. Call it before a lease that may be
 * longer than the ones before. */
void local_limit_lease(struct local *local, uint64_t lease_ms);

/* Sets new settings. They take effect at the next RELOAD or start. */
void local_configure(
    struct local *local, const struct conf *conf, const struct conf_effective *effective);

/*
 * Asks PostgreSQL whether it would start with settings that are not in effect yet. `reasons` has a
 * line for each thing that is wrong, and is "" if nothing is, or if there is no data directory to
 * ask with. NULL: nobody knows, because the settings were changed meanwhile. The answer always
 * comes, and may come during this call. Until then `candidate` is borrowed.
 */
typedef void local_checked(void *owner, const char *reasons);
void local_check(
    struct local *local, const struct conf_effective *candidate, local_checked *answer,
    void *owner);

/* The same `reasons` for the settings in effect; NULL while PostgreSQL is being asked. */
const char *local_refusals(const struct local *local);

/* PostgreSQL could not be asked about the settings in effect, so it may refuse more of them. */
bool local_lacks_verdict(const struct local *local);

/*
 * Sets the replication slots that should exist. While the server is up, they are made, moved
 * forward and dropped in the background. Call this when members come or go, and every few seconds
 * with new positions.
 */
void local_set_slots(struct local *local, const struct pg_slots *slots);

/* Sets for which standbys the commits of this server wait. A running server is given the new rule
 * at once, and facts.sync_id tells when it follows it. */
void local_set_sync(struct local *local, const struct pg_sync *sync);

/* on_reload runs only if PostgreSQL's settings have changed, or after local_ask_reload(). */
void local_callback(
    struct local *local, enum pg_callback callback, const char *role, const char *scope);

/* Begins `spec` with the user and the variables that a callback has. */
struct run_spec;
void local_callback_spec(const struct local *local, struct run_spec *spec);

/* Brings the host names in pg_hba.conf up to date, see pgctl/datadir/hba_names_sys.h. It needs no
 * session, because those names may be what keeps the daemon out. False if no server runs: call it
 * again. */
MUST_CHECK bool local_renew_hba_names(struct local *local);

/* What takes the disk space of this server. It is known only while a disk is low. */
const struct sizes *local_sizes(const struct local *local);

/* The logical slots of this server, as they were some seconds ago at most. */
struct slot_figures;
const struct slot_figures *local_slot_figures(const struct local *local);

/* Tells clients.libraries_sum of the primary; 0: it is not known. Call it every few seconds. */
void local_compare_libraries(struct local *local, uint32_t primary_sum);

/* Tells whether the primary may write the record of pgctl/sql/sort_order.h. A daemon of 0.7.0 would
 * take a long one for a lower synchronous_commit. Call it every few seconds. */
void local_allow_sort_record(struct local *local, bool is_allowed);

/* A person has asked for the next reload. */
void local_ask_reload(struct local *local);

/* This node has the addresses of the primary (`vip`) while `epoch` serves; 0: it has none. */
void local_set_address(struct local *local, uint64_t epoch);
/* True if the interface of one of these addresses is down, or has no carrier. */
bool local_lacks_link(const struct local *local);

/* The process of the postmaster; 0: none runs. */
pid_t local_server_pid(const struct local *local);

/* The ssl_cert_file of the running server, wherever it was set; "": none, or not known. */
const char *local_server_certificate(const struct local *local);

/* Whether the cluster went on without this node. If so, the data directory says it until its server
 * follows a primary or becomes one. */
void local_set_left_behind(struct local *local, bool is_left_behind);

/* The data directory names these members from now on. They are written while a server runs. */
void local_set_members(struct local *local, const struct members *members);

/* The number by which backups name this cluster as their maker. */
void local_set_cluster(struct local *local, uint32_t cluster);

/* True if the cluster keeps a logical slot whose subscriber does not wait for the replicas. */
bool local_may_have_subscribers_ahead(const struct local *local);

/* The reports of transactions that only this node had, the newest first. */
const struct pg_lost_wal *local_lost(const struct local *local, uint32_t *count);

/* As sql_open(), for a session of the superuser at this node's server, which must be up. After a
 * failure `sql` is NULL. Close it before local_close(). */
struct sql;
struct sql_events;
MUST_CHECK enum status local_connect(
    struct local *local, const char *database, const struct sql_events *events, void *owner,
    struct sql **sql, struct err *err);

/* The user of this machine that PostgreSQL runs as. */
uint32_t local_user(const struct local *local);

/* Asks PostgreSQL for its status more often, because the primary is changing. */
void local_watch_closely(struct local *local, bool closely);

/* Call this again and again while the primary that this standby follows is about to stop. */
void local_expect_upstream_stop(struct local *local);

/* The primary has gone back to an old copy, so this standby must not follow it any more. The facts
 * show when its record says so. While an action runs, nothing happens. */
void local_mark_forked(struct local *local);

/* The same for the loss of WAL that the record has to name. */
void local_note_wal_loss(struct local *local, const struct pg_wal_loss *loss);

/* Tells the guard to end. This is for a daemon that ends after it has stopped PostgreSQL. The guard
 * refuses while a process of PostgreSQL is left. */
void local_dismiss_guard(struct local *local);

/* The first signal begins the time in which local_close() may archive the last WAL, and a second
 * one ends it. This may be called until events->closed. */
void local_note_stop_signal(struct local *local);

/* Leaves the guard and PostgreSQL as they are. At the end comes events->closed. */
void local_close(struct local *local);

#endif

/*
 * ha/member/member.h - what a node does with its own PostgreSQL. Only ha/ and its tests use it.
 */
#ifndef PGBATON_HA_MEMBER_MEMBER_H
#define PGBATON_HA_MEMBER_MEMBER_H

#include "ha/ha_impl.h"

/* standstill.c: a machine that was paused and does not know it. */
void standstill_watch_clocks(struct ha *ha);
/* True if the lease runs only by our own clock, because no round was completed since the wall clock
 * jumped. */
bool standstill_is_in_doubt(const struct ha *ha);
/* Why a writable PostgreSQL here has to end at once; NULL: it does not. */
const char *standstill_why_stop(const struct ha *ha);

/* postgres.c: what this node's PostgreSQL should do. */
void postgres_facts(struct ha *ha, const struct pg_facts *facts);
void postgres_done(struct ha *ha, const struct pg_action_done *done);
void postgres_tick(struct ha *ha);
bool postgres_is_measured(const struct ha *ha);
/* Where the WAL of the running server ends. The timeline is at least the one that its marker
 * proves. */
struct pg_position postgres_position(const struct ha *ha);
/* The newest epoch whose first commit is in its WAL. */
uint64_t postgres_marker(const struct ha *ha);
bool postgres_needs_bootstrap(const struct ha *ha);
/* True if this grant was for the files that are here, not for those of which they are a copy. */
bool postgres_was_granted_here(const struct ha *ha, const struct cluster_grant *grant);

/* True if the high-water mark of this data directory lies beyond `end_lsn` (rule 33). */
bool postgres_has_had_more(const struct ha *ha, uint64_t end_lsn);
/* This node could not become writable under its grant, so the leader has to choose another node. */
void postgres_give_up_grant(struct ha *ha, uint64_t epoch, const char *why);
/* This node must not even try to carry out its grant, for this reason. */
void postgres_refuse_grant(struct ha *ha, uint64_t epoch, const char *why);
/* How long this node must not be granted again after its failures. */
uint64_t postgres_rest_left(const struct ha *ha);
/* Fills the fields of this node's status on which the verdict of candidates_judge_again() depends.
 */
void postgres_fill_standing(const struct ha *ha, struct ha_status *status);

/* True if an initdb failed here. Then the other nodes may try theirs before this node tries it
 * again. */
bool postgres_initdb_failed(const struct ha *ha);
void postgres_applied(struct ha *ha);
void action_start(struct ha *ha, struct pg_action action, const char *why);
bool action_may_start(const struct ha *ha);
/* Stops the server, in place of any other action. It does nothing if a stop is already running. */
void action_stop_server(struct ha *ha, enum pg_stop how, const char *why);

/* datadir.c: what is wrong with the data directory. `asked` is a mask of enum flaw. */
/* Those of these flaws that it has. */
uint32_t datadir_judge(const struct ha *ha, uint32_t asked);
/* True if it has any of them. */
bool datadir_has(const struct ha *ha, uint32_t asked);
/* The sentence of the first one that it has; NULL: it has none of them. */
const char *datadir_explain(const struct ha *ha, uint32_t asked);
/* True if the last that wrote WAL into these files was their own server. */
bool datadir_wrote_last(const struct ha *ha);

/* snapshot.c: whether the WAL that this node wrote last is what the others have got (rule 45). */
/* A successor has got whole records up to here from these files; 0: none is known. */
uint64_t snapshot_sent_lsn(const struct ha *ha);
/* True if they have to be compared before they go on. Then this begins the action, if it can. */
bool snapshot_holds_back(struct ha *ha);
/* False if the comparison has failed, and is to be tried again. */
bool snapshot_take_result(struct ha *ha, const struct pg_action_done *done);
/* True if they may have rows that the cluster never had. */
bool snapshot_forbids_reads(const struct ha *ha);

/* unguarded.c: a writable server that no guard would end. */
bool unguarded_runs(const struct ha *ha);
/* True if this server is the last primary and has all that it wrote. Then it can be granted again
 * while it runs. */
bool unguarded_may_go_on(const struct ha *ha);
void unguarded_tick(struct ha *ha);

/* stay.c: a primary that has ended, and what a change of primary would lose. */
void stay_watch(struct ha *ha);
/* True if somebody else has stopped the last primary that served, which ran on this node. */
bool stay_is_by_hand(const struct ha *ha);
/* Why the primary that has ended on this node should start here again. */
enum ha_stay stay_find(const struct ha *ha);

/* overdue.c: a grantee that does not serve yet. */
/* Call this when the grantee starts PostgreSQL as a primary. */
void overdue_note_start(struct ha *ha);
/* Gives the grant up if its work stands still or a better way is ready, and returns true then. */
MUST_CHECK bool overdue_gives_up(struct ha *ha);
/* The same when another time than primary_start_timeout is over, and only for a better way. */
void overdue_give_way(struct ha *ha, const char *why);

/* unfit.c: a primary that lives and cannot serve. */
enum unfit_remedy {
    UNFIT_BEAR, /* Leave it as it is. It is fit, or a stop would not help. */
    UNFIT_STOP, /* Stop it in fast mode, so that its standbys get all of its WAL. */
    UNFIT_KILL,
};
/* What the grantee should do with the server that it runs. */
enum unfit_remedy unfit_choose_remedy(struct ha *ha);
/* True if the server has been unfit to serve for too long. */
bool unfit_is_known(const struct ha *ha, uint64_t now_ms);
/* True if it has refused every log-in for too long. That alone does not make it unfit. */
bool unfit_refuses(const struct ha *ha, uint64_t now_ms);
/* True if this standby refuses every log-in, a restart ends that, and it is its turn. */
bool unfit_restart_cures(const struct ha *ha);
/* Notes that the primary of this node has died. True if it has died too often and must give way. */
bool unfit_note_death(struct ha *ha);
void unfit_tick(struct ha *ha);
/* True if the primary is to give way and no signal would end it. Then it sends no rounds. */
bool unfit_lets_lease_end(const struct ha *ha);

/* slow_disks.c: storage that is slow on all machines. */
/* How long a sync takes on this node, at least; 0: it is not known. */
uint64_t slow_disks_own_ms(const struct ha *ha);
/* True if the primary is slow, and this standby should time its own disk. */
bool slow_disks_is_time_wanted(const struct ha *ha);
/* True if this primary is SILENT for a reason that no failover and no restart would cure. */
bool slow_disks_excuse(const struct ha *ha);

/* damage.c: a standby that ends again and again. */
void damage_tick(struct ha *ha);
/* True if its files are the reason, and nothing is lost if they are replaced. */
bool damage_is_found(const struct ha *ha);
/* True if it has rested long enough since it ended. */
bool damage_may_start(const struct ha *ha);
/* A standby is about to start. True if it is to be observed. */
MUST_CHECK bool damage_note_start(struct ha *ha);
/* Notes that a clone or rewind has replaced its files. */
void damage_note_copy(struct ha *ha);
/* True if it has streamed and kept up for some time. One whose WAL the upstream does not continue
 * says for a moment that it streams. */
bool damage_holds(const struct ha *ha);
/* True if it has to stop, so that its next start has the usual log again. */
bool damage_ends_observation(const struct ha *ha);
void damage_note_unobserved(struct ha *ha); /* It is stopped for that. */

/* supply.c: whether this replica gets WAL. */
void supply_tick(struct ha *ha);
/* True if the primary writes, but this replica has received nothing from it for a while. */
bool supply_is_cut_off(const struct ha *ha, uint64_t now_ms);
/* True if clients should not read here: it is cut off, it has diverged from the primary, or it
 * lacks WAL and has never got any. */
bool supply_is_stale(const struct ha *ha, uint64_t now_ms);
/* True if it cannot know how old its data are: for 30 s it has had no WAL, no primary or standby
 * leader, and no majority of the voters. */
bool supply_is_isolated(const struct ha *ha, uint64_t now_ms);
/* True if this replica wants to be cloned, because it needs WAL that the
 * primary has removed, or its files are damaged. */
bool supply_wishes(const struct ha *ha);
/* True from the beginning of this clone until the copy runs. */
bool supply_is_being_cloned(const struct ha *ha);
/* True if the copy is not made yet. */
bool supply_needs_copy(const struct ha *ha);
/* True if it is the turn of this node for such a clone. */
bool supply_has_turn(const struct ha *ha);
void supply_begin_clone(struct ha *ha);
void supply_clone_ended(struct ha *ha, bool succeeded);
/* Notes that a copy was made. If this one does not stream either, the next one has to wait, and
 * longer each time. */
void supply_note_copy(struct ha *ha);
bool supply_may_copy(const struct ha *ha);
/* True if this other node is the running primary, or streams from it. */
bool supply_runs_with_whole_data(const struct ha *ha, uint64_t node);
/* The reason of this clone for the log; `otherwise` unless it is for lack of disk space. */
const char *supply_why_cloned(const struct ha *ha, const char *otherwise);
/* True if a clone may delete the files first: two other nodes of this cluster have whole data. */
bool supply_has_spare_copies(const struct ha *ha);
/* True if the files may have the only copy of some commits, and so go only with `reinit`. */
bool supply_keeps_commits(const struct ha *ha);
/* Why a rewind or clone that nobody has asked for has to wait; NULL: it may begin. */
const char *supply_why_held_back(const struct ha *ha, enum pg_action_kind kind);
/* True if it has to wait. Then `why_failed` says why. */
bool supply_holds_back(struct ha *ha, enum pg_action_kind kind);

/* --- tail.c --- */

/* True if this standby fetches what it lacks of the primary's WAL, now or when PostgreSQL dies
 * there. */
bool tail_may_fetch(const struct ha *ha);
/* Begins with this if it is time, and returns true then. An action must be possible. */
bool tail_fetch(struct ha *ha);

/* --- cascade.c --- */

void cascade_tick(struct ha *ha);
/* The node from which this replica is to stream: the primary, or the one that its tag names. */
uint64_t cascade_choose(const struct ha *ha);
/* True if this replica streams from another one, or is about to. Then commits do not wait for it.
 */
bool cascade_is_wanted(const struct ha *ha);
/* True if other replicas may be copied from this one, or stream from it. */
bool cascade_is_source(const struct ha *ha, uint64_t node);
void cascade_collect(const struct ha *ha, struct findings *found);

/* --- copies.c --- */

void copies_tick(struct ha *ha);
/* True if this replica has to restart now, for copies of logical slots. */
MUST_CHECK bool copies_begin_restart(struct ha *ha);
/* True from then until it streams again, unless that fails or takes long. Its status says so. */
bool copies_is_restarting(const struct ha *ha);
/* True if that restart has waited for long, because no other replica can take this one's place. */
bool copies_is_held(const struct ha *ha);
/* True if `other` restarts before this replica when both want to. */
bool copies_goes_first(const struct ha *ha, const struct ha_status *other);

/* --- update.c --- */

void update_tick(struct ha *ha);
/* True if this replica has to restart now, because it cannot load its WAL receiver. */
MUST_CHECK bool update_begin_restart(struct ha *ha);
/* What its status says of that restart. */
enum ha_update_turn update_turn(const struct ha *ha);

/* --- hold.c --- */

/* The primary asks all nodes to hold their clients back. Call it in each step until it returns
 * true: clients wait, or the time for this is over. */
MUST_CHECK bool hold_ask(struct ha *ha);
bool hold_is_asked(const struct ha *ha);
void hold_withdraw(struct ha *ha); /* The primary does not stop after all. */
void hold_done(struct ha *ha); /* PgBouncer of this node holds its clients back, or is silent. */
void hold_tick(struct ha *ha);
/* What the primary says; NULL: this node does not know who it is. */
const struct ha_status *hold_find_primary(const struct ha *ha);

/* --- logins.c --- */

/* Before a planned stop, first for PgBouncer's port. Call it in each step until it returns true:
 * new logins wait there, or they are not to wait, or the time for this is over. */
MUST_CHECK bool logins_hold(struct ha *ha, enum ha_port port);
bool logins_precede_stop(const struct ha *ha); /* They wait, and this primary still serves. */
bool logins_delay_stop(const struct ha *ha);   /* ... and its stop waits for nothing else. */
void logins_let_go(struct ha *ha);
void logins_quiet(struct ha *ha, enum ha_port port);
bool logins_need_daemon(const struct ha *ha); /* It has to send them on to the next primary. */
bool logins_keep_balancers_off(const struct ha *ha);
void logins_tick(struct ha *ha);

/* local.c: requests that concern only this node. */
void local_ask(struct ha *ha, const struct ha_local *local);
void local_tick(struct ha *ha);
void local_restart_failed(struct ha *ha, const char *why);
/* Takes the result of PREPARE_STOP on a standby. */
void local_trial_done(struct ha *ha, const struct pg_action_done *done);
/* Gives PostgreSQL its new settings, if no other action is needed. */
void local_plan_reload(struct ha *ha);

/* planned.c */
/* Why the primary should stop, as planned; NULL: nobody wants that. */
const char *planned_why_stop(const struct ha *ha);
/* What takes long is done first, and then the stop begins. /primary answers 200 until then. */
void planned_prepare(struct ha *ha, const char *why);
/* Nobody wants a stop now. This ends the preparation of one whose request is gone. */
void planned_call_off(struct ha *ha);

/* grantee.c, standby.c: the two halves of postgres.c. */
void grantee_plan(struct ha *ha);
/* Begins a planned stop of the primary, after which the next epoch may go to any node. */
void grantee_stop(struct ha *ha, const char *why);
/* Turns that stop into an immediate one when it has taken too long. */
void grantee_press_stop(struct ha *ha);
/* True if the lease is long enough to begin something under it. */
bool grantee_has_lease(const struct ha *ha);
/* An action that gives the guard the deadline of the lease. */
struct pg_action grantee_action(const struct ha *ha, enum pg_action_kind kind);
/* How long a planned stop may take before it becomes an immediate one. */
uint64_t grantee_stop_patience(const struct ha *ha);
void standby_plan(struct ha *ha);
/* What the standby leader does: it follows the primary outside of this cluster. */
void standby_lead(struct ha *ha);
#define HA_REMOTE_NAME "the primary of standby_cluster"
/* True if another node has all that is in the files of this standby. */
bool standby_has_nothing_of_its_own(const struct ha *ha);
/* True if its server runs, tells this position, and may have WAL behind it that nobody has read. */
bool standby_may_have_more(const struct ha *ha, uint64_t lsn);

/* `primary` is the server that it is to follow next; NULL: there is none. */
void standby_start(struct ha *ha, const struct pg_upstream *primary, const char *why);

/* slots.c, callbacks.c */
void slots_tick(struct ha *ha);
enum ha_member_role member_role_now(const struct ha *ha);
void callbacks_tick(struct ha *ha);

/* pledge.c: what a node does while the grant is revoked. */
void pledge_plan(struct ha *ha);
/* Under another node's grant, whose replay hangs: starts a stopped server, so that it can take
 * over. False if there is nothing to do. */
bool pledge_stands_by(struct ha *ha);

/* upstream.c: the server that a standby follows or copies. */
/* Finds the grantee, or for a standby leader the primary outside. False if it cannot be followed
 * yet. */
bool upstream_find(const struct ha *ha, struct pg_upstream *upstream);
void upstream_find_remote(const struct ha *ha, struct pg_upstream *upstream);
/* Fills in which member the upstream is, and where its PostgreSQL is reached. */
void upstream_set_server(struct pg_upstream *upstream, const struct cluster_member *member);
void upstream_choose_clone_source(const struct ha *ha, struct pg_upstream *upstream);
/* False for a moment while a member is not heard yet: it may have the tag clonefrom. */
bool upstream_may_choose_clone_source(const struct ha *ha);
/* From where this standby would follow; lsn 0: nobody knows. */
struct pg_position upstream_own_end(const struct ha *ha);
/* Tells the standby to follow this primary, perhaps through the member that its tag names. */
void upstream_follow(struct ha *ha, const struct pg_upstream *primary);
bool upstream_is_followed(const struct ha *ha, const struct pg_upstream *primary);

/* paused.c: PostgreSQL of this node in a paused cluster. */
/* Sets `wants_new_pause` and `guard_refuses_pause`. */
void pause_report(const struct ha *ha, struct ha_status *status);
/* Does what the pause asks for. True if nothing else may be done with PostgreSQL of this node. */
MUST_CHECK bool pause_plan(struct ha *ha);
/* True if a standby that somebody else has started may go on as it is. */
bool pause_keeps_foreign(const struct ha *ha);
void pause_done(struct ha *ha, const struct pg_action_done *done);

#endif

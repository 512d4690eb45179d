/*
 * ha/state/status_fields.h - the one list of the fields of struct ha_status. It says under which
 * key a field travels, and whether its change is sent at once.
 */
#ifndef PGBATON_HA_STATE_STATUS_FIELDS_H
#define PGBATON_HA_STATE_STATUS_FIELDS_H

#include <stdbool.h>

#include "ha/state/message.h"

/*
 * X(when, kind, key, member), and for an enum E(when, key, member, its last value, the value that
 * stands for an unknown one). A key is never used for another purpose. A change is sent
 *
 *   AT_ONCE
 *   IN_CHANGE  at once while the primary changes, because that depends on what each node has
 *   WHEN_OVER  at once when a countdown begins or ends
 *   LATER      with the next status, which leaves within a second
 *
 * message_msgpack.c has some more keys, which it makes of the findings.
 */
#define STATUS_FIELDS(X, E)                                                               \
    X(AT_ONCE, UINT, "start", start_id)                                                   \
    X(LATER, UINT, "started", start_wall_ms)                                              \
    X(LATER, UINT, "number", number)                                                      \
    X(AT_ONCE, MEMBER, "member.", member)                                                 \
    X(AT_ONCE, UINT, "log.epoch", log_epoch)                                              \
    X(LATER, UINT, "applied", applied_index)                                              \
    X(AT_ONCE, BOOL, "checked", position_checked)                                         \
    X(AT_ONCE, UINT, "suspects", suspects_epoch)                                          \
    X(WHEN_OVER, UINT, "wait", wait_left_ms)                                              \
    E(AT_ONCE, "data", data, PG_DATA_BROKEN, PG_DATA_UNKNOWN)                             \
    E(AT_ONCE, "run", run, PG_RUN_DYING, PG_RUN_UNKNOWN)                                  \
    X(AT_ONCE, UINT, "system", system_identifier)                                         \
    X(AT_ONCE, BOOL, "writable", writable)                                                \
    X(AT_ONCE, UINT, "writable.epoch", writable_epoch)                                    \
    X(AT_ONCE, BOOL, "recovery", in_recovery)                                             \
    X(AT_ONCE, BOOL, "left_alone", left_alone)                                            \
    X(AT_ONCE, UINT, "timeline", position.timeline)                                       \
    X(IN_CHANGE, UINT, "lsn", position.lsn)                                               \
    X(IN_CHANGE, UINT, "received", received_lsn)                                          \
    X(IN_CHANGE, UINT, "replayed", replayed_lsn)                                          \
    X(IN_CHANGE, INT, "replayed.wall", replayed_wall_ms)                                  \
    X(AT_ONCE, BOOL, "receiver", receiver_running)                                        \
    X(AT_ONCE, BOOL, "streaming", streaming)                                              \
    X(AT_ONCE, BOOL, "paused", replay_paused)                                             \
    X(AT_ONCE, BOOL, "restores", restores_wal)                                            \
    X(AT_ONCE, BOOL, "alone", commits_alone)                                              \
    X(AT_ONCE, UINT, "bypassed", bypassed_lsn)                                            \
    X(AT_ONCE, UINT, "old_copy", old_copy_wall_ms)                                        \
    X(AT_ONCE, UINT, "loss", wal_loss.wall_ms)                                            \
    X(AT_ONCE, UINT, "loss.epoch", wal_loss.epoch)                                        \
    X(AT_ONCE, UINT, "loss.lsn", wal_loss.lsn)                                            \
    X(AT_ONCE, BOOL, "loss.kept", wal_loss.is_kept)                                       \
    X(AT_ONCE, BOOL, "loss.unchecked", is_wal_unchecked)                                  \
    X(LATER, BOOL, "primary", was_primary)                                                \
    X(AT_ONCE, BOOL, "clone.wanted", wants_clone)                                         \
    X(AT_ONCE, BOOL, "full", lacks_space)                                                 \
    X(AT_ONCE, BOOL, "full.whole", is_full_but_whole)                                     \
    X(LATER, UINT, "size.data", clone_size.data_bytes)                                    \
    X(LATER, UINT, "size.tablespaces", clone_size.tablespace_bytes)                       \
    X(AT_ONCE, UINT, "marker", marker_epoch)                                              \
    X(AT_ONCE, UINT, "follows", follows_epoch)                                            \
    X(LATER, SENTENCE, "progress", progress)                                              \
    X(LATER, UINT, "progressed", progressed_ago_ms)                                       \
    X(AT_ONCE, UINT, "pledged", pledged_epoch)                                            \
    X(AT_ONCE, POSITION, "pledged.", pledged_position)                                    \
    X(AT_ONCE, BOOL, "lost_wal", lost_wal)                                                \
    X(AT_ONCE, BOOL, "reset", was_reset)                                                  \
    X(LATER, BOOL, "torn", torn)                                                          \
    X(AT_ONCE, BOOL, "more", may_have_more)                                               \
    X(LATER, BOOL, "replay_stands", replay_stands)                                        \
    X(AT_ONCE, BOOL, "replay.hangs", replay_hangs)                                        \
    X(LATER, BOOL, "replay.held", replay_held)                                            \
    X(LATER, UINT, "replay.rate", replay_rate)                                            \
    X(LATER, UINT, "replay.stood", replay_stood_ms)                                       \
    X(AT_ONCE, BOOL, "new_pause", wants_new_pause)                                        \
    X(LATER, BOOL, "no_pause", guard_refuses_pause)                                       \
    X(AT_ONCE, UINT, "ready", ready_epoch)                                                \
    X(AT_ONCE, POSITION, "ready.", ready_at)                                              \
    X(AT_ONCE, UINT, "refused", refused_epoch)                                            \
    X(AT_ONCE, UINT, "stopped", stopped.epoch)                                            \
    X(AT_ONCE, BOOL, "stopped.planned", stopped.planned)                                  \
    X(AT_ONCE, BOOL, "stopped.restart", stopped.restart)                                  \
    E(AT_ONCE, "stopped.stay", stopped.stay, HA_STAY_UNKNOWN, HA_STAY_UNKNOWN)            \
    X(AT_ONCE, POSITION, "stopped.", stopped.end)                                         \
    X(AT_ONCE, BOOL, "stopped.final", stopped.end_final)                                  \
    X(AT_ONCE, UINT, "stopped.redo", stopped.redo_bytes)                                  \
    X(AT_ONCE, BOOL, "stopped.fenced", stopped.fenced)                                    \
    X(AT_ONCE, BOOL, "suspend.can", suspension.possible)                                  \
    E(AT_ONCE, "suspend", suspension.state, HA_SUSPENSION_UNKNOWN, HA_SUSPENSION_UNKNOWN) \
    X(AT_ONCE, UINT, "suspend.epoch", suspension.epoch)                                   \
    X(AT_ONCE, UINT, "suspend.since", suspension.since_wall_ms)                           \
    X(AT_ONCE, UINT, "suspend.lasted", suspension.lasted_ms)                              \
    X(AT_ONCE, BOOL, "suspend.clock", suspension.by_clock)                                \
    X(AT_ONCE, UINT, "suspend.resumed", suspension.resumed_count)                         \
    X(AT_ONCE, UINT, "suspend.killed", suspension.killed_count)                           \
    X(AT_ONCE, UINT, "guarded", guarded_epoch)                                            \
    X(AT_ONCE, UINT, "guarded.pause", guarded_pause)                                      \
    X(AT_ONCE, UINT, "unfit", unfit_epoch)                                                \
    X(LATER, UINT, "disk.sync", disk_sync_ms)                                             \
    X(AT_ONCE, UINT, "lacked", lacked_tablespaces)                                        \
    X(AT_ONCE, SENTENCE, "unfit.why", why_unfit)                                          \
    X(AT_ONCE, BOOL, "novote", novote)                                                    \
    X(AT_ONCE, BOOL, "nofailover", nofailover)                                            \
    X(AT_ONCE, INT, "priority", failover_priority)                                        \
    X(AT_ONCE, BOOL, "noloadbalance", noloadbalance)                                      \
    X(AT_ONCE, BOOL, "clonefrom", clonefrom)                                              \
    X(AT_ONCE, BOOL, "nostream", nostream)                                                \
    X(AT_ONCE, BOOL, "fetches", may_fetch)                                                \
    X(AT_ONCE, TEXT, "replicatefrom", replicatefrom)                                      \
    X(AT_ONCE, UINT, "upstream", upstream)                                                \
    X(AT_ONCE, BOOL, "nosync", nosync)                                                    \
    X(AT_ONCE, INT, "sync.priority", sync_priority)                                       \
    X(AT_ONCE, BOOL, "bootstrap", can_bootstrap)                                          \
    X(AT_ONCE, BOOL, "config", has_first_config)                                          \
    X(AT_ONCE, BOOL, "config.kept", has_kept_config)                                      \
    X(AT_ONCE, BOOL, "config.damaged", is_kept_config_damaged)                            \
    X(AT_ONCE, BOOL, "shut_out", shut_out)                                                \
    X(AT_ONCE, BOOL, "crashing", is_crashing)                                             \
    X(AT_ONCE, BOOL, "restored", restored)                                                \
    X(AT_ONCE, BOOL, "watchdog.failed", watchdog_failed)                                  \
    X(AT_ONCE, UINT, "rings", guard_rings)                                                \
    X(AT_ONCE, UINT, "server", server_version)                                            \
    E(AT_ONCE, "state", state, HA_STATE_SUSPENDED, HA_STATE_UNKNOWN)                      \
    E(AT_ONCE, "role", role, HA_ROLE_STANDBY_LEADER, HA_ROLE_UNKNOWN)                     \
    X(AT_ONCE, BOOL, "pending", pending_restart)                                          \
    X(LATER, BOOL, "reloading", reloading)                                                \
    X(AT_ONCE, BOOL, "leaving", leaving)                                                  \
    X(AT_ONCE, BOOL, "awaits_release", awaits_release)                                    \
    X(AT_ONCE, BOOL, "lingers", lingers)                                                  \
    X(LATER, UINT, "log.index", log_index)                                                \
    X(WHEN_OVER, UINT, "heard_primary", heard_primary_ms)                                 \
    X(WHEN_OVER, UINT, "era.age", era_age_ms)                                             \
    X(AT_ONCE, BOOL, "era.unserved", era_unserved)                                        \
    X(AT_ONCE, UINT, "awaited_voter", awaited_voter)                                      \
    X(AT_ONCE, BOOL, "stopping", stopping)                                                \
    X(AT_ONCE, SENTENCE, "preparing", preparing)                                          \
    X(AT_ONCE, UINT, "successor", successor)                                              \
    X(AT_ONCE, UINT, "patient", patient_request)                                          \
    X(AT_ONCE, UINT, "restart.at", restart.at_wall_ms)                                    \
    X(LATER, BOOL, "restart.pending", restart.pending_only)                               \
    X(LATER, TEXT, "restart.role", restart.role)                                          \
    X(LATER, UINT, "restart.below", restart.below_version)                                \
    X(LATER, UINT, "restart.timeout", restart.timeout_ms)                                 \
    X(AT_ONCE, UINT, "hold", hold)                                                        \
    X(AT_ONCE, BOOL, "pooler", has_pooler)                                                \
    X(AT_ONCE, UINT, "held", held)                                                        \
    X(AT_ONCE, UINT, "failed", failed_epoch)                                              \
    X(WHEN_OVER, UINT, "rest", rest_ms)                                                   \
    X(AT_ONCE, SENTENCE, "failed.why", why_failed)                                        \
    X(AT_ONCE, SENTENCE, "nobody.why", no_grant_reason)                                   \
    X(AT_ONCE, TEXT, "pending.reason", pending_restart_reason)                            \
    X(LATER, TEXT, "slots", permanent_slots)                                              \
    X(LATER, UINT, "slots.count", permanent_slot_count)                                   \
    X(AT_ONCE, UINT, "unmade", unmade_slots.names_crc)                                    \
    X(AT_ONCE, UINT, "unmade.0", unmade_slots.bits[0])                                    \
    X(AT_ONCE, UINT, "unmade.1", unmade_slots.bits[1])                                    \
    X(AT_ONCE, UINT, "unmade.2", unmade_slots.bits[2])                                    \
    X(AT_ONCE, UINT, "unmade.3", unmade_slots.bits[3])                                    \
    X(AT_ONCE, TEXT, "archive.gap", archive_gap)                                          \
    X(LATER, POSITION, "unarchived.", unarchived)                                         \
    X(AT_ONCE, BOOL, "slots.wait", slots_wait)                                            \
    X(AT_ONCE, BOOL, "slots.unready", slots_unready)                                      \
    X(LATER, BOOL, "stream_refused", stream_refused)                                      \
    X(LATER, TEXT, "slots.risked", risked_slots.first)                                    \
    X(LATER, UINT, "slots.risked.count", risked_slots.count)                              \
    X(LATER, BOOL, "slots.idle", slots_late)                                              \
    X(LATER, BOOL, "slots.consumed", slots_consumed)                                      \
    X(LATER, BOOL, "slots.spare_feedback", slots_spare_feedback)                          \
    X(LATER, TEXT, "slots.lone", lone_slot)                                               \
    X(LATER, UINT, "backups.looked", backups.looked_wall_ms)                              \
    X(LATER, UINT, "backups.oldest", backups.oldest_wall_ms)                              \
    X(LATER, UINT, "backups.last", backups.last_wall_ms)                                  \
    X(LATER, BOOL, "backups.running", backups.is_running)                                 \
    X(LATER, UINT, "backups.verified", backups.verified_wall_ms)                          \
    X(LATER, BOOL, "backups.damaged", backups.is_damaged)                                 \
    X(LATER, BOOL, "backups.known", backups.windows.are_known)                            \
    X(LATER, BOOL, "backups.open", backups.windows.is_open)                               \
    X(LATER, UINT, "backups.windows", backups.windows.count)                              \
    X(LATER, UINT, "backups.from.0", backups.windows.items[0].from_wall_ms)               \
    X(LATER, UINT, "backups.to.0", backups.windows.items[0].to_wall_ms)                   \
    X(LATER, UINT, "backups.from.1", backups.windows.items[1].from_wall_ms)               \
    X(LATER, UINT, "backups.to.1", backups.windows.items[1].to_wall_ms)                   \
    X(LATER, UINT, "backups.from.2", backups.windows.items[2].from_wall_ms)               \
    X(LATER, UINT, "backups.to.2", backups.windows.items[2].to_wall_ms)                   \
    X(LATER, UINT, "backups.from.3", backups.windows.items[3].from_wall_ms)               \
    X(LATER, UINT, "backups.to.3", backups.windows.items[3].to_wall_ms)                   \
    X(LATER, UINT, "repo1.flags", backups.repositories[0].flags)                          \
    X(LATER, UINT, "repo1.looked", backups.repositories[0].looked_wall_ms)                \
    X(LATER, UINT, "repo1.last", backups.repositories[0].last_wall_ms)                    \
    X(LATER, UINT, "repo1.from", backups.repositories[0].window.from_wall_ms)             \
    X(LATER, UINT, "repo1.to", backups.repositories[0].window.to_wall_ms)                 \
    X(LATER, UINT, "repo2.flags", backups.repositories[1].flags)                          \
    X(LATER, UINT, "repo2.looked", backups.repositories[1].looked_wall_ms)                \
    X(LATER, UINT, "repo2.last", backups.repositories[1].last_wall_ms)                    \
    X(LATER, UINT, "repo2.from", backups.repositories[1].window.from_wall_ms)             \
    X(LATER, UINT, "repo2.to", backups.repositories[1].window.to_wall_ms)                 \
    X(LATER, UINT, "repo3.flags", backups.repositories[2].flags)                          \
    X(LATER, UINT, "repo3.looked", backups.repositories[2].looked_wall_ms)                \
    X(LATER, UINT, "repo3.last", backups.repositories[2].last_wall_ms)                    \
    X(LATER, UINT, "repo3.from", backups.repositories[2].window.from_wall_ms)             \
    X(LATER, UINT, "repo3.to", backups.repositories[2].window.to_wall_ms)                 \
    X(LATER, UINT, "repo4.flags", backups.repositories[3].flags)                          \
    X(LATER, UINT, "repo4.looked", backups.repositories[3].looked_wall_ms)                \
    X(LATER, UINT, "repo4.last", backups.repositories[3].last_wall_ms)                    \
    X(LATER, UINT, "repo4.from", backups.repositories[3].window.from_wall_ms)             \
    X(LATER, UINT, "repo4.to", backups.repositories[3].window.to_wall_ms)                 \
    X(LATER, UINT, "tested.passed", restore_test.passed_wall_ms)                          \
    X(LATER, UINT, "tested.took", restore_test.took_ms)                                   \
    X(LATER, UINT, "tested.failed", restore_test.failed_wall_ms)                          \
    X(LATER, UINT, "tested.refused", restore_test.refused_wall_ms)                        \
    X(LATER, BOOL, "slots.has_failover", has_failover_slots)                              \
    X(AT_ONCE, UINT, "slots.failover", failover_slots)                                    \
    X(LATER, UINT, "confirmed.0", confirmed[0])                                           \
    X(LATER, UINT, "confirmed.1", confirmed[1])                                           \
    X(LATER, UINT, "confirmed.2", confirmed[2])                                           \
    X(LATER, UINT, "confirmed.3", confirmed[3])                                           \
    X(LATER, UINT, "confirmed.4", confirmed[4])                                           \
    X(LATER, UINT, "confirmed.5", confirmed[5])                                           \
    X(LATER, UINT, "confirmed.6", confirmed[6])                                           \
    X(LATER, UINT, "confirmed.7", confirmed[7])                                           \
    X(LATER, UINT, "confirmed.8", confirmed[8])                                           \
    X(LATER, UINT, "confirmed.9", confirmed[9])                                           \
    X(LATER, UINT, "confirmed.10", confirmed[10])                                         \
    X(LATER, UINT, "confirmed.11", confirmed[11])                                         \
    X(LATER, UINT, "confirmed.12", confirmed[12])                                         \
    X(LATER, UINT, "confirmed.13", confirmed[13])                                         \
    X(LATER, UINT, "confirmed.14", confirmed[14])                                         \
    X(LATER, UINT, "confirmed.15", confirmed[15])                                         \
    X(LATER, BOOL, "obstacle.stands", clients.are_shut_out)                               \
    X(AT_ONCE, BOOL, "obstacle.lasts", clients.ranks_last)                                \
    X(AT_ONCE, UINT, "wrong_rows", clients.wrong_rows)                                    \
    X(LATER, BOOL, "vip.known", clients.knows_vip)                                        \
    X(LATER, TEXT, "vip", clients.vip)                                                    \
    X(AT_ONCE, TEXT, "vip.here", clients.vip_here)                                        \
    X(LATER, UINT, "access", clients.access_sum)                                          \
    X(LATER, UINT, "access.count", clients.access_count)                                  \
    X(LATER, UINT, "access.source", clients.access_source)                                \
    X(LATER, TEXT, "altered", clients.altered)                                            \
    X(LATER, BOOL, "altered.recorded", clients.records_parameters)                        \
    X(LATER, TEXT, "own_parameters", clients.own_parameters)                              \
    X(LATER, UINT, "update.version", clients.installed_version)                           \
    X(AT_ONCE, UINT, "update.turn", clients.update_turn)                                  \
    X(LATER, UINT, "libraries", clients.libraries_sum)                                    \
    X(LATER, UINT, "crashes", clients.crashes)                                            \
    X(LATER, BOOL, "no_writes", clients.lacks_writes)                                     \
    X(AT_ONCE, BOOL, "sorts_differently", clients.sorts_differently)                      \
    X(LATER, UINT, "work", clients.long_work.state)                                       \
    X(LATER, UINT, "work.count", clients.long_work.count)                                 \
    X(LATER, UINT, "work.indexes", clients.long_work.index_count)                         \
    X(LATER, TEXT, "work.text", clients.long_work.text)                                   \
    X(LATER, TEXT, "libc", clients.libc)                                                  \
    X(LATER, TEXT, "tls.names", clients.tls_names)                                        \
    X(LATER, UINT, "ports.open", clients.ports_open)                                      \
    X(LATER, UINT, "ports.closed", clients.ports_closed)                                  \
    X(LATER, UINT, "apis.closed", clients.apis_closed)                                    \
    X(AT_ONCE, TEXT, "findings", findings.records)                                        \
    X(AT_ONCE, BOOL, "stores_lost", stores_lost)                                          \
    X(AT_ONCE, TEXT, "tags", tags)                                                        \
    X(AT_ONCE, TEXT, "version", version)

/* True if `now` differs so from `sent` that it has to leave at once. */
bool status_is_news(
    const struct ha_status *sent, const struct ha_status *now, bool primary_changes);

#endif

/*
 * tests/fake/raft_cluster.h - a few nodes of the real core and driver in one process. The network
 * loses, duplicates, delays and reorders messages. The disks lose at a crash what was not synced.
 * After every event the safety properties of Raft are checked.
 *
 * This is for the tests of raft/. The whole program has its own simulator. The seed determines
 * everything. A check that fails prints its name and ends the program. With TRACE in the
 * environment everything that happens is printed.
 */
#ifndef PGBATON_TESTS_FAKE_RAFT_CLUSTER_H
#define PGBATON_TESTS_FAKE_RAFT_CLUSTER_H

#include "base/prng.h"
#include "raft/driver.h"
#include "tests/fake/disk.h"

#define CLUSTER_NODES_MAX   7
#define CLUSTER_PACKETS_MAX 4096
#define CLUSTER_LOG_MAX     8192 /* Indexes and terms that a run may reach. */

struct raft_cluster_packet {
    uint64_t due_ms;
    uint64_t from;
    uint64_t to;
    size_t size;
    uint8_t *bytes;
};

struct raft_cluster_node {
    struct raft_cluster *cluster;
    uint32_t number; /* Place in the cluster's list. */
    char address[32];
    uint64_t id;
    uint64_t claim; /* Its first claim, from the next start on; 0: none. */
    bool joins_only;
    bool adopts;
    uint64_t seeds_awaited_until_ms;
    bool up;
    bool wipe;    /* It lost its memory in the last step, so it is emptied and started again. */
    bool removed; /* The test has asked for its removal. */
    void *memory;
    struct raft *raft;
    struct driver driver;
    struct driver_held *held;
    struct store store;
    bool disk_stuck; /* Writes begin, but do not end. */
    struct disk disk;
    struct disk old_disk; /* As raft_cluster_copy_disk() found it. */
    uint64_t state_hash;  /* The state machine: a hash over what was applied. */
    uint64_t applied_index;
    uint32_t notes[RAFT_NOTE_KINDS]; /* How often each was given, over all starts. */
};

/* In percent and in milliseconds. */
struct raft_cluster_weather {
    uint32_t loss;
    uint32_t twice;
    uint64_t delay_min_ms;
    uint64_t delay_max_ms;
    uint64_t disk_min_ms;
    uint64_t disk_max_ms;
};

struct raft_cluster {
    uint64_t seed;
    struct prng prng;
    uint64_t now_ms;
    struct raft_cluster_weather weather;
    uint32_t node_count;
    struct raft_cluster_node nodes[CLUSTER_NODES_MAX];
    bool blocked[CLUSTER_NODES_MAX][CLUSTER_NODES_MAX]; /* From, to. */
    uint32_t packet_count;
    struct raft_cluster_packet packets[CLUSTER_PACKETS_MAX];
    uint64_t next_value;    /* Data of the next proposal. */
    bool admits;            /* Leaders add empty strangers as learners and promote them. */
    uint64_t snapshot_each; /* Entries behind the snapshot at which the next is taken; 0: never. */

    /* What has happened on any node. */
    uint64_t committed_count;
    struct {
        uint64_t term;
        uint64_t hash;
        uint64_t state_hash;           /* After it. */
        uint64_t decided_term;         /* Of the node that applied it first. */
    } committed[CLUSTER_LOG_MAX];      /* By index. */
    uint64_t leaders[CLUSTER_LOG_MAX]; /* Incarnation, by term. */
    uint64_t steps;
};

/* Makes `count` empty nodes that list each other. None of them is up. The cluster is on the
 * heap. */
struct raft_cluster *raft_cluster_create(uint32_t count, uint64_t seed);
void raft_cluster_destroy(struct raft_cluster *cluster);

/* Adds an empty node that lists the others. The nodes that are up do not list it. */
struct raft_cluster_node *raft_cluster_add_node(struct raft_cluster *cluster);

void raft_cluster_start(struct raft_cluster_node *node);
void raft_cluster_start_all(struct raft_cluster *cluster);
/* Cuts the power. What was not synced is lost, except for a random number of the oldest writes. */
void raft_cluster_crash(struct raft_cluster_node *node);
void raft_cluster_wipe(struct raft_cluster_node *node); /* Of a node that is down. */
void raft_cluster_copy_disk(struct raft_cluster_node *node);
/* Puts that copy back on a node that is down: only the store, or the whole machine with its
 * mark. */
void raft_cluster_roll_back(struct raft_cluster_node *node, bool whole_machine);

void raft_cluster_block(struct raft_cluster *cluster, uint32_t from, uint32_t to, bool blocked);
void raft_cluster_isolate(struct raft_cluster *cluster, uint32_t number, bool isolated);
void raft_cluster_heal(struct raft_cluster *cluster);

/* These run for this time, or until there is a leader that is ready and that every voter which is
 * up follows. */
void raft_cluster_run(struct raft_cluster *cluster, uint64_t span_ms);
struct raft_cluster_node *raft_cluster_run_to_leader(
    struct raft_cluster *cluster, uint64_t limit_ms);

struct raft_cluster_node *raft_cluster_leader(
    struct raft_cluster *cluster); /* Of the highest term, or NULL. */

struct driver_result raft_cluster_feed(struct raft_cluster_node *node, struct raft_event event);
struct driver_result raft_cluster_propose(struct raft_cluster_node *node);
struct driver_result raft_cluster_request(
    struct raft_cluster_node *node, enum raft_event_kind kind, uint64_t member_id);

/* True if every node that is up has applied `index`. */
bool raft_cluster_all_applied(const struct raft_cluster *cluster, uint64_t index);
uint32_t raft_cluster_notes(const struct raft_cluster *cluster, enum raft_note_kind kind);

#endif

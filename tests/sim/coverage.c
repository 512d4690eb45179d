/*
 * What was reached at all: notes, commands, results, and the edges of state machines. A fault or
 * a turn that no seed ever came to is one that nothing was shown about.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "raft/note_text.h"
#include "tests/fake/raft_trace.h"
#include "tests/sim/world.h"

#define ROLES      3 /* Of Raft. */
#define PHASES     4 /* Of the replicated state. */
#define STATE_SIZE 40

struct coverage *coverage;

void coverage_add(struct coverage *to, const struct coverage *from)
{
    uint64_t *sums = (uint64_t *)to;
    const uint64_t *numbers = (const uint64_t *)from;

    _Static_assert(sizeof *to % sizeof *sums == 0, "a coverage is an array of numbers");
    for (size_t i = 0; i < sizeof *to / sizeof *sums; i++) {
        sums[i] += numbers[i];
    }
}

/* --- State machines --- */

static void find_states(const struct sim_node *node, uint32_t states[SIM_MACHINES])
{
    const struct cluster *cluster = ha_cluster(node->ha);
    const uint32_t phase = (uint32_t)cluster->phase;

    states[SIM_MACHINE_ROLE] = (uint32_t)raft_role(node->raft) * PHASES + phase;
    states[SIM_MACHINE_GRANT] = (cluster->last.node == node->id ? PHASES : 0) + phase;
    states[SIM_MACHINE_SERVER] = (uint32_t)node->pg.server;
}

static uint32_t count_states(enum sim_machine machine)
{
    switch (machine) {
    case SIM_MACHINE_ROLE:
        return ROLES * PHASES;
    case SIM_MACHINE_GRANT:
        return 2 * PHASES;
    case SIM_MACHINE_SERVER:
        return PG_MODEL_ORPHANS + 1;
    case SIM_MACHINES:
        break;
    }
    UNREACHABLE();
}

static const char *machine_name(enum sim_machine machine)
{
    static const char *const names[SIM_MACHINES] = {
        [SIM_MACHINE_ROLE] = "role and phase",
        [SIM_MACHINE_GRANT] = "phase and grantee",
        [SIM_MACHINE_SERVER] = "PostgreSQL",
    };

    return names[machine];
}

static void name_state(enum sim_machine machine, uint32_t state, char *name, size_t size)
{
    const char *const phase = cluster_phase_name((enum cluster_phase)(state % PHASES));

    switch (machine) {
    case SIM_MACHINE_ROLE:
        (void)snprintf(
            name, size, "%s/%s", raft_role_name((enum raft_role)(state / PHASES)), phase);
        return;
    case SIM_MACHINE_GRANT:
        (void)snprintf(name, size, "%s/%s", phase, state / PHASES == 0 ? "not it" : "it");
        return;
    case SIM_MACHINE_SERVER:
        (void)snprintf(name, size, "%s", pg_model_server_name((enum pg_model_server)state));
        return;
    case SIM_MACHINES:
        break;
    }
    UNREACHABLE();
}

void coverage_observe(struct sim_node *node)
{
    uint32_t states[SIM_MACHINES];

    if (node->up) {
        find_states(node, states);
        for (uint32_t i = 0; i < SIM_MACHINES; i++) {
            if (node->observed && states[i] != node->states[i]) {
                coverage->edges[i][node->states[i]][states[i]]++;
            }
            node->states[i] = states[i];
        }
    }
    node->observed = node->up; /* A daemon that starts comes from nowhere. */
}

/* A phase only moves on, and moves while the log does: not with the step to a candidate, nor with
 * the one to a leader. An edge that is left out here is counted all the same if it is seen. */
static bool is_possible(enum sim_machine machine, uint32_t from, uint32_t to)
{
    const uint32_t role = from / PHASES;
    const uint32_t next_role = to / PHASES;
    const bool phase_moves = from % PHASES != to % PHASES;

    switch (machine) {
    case SIM_MACHINE_ROLE:
        return (to % PHASES != CLUSTER_NONE || !phase_moves) &&
               (next_role == RAFT_FOLLOWER || (role == RAFT_LEADER && next_role == RAFT_LEADER) ||
                (next_role == role + 1 && !phase_moves));
    case SIM_MACHINE_GRANT:
        return to % PHASES != CLUSTER_NONE && from != PHASES + CLUSTER_NONE;
    case SIM_MACHINE_SERVER:
        return to == PG_MODEL_GONE ||
               (from == PG_MODEL_GONE
                    ? to == PG_MODEL_STARTING
                    : to > from && !(from == PG_MODEL_STARTING && to == PG_MODEL_PROMOTING) &&
                          !(from == PG_MODEL_RECOVERY && to == PG_MODEL_WRITABLE));
    case SIM_MACHINES:
        break;
    }
    UNREACHABLE();
}

/* --- For people --- */

struct tally {
    uint32_t reached;
    uint32_t all;
    bool in_line; /* Something in this line was not reached. */
};

static void count_one(struct tally *tally, const char *what, const char *name, uint64_t count)
{
    tally->all++;
    if (count > 0) {
        tally->reached++;
        return;
    }
    if (tally->in_line) {
        (void)printf("; %s", name);
    } else {
        (void)printf("never reached: %s: %s", what, name);
    }
    tally->in_line = true;
}

static void end_line(struct tally *tally)
{
    if (tally->in_line) {
        (void)printf("\n");
    }
    tally->in_line = false;
}

static void end_tally(struct tally *tally, const char *what)
{
    end_line(tally);
    (void)printf("reached: %s: %u of %u\n", what, tally->reached, tally->all);
    *tally = (struct tally){0, 0, false};
}

static void report_notes(struct tally *tally)
{
    for (int kind = HA_NOTE_NONE + 1; kind < HA_NOTE_KINDS; kind++) {
        /* All nodes here are of one version. */
        if (kind != HA_NOTE_UNKNOWN_COMMAND && kind != HA_NOTE_TOO_OLD) {
            count_one(
                tally, "notes of ha", ha_note_text((enum ha_note_kind)kind),
                coverage->ha_notes[kind]);
        }
    }
    end_tally(tally, "notes of ha");
    for (int kind = RAFT_NOTE_NONE + 1; kind < RAFT_NOTE_KINDS; kind++) {
        count_one(
            tally, "notes of raft", raft_note_kind_text((enum raft_note_kind)kind),
            coverage->raft_notes[kind]);
    }
    end_tally(tally, "notes of raft");
}

static void report_kinds(struct tally *tally)
{
    for (int kind = COMMAND_NONE + 1; kind < COMMAND_KINDS; kind++) {
        count_one(
            tally, "commands", command_name((enum command_kind)kind), coverage->commands[kind]);
    }
    end_tally(tally, "commands");
    for (int verdict = 1; verdict <= LEASE_REFUSE_WAIT; verdict++) {
        count_one(
            tally, "refusals of rounds", lease_verdict_name((enum lease_verdict)verdict),
            coverage->verdicts[verdict]);
    }
    end_tally(tally, "refusals of rounds");
    for (int fault = 0; fault < SIM_FAULTS; fault++) {
        count_one(tally, "faults", fault_name((enum sim_fault)fault), coverage->faults[fault]);
    }
    end_tally(tally, "faults");
}

const char *coverage_step_name(enum sim_step step)
{
    static const char *const names[SIM_STEPS] = {
        [SIM_STEP_PROPOSED] = "proposed",
        [SIM_STEP_BESIDE] = "decided beside the old one",
        [SIM_STEP_TOLD] = "told to PostgreSQL",
        [SIM_STEP_IN_EFFECT] = "in effect",
        [SIM_STEP_ALONE_PROPOSED] = "proposed alone",
        [SIM_STEP_ALONE] = "alone",
    };

    return names[step];
}

static void report_sync(struct tally *tally)
{
    static const char *const changes[SIM_CHANGES] = {
        [SIM_CHANGE_GRANT] = "a death with the rule of a grant",
        [SIM_CHANGE_MODE] = "a death with a rule that switches the mode on or off",
        [SIM_CHANGE_NUMBER] = "a death with a rule that has another number",
        [SIM_CHANGE_JOIN] = "a death with a rule that has more standbys",
        [SIM_CHANGE_LEAVE] = "a death with a rule that has fewer standbys",
        [SIM_CHANGE_SWAP] = "a death with a rule that has other standbys",
    };
    static const char *const cases[SIM_CASES] = {
        [SIM_CASE_COUNT] = "synchronous_node_count changes",
        [SIM_CASE_STRICT] = "synchronous_mode_strict changes",
        [SIM_CASE_NOSYNC] = "a standby with nosync is left out",
        [SIM_CASE_PRIORITY] = "a standby with a lower sync_priority is left out",
        [SIM_CASE_LAG] = "a standby past maximum_lag_on_syncnode is left out",
        [SIM_CASE_RECOVERY_LASTS] = "a long recovery goes on beside slow replicas",
        [SIM_CASE_RECOVERY_LOSES] = "slow replicas catch up during a long recovery",
        [SIM_CASE_HUNG_REPLAY] = "a promotion whose replay hangs gives way",
        [SIM_CASE_QUICK] = "a primary is suspected before ttl/2",
        [SIM_CASE_SHUTDOWN] = "a majority starts after a shutdown",
        [SIM_CASE_ERA_FAILOVER] = "a failover without a quorum",
        [SIM_CASE_ERA_KEEPS] = "recover keeps a node",
        [SIM_CASE_ERA_ADVISED] = "an era begins on the node that list names",
        [SIM_CASE_ERA_UNSERVED] = "an era that never served stops the old primary",
        [SIM_CASE_ERA_REFUSED] = "a retired node refuses recover",
        [SIM_CASE_ERA_REINIT] = "data of an older era wait for reinit",
        [SIM_CASE_LONE_REINIT] = "a primary that committed alone waits for reinit",
        [SIM_CASE_SLOW_DISK] = "service comes back on slow disks",
        [SIM_CASE_SHORT_OUTAGE] = "all links are down for about a second",
        [SIM_CASE_CROSS_SITE] = "synchronous_cross_site passes over a standby",
        [SIM_CASE_SITE_FORECAST] = "a site is lost after its forecast",
        [SIM_CASE_SNAPSHOT_MEMORY] = "a suspended primary returns to a snapshot with memory",
    };

    for (int change = 0; change < SIM_CHANGES; change++) {
        for (int step = SIM_STEP_NONE + 1; step < SIM_STEPS; step++) {
            count_one(
                tally, changes[change], coverage_step_name((enum sim_step)step),
                coverage->deaths[change][step]);
        }
        end_line(tally);
    }
    end_tally(tally, "deaths in changes of the synchronous rule");
    for (int i = 0; i < SIM_CASES; i++) {
        count_one(tally, "synchronous modes", cases[i], coverage->cases[i]);
    }
    end_tally(tally, "synchronous modes");
    count_one(tally, "suspensions", "a thaw in the same epoch", coverage->thaws[0]);
    count_one(tally, "suspensions", "a thaw in the next epoch", coverage->thaws[1]);
    end_tally(tally, "suspensions");
    count_one(tally, "forecasts", "nothing is lost", coverage->forecasts[FORECAST_OK]);
    count_one(tally, "forecasts", "commits may be lost", coverage->forecasts[FORECAST_RISK]);
    count_one(tally, "forecasts", "no node takes over", coverage->forecasts[FORECAST_NONE]);
    end_tally(tally, "forecasts");
}

static void report_actions(struct tally *tally)
{
    for (int kind = PG_ACTION_NONE + 1; kind <= PG_ACTION_TAKE_BACK; kind++) {
        for (int result = PG_RESULT_OK; result <= PG_RESULT_DIVERGED; result++) {
            count_one(
                tally, pg_action_name((enum pg_action_kind)kind),
                pg_result_name((enum pg_result)result), coverage->actions[kind][result]);
        }
        end_line(tally);
    }
    end_tally(tally, "results of actions");
}

static void report_edges(struct tally *tally, enum sim_machine machine)
{
    for (uint32_t from = 0; from < count_states(machine); from++) {
        char name[STATE_SIZE];
        char edges[STATE_SIZE + 40];

        name_state(machine, from, name, sizeof name);
        (void)snprintf(edges, sizeof edges, "%s: from %s to", machine_name(machine), name);
        for (uint32_t to = 0; to < count_states(machine); to++) {
            const uint64_t count = coverage->edges[machine][from][to];

            if (from != to && (count > 0 || is_possible(machine, from, to))) {
                name_state(machine, to, name, sizeof name);
                count_one(tally, edges, name, count);
            }
        }
        end_line(tally);
    }
    end_tally(tally, machine_name(machine));
}

void coverage_report(void)
{
    struct tally tally = {0, 0, false};

    report_notes(&tally);
    report_kinds(&tally);
    report_sync(&tally);
    report_actions(&tally);
    for (uint32_t i = 0; i < SIM_MACHINES; i++) {
        report_edges(&tally, (enum sim_machine)i);
    }
}

// Reads the open views of the node that has served this page. The page knows nothing else.

/**
 * @typedef {object} Member Of GET /cluster.
 * @property {string} name
 * @property {string} role
 * @property {string} state
 * @property {string} api_url
 * @property {string} [site]
 * @property {string} [host]
 * @property {number} [port]
 * @property {number} [timeline]
 * @property {string} [upstream]
 * @property {string} [lsn]
 * @property {number | "unknown"} [lag]
 * @property {number | "unknown"} [replay_lag]
 * @property {{bytes: number, ms: number, text: string}} [slow_replay]
 * @property {string} [problem]
 * @property {"warning" | "wrong"} [problem_level]
 * @property {string} [vip] The addresses that it has now.
 * @property {string} [progress]
 * @property {boolean} [pending_restart]
 * @property {Record<string, unknown>} [pending_restart_reason]
 * @property {{schedule: string}} [scheduled_restart]
 * @property {Record<string, unknown>} [tags]
 */

/**
 * @typedef {object} Forecast
 * @property {"ok" | "risk" | "none" | "no_primary"} state
 * @property {string | null} primary
 * @property {string | null} successor
 * @property {string} text
 * @property {string | null} reason
 * @property {string | null} help
 * @property {number | null} bytes_at_risk
 * @property {number} replay_ms
 * @property {boolean} slow_replay
 * @property {boolean} slots_at_risk
 * @property {number | null} unarchived_bytes
 * @property {number} voters
 * @property {number} nodes_may_fail
 * @property {{name: string, eligible: boolean, chosen: boolean, text: string, lag_bytes: number | null}[]} candidates
 * @property {number} [votes] Of the whole cluster.
 * @property {Site[]} [sites] Only if the members differ in their site.
 */

/**
 * @typedef {object} Site What would happen if it were lost.
 * @property {string} name
 * @property {number} votes
 * @property {Forecast["state"]} state
 * @property {string} text
 * @property {string | null} help It has one if the writes would stop.
 */

/**
 * @typedef {object} Finding
 * @property {string} code
 * @property {"note" | "warning" | "wrong"} level
 * @property {string} [member] Without one it is about the cluster.
 * @property {string} text
 * @property {string} [remedy]
 * @property {string} [subject]
 * @property {boolean} [accepted]
 * @property {boolean} [urgent] It harms the cluster, and not only one replica.
 */

/**
 * @typedef {object} Cluster
 * @property {Finding[]} [findings] The worst one comes first.
 * @property {Finding[]} [outlook] These leave the verdict alone.
 * @property {number} [findings_left_out]
 * @property {string} scope
 * @property {Member[]} members
 * @property {string} [problem]
 * @property {boolean} [pause]
 * @property {{at: string, to?: string, site?: string}} [scheduled_switchover]
 * @property {{level: "ok" | "warning" | "wrong"}} [verdict]
 * @property {Forecast} [forecast]
 * @property {{last?: string, restorable_since?: string, running: boolean, verified?: string,
 *     tested?: {time: string, duration_ms: number, member: string},
 *     windows?: {from: string, to: string, open: boolean}[]}} [backup]
 * @property {object[]} [losses]
 */

/**
 * @typedef {object} State
 * @property {string} name
 * @property {string} version
 * @property {number} time_ms
 * @property {{number: number}} epoch
 * @property {{runs: boolean}} lease
 * @property {{name: string, voter: boolean, fresh: boolean, heard_ago_ms?: number}[]} members
 */

/**
 * @typedef {object} ClusterEvent
 * @property {string} kind
 * @property {number} time_ms
 * @property {number | null} epoch
 * @property {string | null} node
 * @property {string} text
 * @property {{label: string, text: string}[]} lines
 * @property {boolean} [ongoing]
 * @property {boolean} [standby_cluster]
 * @property {string} [cause]
 * @property {boolean | null} [planned] It is null if nobody knows, and for the first primary.
 * @property {string | null} [from]
 * @property {string | null} [to]
 * @property {{state: "none" | "possible" | "certain"} | null} [loss]
 */

/**
 * @typedef {object} Lag
 * @property {number} time_ms
 * @property {number} step_ms
 * @property {{name: string, receive_lag: (number | null)[], replay_lag: (number | null)[]}[]} members
 */

/** @typedef {{cluster: Cluster, state: State}} Present */

const ANSWER_MS = 3000;
const NODE = location.pathname.replace(/ui\/?$/, "");

/** The node has answered, but not with the view. */
export class Refusal extends Error {}

/** @param {string} view */
async function get(view) {
    const answer = await fetch(location.origin + NODE + view, {
        cache: "no-store",
        signal: AbortSignal.timeout(ANSWER_MS),
    });
    if (!answer.ok) {
        const isSentence = answer.headers.get("Content-Type")?.startsWith("text/plain");
        throw new Refusal(isSentence ? await answer.text() : `HTTP status ${answer.status}`);
    }
    return answer.json();
}

/** @returns {Promise<Present>} */
export async function readPresent() {
    const [cluster, state] = await Promise.all([get("cluster"), get("state")]);
    return { cluster, state };
}

/** @returns {Promise<ClusterEvent[]>} The newest one first. */
export async function readEvents() {
    return (await get("events")).events;
}

/** @returns {Promise<Lag>} */
export function readLag() {
    return get("lag");
}

/** @param {Cluster} cluster */
export function leaderOf(cluster) {
    return cluster.members.find((member) => member.role.endsWith("leader"));
}

/** @param {Cluster} cluster */
export function titleOf(cluster) {
    return leaderOf(cluster)?.role === "standby_leader" ? "standby leader" : "primary";
}

/**
 * @param {Member} member
 * @returns {import("./dom.js").Level}
 */
export function levelOf(member) {
    if (member.state === "unknown" || /stopped|crashed|failed/.test(member.state)) {
        return "wrong";
    }
    if (member.problem || member.state === "suspended") {
        return member.problem_level ?? "warning";
    }
    /* A replica that only runs gets no WAL. */
    const needsNoWal = member.role === "leader" || member.role === "witness";
    return (needsNoWal ? ["running"] : ["streaming", "in archive recovery"]).includes(member.state) ? "good" : "busy";
}

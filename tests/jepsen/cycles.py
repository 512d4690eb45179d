"""Finds and names cycles among transactions that depend on each other.

The kinds of edges are those of Adya: ww (the second writes the next version), wr (the second reads
what the first wrote) and rw (the second overwrites what the first read). An edge rt says that the
first had ended before the second began.
"""

import collections

KINDS = frozenset(("ww", "wr", "rw", "rt"))

# Further demands on a cycle. Snapshot isolation allows only cycles with two rw edges in a row.
ONE_RW = "one more edge is rw"
RW_APART = "no rw edge follows another one"

# A cycle has the first name that fits: the kinds of its edges, and what else is demanded.
NAMES = (
    ("G0", {"ww"}, None),
    ("G1c", {"ww", "wr"}, None),
    ("G-single", {"ww", "wr"}, ONE_RW),
    ("G-nonadjacent", {"ww", "wr", "rw"}, RW_APART),
    ("G2-item", {"ww", "wr", "rw"}, None),
    ("G0-realtime", {"ww", "rt"}, None),
    ("G1c-realtime", {"ww", "wr", "rt"}, None),
    ("G-single-realtime", {"ww", "wr", "rt"}, ONE_RW),
    ("G-nonadjacent-realtime", KINDS, RW_APART),
    ("G2-item-realtime", KINDS, None),
)

# So many nodes are looked at in the search for a cycle with one rw edge.
PATIENCE = 2_000_000


def order_in_time(edges, spans):
    """Adds rt edges between nodes with these (start, end). An end of None is unknown.

    To link all pairs would take n*n edges. So each end gets a node of its own, a tick. It leads to
    the next tick and to all nodes that start before that one.
    """
    ends = collections.deque(sorted((e, node) for node, (_, e) in enumerate(spans) if e is not None))
    for start, node in sorted((start, node) for node, (start, _) in enumerate(spans)):
        while ends and ends[0][0] < start:
            tick = len(edges)
            if tick > len(spans):
                edges[-1].append((tick, "rt"))
            edges[ends.popleft()[1]].append((tick, "rt"))
            edges.append([])
        if len(edges) > len(spans):
            edges[-1].append((node, "rt"))


def components(edges, kinds):
    """The groups of two or more nodes that all reach each other (Tarjan, without recursion)."""
    index = [0] * len(edges)  # When a node was reached first, from 1; a node that is done has DONE.
    low = [0] * len(edges)
    done = len(edges) + 1
    count = 0
    stack, found = [], []
    for root in range(len(edges)):
        work = [] if index[root] else [(root, None)]
        while work:
            node, rest = work.pop()
            if rest is None:
                count += 1
                index[node] = low[node] = count
                stack.append(node)
                rest = iter(edges[node])
            for other, kind in rest:
                if kind in kinds and index[other] == 0:
                    work += [(node, rest), (other, None)]
                    break
                if kind in kinds and index[other] < low[node]:
                    low[node] = index[other]
            else:
                if low[node] == index[node]:
                    group = []
                    while not group or group[-1] != node:
                        group.append(stack.pop())
                        index[group[-1]] = done
                    if len(group) > 1:
                        found.append(group)
                if work:
                    low[work[-1][0]] = min(low[work[-1][0]], low[node])
    return found


def part(edges, group):
    """The edges inside a group, whose nodes get new numbers."""
    number = {node: i for i, node in enumerate(group)}
    return [[(number[o], kind) for o, kind in edges[node] if o in number] for node in group]


class Search:
    """Looks for paths until its patience is over."""

    def __init__(self, edges, patience):
        self.edges = edges
        self.left = patience

    def path(self, first, last, kinds):
        """A shortest way as [(kind, node), ...], None if there is none. `last` may be `first`."""
        before = {}
        queue = collections.deque([first])
        while queue and self.left > 0:
            self.left -= 1
            node = queue.popleft()
            for other, kind in self.edges[node]:
                if kind in kinds and other not in before:
                    before[other] = node, kind
                    if other == last:
                        return way_back(before, first, last)
                    queue.append(other)
        return None

    def with_one_rw(self, kinds):
        """A cycle of `kinds` and one rw edge, None if there is none."""
        found = [(n, o) for n, edges in enumerate(self.edges) for o, kind in edges if kind == "rw"]
        # A late reader of something old is the most likely culprit.
        for node, other in sorted(found, key=lambda edge: edge[1] - edge[0]):
            if rest := self.path(other, node, kinds):
                return [("rw", other), *rest]
        return None


def way_back(before, first, last):
    steps = []
    node = last
    while not steps or node != first:
        previous, kind = before[node]
        steps.append((kind, node))
        node = previous
    return steps[::-1]


def any_cycle(edges, kinds):
    """The steps of a cycle of `kinds`, None if there is none. One search finds it, or none can."""
    groups = components(edges, kinds)
    return Search(edges, len(edges) + 1).path(groups[0][0], groups[0][0], kinds) if groups else None


def with_rw_apart(edges, kinds):
    """The same without two rw edges in a row.

    Each node gets a twin, to which the rw edges lead, and from which none leaves.
    """
    count = len(edges)
    nodes = [[(o + count if kind == "rw" else o, kind) for o, kind in own] for own in edges]
    twins = [[edge for edge in own if edge[1] != "rw"] for own in edges]
    steps = any_cycle(nodes + twins, kinds)
    return steps and [(kind, node % count) for kind, node in steps]


def name(edges, allowed):
    """The name of a cycle in a part where all reach each other, and its steps; or None."""
    for title, kinds, demand in NAMES:
        if title in allowed:
            continue
        if demand is ONE_RW:
            # This search is slow, and may give up. Then the cycle gets the next name.
            exists = with_rw_apart(edges, kinds | {"rw"})
            steps = exists and Search(edges, PATIENCE).with_one_rw(kinds)
        else:
            steps = (with_rw_apart if demand is RW_APART else any_cycle)(edges, kinds)
        if steps:
            return title, steps
    return None


def find(edges, nodes, allowed=()):
    """(name, [node, kind, node, kind, ...]) for each group of nodes that has a cycle.

    Cycles with the names in `allowed` are passed over. Nodes from `nodes` on are ticks, which are
    left out of the answer.
    """
    for group in map(sorted, components(edges, KINDS)):
        named = name(part(edges, group), allowed)
        if named is None:
            continue
        title, steps = named
        shown = []
        for kind, number in steps:
            if group[number] < nodes:
                shown += [kind, group[number]]
        yield title, shown

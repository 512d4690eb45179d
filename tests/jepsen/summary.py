"""Prints what drills have found as tables in Markdown: summary.py build/drill/*.edn"""

import collections
import pathlib
import statistics
import sys

import history
import service


def seconds(values):
    """Median and maximum of times in ns."""
    if not values:
        return "-"
    return f"{statistics.median(values) / 1e9:.2f} / {max(values) / 1e9:.2f}"


def print_counts(counts):
    """`counts` has a Counter of the kinds of faults for each drill."""
    print(f"| fault | {' | '.join(counts)} |\n|---|{'---|' * len(counts)}")
    for name in sorted(set().union(*counts.values())):
        print(f"| {name} | {' | '.join(str(count[name]) for count in counts.values())} |")
    print(f"| all | {' | '.join(str(count.total()) for count in counts.values())} |\n")


def main(paths):
    gaps, returns = collections.defaultdict(list), collections.defaultdict(list)
    kinds, verdicts = collections.Counter(), collections.Counter()
    counts = collections.defaultdict(collections.Counter)
    for path in map(pathlib.Path, paths):
        operations, notes = history.read(path)
        kinds.update(o.type for o in operations)
        text = path.with_suffix(".txt")
        verdicts[text.read_text().split()[0] if text.exists() else "not finished"] += 1
        for episode in service.episodes(operations, notes):
            counts[path.stem.rpartition("-")[0]].update(name for name, _ in episode.faults)
            fault, victim = episode.faults[0]
            name = f"{fault}, {victim.split()[0]}" if len(episode.faults) == 1 else "several"
            if episode.whole:
                gaps[name].append(episode.gap)
                returns[name].append(episode.whole - episode.heal)
    print(", ".join(f"{count} {name}" for name, count in verdicts.items()), end="; ")
    print(f"{kinds['ok']} acknowledged, {kinds['fail']} refused, {kinds['info']} unknown\n")
    print_counts(counts)
    print("| fault | times | longest time without a write | all members stream again |")
    print("|---|---|---|---|")
    for name in sorted(gaps):
        print(f"| {name} | {len(gaps[name])} | {seconds(gaps[name])} | {seconds(returns[name])} |")


if __name__ == "__main__":
    main(sys.argv[1:])

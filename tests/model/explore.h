/*
 * tests/model/explore.h - explicit-state search: breadth-first, random walks for what does not fit,
 * and walks after whose faults service has to come back.
 *
 * A model M provides
 *   M::state                        plain bytes, all padding zero
 *   M::init(state &)
 *   M::steps(const state &, emit)   emit(const state &next, uint32_t step, const char *fault) for
 *                                   each next state; fault is NULL, or what the step itself breaks
 *   M::violation(const state &)     NULL, or what is broken
 *   M::describe(const state &, step)  a line for people
 *   M::weight(const state &, step, calm)  how likely a random walk takes it; calm: after the faults
 *
 * and for walks after whose faults service has to come back
 *   M::end_faults(state &)          none happens from now on
 *   M::lose_node(state &)           but this last one
 *   M::serves(const state &)
 *   M::is_whole(const state &)      it serves, and has nothing left to repair
 *   M::is_spent(const state &)      the bounds end this run, so it shows nothing
 *   M::show(const state &)          prints it
 *
 * Visited states are kept as 64-bit hashes: two that collide would be taken for one. With 50
 * million states the chance that this hides anything is one in ten thousand.
 */
#ifndef PGBATON_TESTS_MODEL_EXPLORE_H
#define PGBATON_TESTS_MODEL_EXPLORE_H

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <string>
#include <vector>

/* Counted, not timed: a run is the same on every machine. */
struct bounds {
    size_t states = 4000000; /* Some 400 bytes each. Of random runs: steps. */
    uint64_t seed = 1;
    int walk_steps = 0; /* Of each random run; 0: breadth-first. */
    int back_steps = 0; /* After the last fault, until service has to be back; 0: not asked. */
    int calm_steps = 0; /* Before it, until the cluster has to be whole; 0: it may be the next. */
};

static uint64_t mix(uint64_t hash)
{
    hash ^= hash >> 32;
    hash *= 0xd6e8feb86659fd93ull;
    hash ^= hash >> 32;
    hash *= 0xd6e8feb86659fd93ull;
    return hash ^ (hash >> 32);
}

static uint64_t hash_bytes(const void *bytes, size_t size)
{
    const uint8_t *next = static_cast<const uint8_t *>(bytes);
    uint64_t hash = 0x9e3779b97f4a7c15ull ^ size;
    uint64_t word;

    for (; size >= sizeof word; size -= sizeof word, next += sizeof word) {
        memcpy(&word, next, sizeof word);
        hash = mix(hash ^ word) + 0x9e3779b97f4a7c15ull;
    }
    word = 0;
    memcpy(&word, next, size);
    hash = mix(hash ^ word);
    return hash != 0 ? hash : 1;
}

/* Open addressing; 0 is an empty place. */
class hash_set
{
  public:
    hash_set() : places(1u << 20)
    {
    }

    /* False if it was there. */
    bool add(uint64_t hash)
    {
        if (used * 10 > places.size() * 7) {
            grow();
        }
        return insert(hash);
    }

  private:
    std::vector<uint64_t> places;
    size_t used = 0;

    bool insert(uint64_t hash)
    {
        size_t i = hash & (places.size() - 1);

        while (places[i] != 0) {
            if (places[i] == hash) {
                return false;
            }
            i = (i + 1) & (places.size() - 1);
        }
        places[i] = hash;
        used++;
        return true;
    }

    void grow()
    {
        std::vector<uint64_t> old(places.size() * 2);

        old.swap(places);
        used = 0;
        for (uint64_t hash : old) {
            if (hash != 0) {
                (void)insert(hash);
            }
        }
    }
};

/* Of this process. */
static double seconds_now()
{
    return static_cast<double>(clock()) / CLOCKS_PER_SEC;
}

/* False if there is no such step. `why` is then NULL, as it is if nothing is broken. */
template <class M>
bool take_step(
    const typename M::state &from, uint32_t wanted, typename M::state &to, const char *&why)
{
    bool found = false;

    why = NULL;
    M::steps(from, [&](const typename M::state &next, uint32_t step, const char *fault) {
        if (step == wanted && !found) {
            to = next;
            found = true;
            why = fault != NULL ? fault : M::violation(next);
        }
    });
    return found;
}

template <class M> void print_trace(const std::vector<uint32_t> &trace)
{
    typename M::state at;
    int line = 0;

    M::init(at);
    for (uint32_t step : trace) {
        typename M::state next;
        const char *why;

        printf("  %2d. %s\n", ++line, M::describe(at, step).c_str());
        if (!take_step<M>(at, step, next, why)) {
            printf("  (the trace breaks off)\n");
            return;
        }
        at = next;
    }
}

/* Every state within the bounds, nearest first: the trace of a violation is a shortest one. */
template <class M> class breadth_first
{
  public:
    bool run(const bounds &limit)
    {
        const double begin = seconds_now();
        bool whole = true;
        int depth = 0;

        start();
        for (; !frontier.empty() && why == NULL && whole; depth++) {
            whole = expand(limit.states);
        }
        printf(
            "%s, %zu states, depth %d, %.1f s\n",
            why != NULL ? "VIOLATION"
            : whole     ? "no violation, exhausted"
                        : "no violation",
            parents.size(), depth, seconds_now() - begin);
        if (why != NULL) {
            printf("%s\n", why);
            print_trace<M>(trace());
        }
        return why == NULL;
    }

  private:
    hash_set seen;
    std::vector<uint32_t> parents; /* Of each state, in the order they were found. */
    std::vector<uint32_t> taken;   /* The step that led there. */
    std::vector<typename M::state> frontier;
    std::vector<uint32_t> frontier_ids;
    const char *why = NULL;

    void start()
    {
        typename M::state first;

        M::init(first);
        (void)seen.add(hash_bytes(&first, sizeof first));
        parents.push_back(UINT32_MAX);
        taken.push_back(0);
        frontier.push_back(first);
        frontier_ids.push_back(0);
    }

    /* False if that many states were found. */
    bool expand(size_t most)
    {
        std::vector<typename M::state> found;
        std::vector<uint32_t> found_ids;

        for (size_t i = 0; i < frontier.size() && why == NULL; i++) {
            M::steps(
                frontier[i], [&](const typename M::state &next, uint32_t step, const char *fault) {
                    /* A bad step may lead to a state that a good one has led to before. */
                    if (why != NULL ||
                        !seen.add(hash_bytes(&next, sizeof next) ^ (fault != NULL))) {
                        return;
                    }
                    parents.push_back(frontier_ids[i]);
                    taken.push_back(step);
                    why = fault != NULL ? fault : M::violation(next);
                    found.push_back(next);
                    found_ids.push_back(static_cast<uint32_t>(parents.size() - 1));
                });
            if (parents.size() >= most) {
                return why != NULL;
            }
        }
        frontier.swap(found);
        frontier_ids.swap(found_ids);
        return true;
    }

    std::vector<uint32_t> trace() const
    {
        std::vector<uint32_t> steps;

        for (size_t i = parents.size() - 1; parents[i] != UINT32_MAX; i = parents[i]) {
            steps.insert(steps.begin(), taken[i]);
        }
        return steps;
    }
};

/* Deeper than a whole search gets; a trace that is found loses the steps it does not need. */
template <class M> class random_walks
{
  public:
    explicit random_walks(const bounds &wanted)
        : limit(wanted), random_state(mix(limit.seed + 1) | 1)
    {
    }

    bool run()
    {
        const double begin = seconds_now();
        uint64_t walks = 0;
        uint64_t steps = 0;
        const char *why = NULL;

        while (why == NULL && steps < limit.states) {
            typename M::state at;

            trace.clear();
            M::init(at);
            why = walk(at, limit.walk_steps, false);
            walks++;
            steps += trace.size();
        }
        printf(
            "%s, %llu random runs, %llu steps, %.1f s\n",
            why != NULL ? "VIOLATION" : "no violation", (unsigned long long)walks,
            (unsigned long long)steps, seconds_now() - begin);
        if (why != NULL) {
            printf("%s\n", why);
            shorten();
            print_trace<M>(trace);
        }
        return why == NULL;
    }

    /* Service comes back after faults; with calm_steps also after the loss of a node, when the
     * cluster was whole again. */
    bool come_back()
    {
        const double begin = seconds_now();
        uint64_t walks = 0;
        uint64_t steps = 0;
        uint64_t spent = 0;
        int longest = 0;

        for (; steps < limit.states; walks++) {
            typename M::state at;
            const char *why = break_service(at);

            trace.clear();
            if (why == NULL) {
                why = recover(at, limit.back_steps, M::serves);
            }
            if (why != NULL) {
                printf("%s\n", why);
                M::show(at);
                return false;
            }
            steps += trace.size() + 1;
            spent += !M::serves(at);
            longest = std::max(longest, M::serves(at) ? static_cast<int>(trace.size()) : 0);
        }
        printf(
            "service came back, %llu random runs, %llu of them out of epochs, after %d steps at "
            "most, %.1f s\n",
            (unsigned long long)walks, (unsigned long long)spent, longest, seconds_now() - begin);
        return true;
    }

  private:
    const bounds limit;
    uint64_t random_state;
    std::vector<uint32_t> trace;

    /* Below 1. */
    double random()
    {
        random_state ^= random_state << 13;
        random_state ^= random_state >> 7;
        random_state ^= random_state << 17;
        return static_cast<double>(random_state >> 11) * 0x1p-53;
    }

    /* Returns what was broken on the way, or NULL. */
    const char *walk(typename M::state &at, int length, bool calm)
    {
        const char *why = NULL;

        for (int i = 0; i < length && why == NULL; i++) {
            typename M::state picked;
            uint32_t step = 0;
            double total = 0;

            M::steps(at, [&](const typename M::state &next, uint32_t candidate, const char *fault) {
                const double weight = M::weight(at, candidate, calm);

                total += weight;
                if (random() * total < weight) {
                    picked = next;
                    step = candidate;
                    why = fault;
                }
            });
            if (total == 0) {
                return NULL;
            }
            at = picked;
            trace.push_back(step);
            why = why != NULL ? why : M::violation(at);
        }
        return why;
    }

    /* Some steps with faults, and perhaps the loss of a node. */
    const char *break_service(typename M::state &at)
    {
        const char *why;

        M::init(at);
        why = walk(at, static_cast<int>(random() * limit.walk_steps), false);
        M::end_faults(at);
        if (why == NULL && limit.calm_steps > 0) {
            why = recover(at, limit.calm_steps, M::is_whole);
        }
        if (why == NULL) {
            M::lose_node(at);
        }
        return why;
    }

    /* Without faults. A run that has come to its bounds shows nothing, so NULL is returned. */
    const char *recover(typename M::state &at, int most, bool (*is_done)(const typename M::state &))
    {
        const char *why = NULL;

        for (int i = 0; i < most && why == NULL && !is_done(at); i++) {
            why = walk(at, 1, true);
        }
        return why != NULL || is_done(at) || M::is_spent(at) ? why : "the cluster does not recover";
    }

    /* Where the violation is within these steps; 0: there is none. */
    static size_t broken_after(const std::vector<uint32_t> &steps)
    {
        typename M::state at;

        M::init(at);
        for (size_t i = 0; i < steps.size(); i++) {
            typename M::state next;
            const char *why;

            if (!take_step<M>(at, steps[i], next, why)) {
                return 0;
            }
            if (why != NULL) {
                return i + 1;
            }
            at = next;
        }
        return 0;
    }

    void shorten()
    {
        for (size_t i = trace.size(); i-- > 0;) {
            std::vector<uint32_t> without(trace);
            size_t length;

            without.erase(without.begin() + static_cast<std::ptrdiff_t>(i));
            length = broken_after(without);
            if (length > 0) {
                without.resize(length);
                trace = without;
                i = i < trace.size() ? i : trace.size();
            }
        }
    }
};

#endif

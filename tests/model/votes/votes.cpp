/*
 * Votes, shutdowns, boots and eras (rules 40 to 44): can two nodes acknowledge commits, can a
 * shutdown lose one, and can a majority of the members be unable to serve? Usage: votes
 * [key=value]...; `votes help` lists the keys. Exits with 0 if no violation was found, 1 with a
 * trace if there was one, 2 if the arguments are wrong.
 */
#include <algorithm>
#include <cstdlib>
#include <unordered_set>

#include "tests/model/explore.h"
#include "tests/model/votes/era_steps.h"

/* --- What must hold --- */

static int latest_era(const state &s)
{
    int latest = 0;

    for (int e = 1; e < s.era_count; e++) {
        latest = s.eras[e].id > s.eras[latest].id ? e : latest;
    }
    return latest;
}

/* A majority of the members runs, with the last primary or a replica that outlasted it. A new era
 * cannot count on the backers that have not joined it. */
static bool must_serve(const state &s)
{
    const int e = latest_era(s);
    const era &x = s.eras[e];
    const unsigned may_join = e > 0 && is_alone(x) ? s.up & ~s.backers : 0;
    const unsigned running = (present(s, e) | may_join) & ~s.leaving;
    const unsigned able = bit(x.primary) | (s.owed ? s.heirs : 0);

    return !s.excused && is_majority(running, x.members) && (running & able & present(s, e)) != 0;
}

/* Whether steps without a fault or a person lead to a primary that serves. */
static bool can_serve(const state &s, std::unordered_set<uint64_t> &tried)
{
    static std::unordered_set<uint64_t> good;
    const uint64_t hash = hash_bytes(&s, sizeof s);
    bool found = serves(s, latest_era(s)) || good.count(hash) != 0;

    if (!found && tried.insert(hash).second) {
        emit_steps(s, [&](const state &next, uint32_t step, const char *) {
            found = found || ((step & 255) < STEP_FAULTS && can_serve(next, tried));
        });
        if (found) {
            good.insert(hash);
        }
    }
    return found;
}

static bool is_stuck(const state &s)
{
    std::unordered_set<uint64_t> tried;
    state calm = s;

    calm.stops = calm.downs = calm.wipes = calm.handovers = calm.writes = 0;
    calm.changes = calm.revokes = ANY;
    return must_serve(s) && !can_serve(calm, tried);
}

/* --- What explore.h asks for --- */

struct votes_model {
    typedef ::state state;

    static void init(state &s)
    {
        memset(&s, 0, sizeof s);
        s.era_count = s.writable[0] = 1;
        s.up = s.asked = s.has_all = s.eras[0].members = everybody();
        s.eras[0].voters = opt.voters != 0 ? static_cast<u8>(opt.voters) : everybody();
        s.eras[0].phase = SERVING;
        s.stops = static_cast<u8>(opt.stops);
        s.downs = static_cast<u8>(opt.downs);
        s.wipes = static_cast<u8>(opt.wipes);
        s.changes = static_cast<u8>(opt.changes);
        s.revokes = static_cast<u8>(opt.revokes);
        s.handovers = static_cast<u8>(opt.handovers);
        s.writes = static_cast<u8>(opt.writes);
    }

    static void steps(const state &s, const step_sink &emit)
    {
        emit_steps(s, emit);
    }

    static const char *violation(const state &s)
    {
        if (std::count(s.writable, s.writable + NODES_MAX, 0) < NODES_MAX - 1) {
            return "two nodes acknowledge commits";
        }
        return opt.live && is_stuck(s) ? "a majority of the members runs, and nobody can serve"
                                       : nullptr;
    }

    static std::string describe(const state &, uint32_t step)
    {
#define VOTES_TEXT(name, text) text,
        static const char *const texts[] = {VOTES_STEPS(VOTES_TEXT)};
#undef VOTES_TEXT
        std::string line;

        for (const char *c = texts[step & 255]; *c != '\0'; c++) {
            const unsigned set = *c == '@' ? bit(step >> 8 & 255) : step >> 16 & 255;

            if (*c != '@' && *c != '#') {
                line += *c;
                continue;
            }
            for (int i = 0; i < opt.nodes; i++) {
                line.append(has(set, i) ? 1 : 0, static_cast<char>('a' + i));
            }
        }
        return line;
    }
};

/* --- Arguments --- */

static void print_help()
{
    printf("states=4000000\nBounds:\n");
#define VOTES_LINE(name, value, text) printf("  %-15s %2d  %s\n", #name, value, text);
    VOTES_BOUNDS(VOTES_LINE)
    printf("Rules, 0 takes one away:\n");
    VOTES_RULES(VOTES_LINE)
#undef VOTES_LINE
}

static bool set_option(bounds &limit, const std::string &key, const char *text)
{
#define VOTES_KEY(name, value, text) {#name, &opt.name},
    const std::pair<const char *, int *> keys[] = {VOTES_BOUNDS(VOTES_KEY) VOTES_RULES(VOTES_KEY)};
#undef VOTES_KEY
    char *end;
    const unsigned long long value = strtoull(text, &end, 10);

    if (end == text || *end != '\0') {
        return false;
    }
    for (const auto &known : keys) {
        if (key == known.first && value <= ANY) {
            *known.second = static_cast<int>(value);
            return true;
        }
    }
    limit.states = value;
    return key == "states";
}

int main(int argc, char **argv)
{
    bounds limit;

    for (int i = 1; i < argc; i++) {
        const char *equals = strchr(argv[i], '=');

        if (strcmp(argv[i], "help") == 0) {
            print_help();
            return 0;
        }
        if (equals == nullptr ||
            !set_option(limit, std::string(argv[i], equals - argv[i]), equals + 1)) {
            fprintf(stderr, "votes: \"%s\" is no known key with a number; see help\n", argv[i]);
            return 2;
        }
    }
    if (opt.nodes < 1 || opt.nodes > NODES_MAX || opt.eras >= ERAS_MAX ||
        opt.voters > everybody() || (opt.voters != 0 && opt.voters % 2 == 0)) {
        fprintf(stderr, "votes: at most 5 nodes and 2 new eras fit, and a has to be a voter\n");
        return 2;
    }
    return breadth_first<votes_model>().run(limit) ? 0 : 1;
}

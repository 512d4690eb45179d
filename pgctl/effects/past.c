#include "pgctl/effects/past.h"

#include <string.h>

#include "base/bytes.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"

#define GAP_MS         20000 /* Without a sample for this long, nobody knows what has lasted. */
#define GAP_PERIODS    4     /* Enough to interrupt what the judge takes for lasting. */
#define BLOCKER_GAP_MS 5000  /* Waiters that time out together leave gaps. */
#define IDLE_PERIODS   60    /* After five idle minutes nothing is usual any more. */
#define SILENCE        20    /* So many samples without a refusal end a run. */
#define WORK_MAX       2000
#define LENGTHY_MIN    4 /* Fewer statements that run for minutes are reports. */

static uint32_t add_key(uint32_t key, const char *name)
{
    return crc32c(key, name, strlen(name) + 1) | 1;
}

static uint16_t raise_to(uint16_t most, uint64_t count)
{
    return (uint16_t)u64_min(u64_max(most, count), UINT16_MAX);
}

/* --- Places. --- */

static struct past_database *find_database(struct past *past, const char *name)
{
    for (uint32_t i = 0; i < SAMPLE_DATABASES_MAX; i++) {
        if (name[0] != '\0' && text_equal(past->databases[i].last.name, name)) {
            return &past->databases[i];
        }
    }
    return NULL;
}

static struct past_database *place_database(struct past *past, const char *name)
{
    struct past_database *place = find_database(past, name);

    if (place == NULL) {
        place = &past->databases[0];
        for (uint32_t i = 1; i < SAMPLE_DATABASES_MAX; i++) {
            place =
                past->databases[i].seen_sample < place->seen_sample ? &past->databases[i] : place;
        }
        memset(place, 0, sizeof *place);
        text_copy_cut(place->last.name, sizeof place->last.name, name);
        place->key = add_key(0, name);
    }
    place->seen_sample = past->samples;
    return place;
}

const struct past_client *past_client(const struct past *past, uint32_t key)
{
    for (uint32_t i = 0; i < PAST_CLIENTS_MAX && key != 0; i++) {
        if (past->clients[i].key == key) {
            return &past->clients[i];
        }
    }
    return NULL;
}

static struct past_client *place_client(struct past *past, uint32_t key)
{
    struct past_client *place = &past->clients[0];

    for (uint32_t i = 0; i < PAST_CLIENTS_MAX; i++) {
        if (past->clients[i].key == key) {
            return &past->clients[i];
        }
        place = past->clients[i].seen_sample < place->seen_sample ? &past->clients[i] : place;
    }
    *place = (struct past_client){.key = key};
    return place;
}

/* The newest errors weigh most, so that those of long ago cannot keep a new one out. */
static float weigh_kind(const struct past_database *database, uint32_t kind)
{
    float weight = database->kinds[kind].is_used ? 1 + database->open.errors[kind] : 0;

    for (uint32_t i = 0; i < database->period_count; i++) {
        weight += database->periods[i].errors[kind] / (float)(i + 1);
    }
    return weight;
}

static uint32_t place_kind(struct past_database *database, const struct past_kind *wanted)
{
    uint32_t place = 0;

    for (uint32_t i = 0; i < PAST_KINDS_MAX; i++) {
        const struct past_kind *kind = &database->kinds[i];

        if (kind->is_used && kind->sort == wanted->sort && kind->role == wanted->role &&
            kind->client == wanted->client && text_equal(kind->sqlstate, wanted->sqlstate)) {
            return i;
        }
    }
    for (uint32_t i = 1; i < PAST_KINDS_MAX; i++) {
        place = weigh_kind(database, i) < weigh_kind(database, place) ? i : place;
    }
    for (uint32_t i = 0; i <= database->period_count; i++) {
        struct past_period *period =
            i < database->period_count ? &database->periods[i] : &database->open;

        period->errors[place] = 0;
        period->pids[place] = 0;
    }
    database->kinds[place] = *wanted;
    database->kinds[place].is_used = true;
    return place;
}

/* --- Counters and locks. --- */

static void add_blocker(
    const struct past *past, struct past_database *database, const struct sample_blocker *blocker)
{
    if (time_since(past->now_ms, database->blocker_seen_ms) > BLOCKER_GAP_MS) {
        database->blocker.waiters = 0;
    }
    if (blocker->waiters == 0) {
        return;
    }
    if (database->blocker.waiters == 0 || database->blocker.pid != blocker->pid ||
        database->blocker.began != blocker->began) {
        database->blocker_since_ms = past->now_ms;
    }
    database->blocker = *blocker;
    database->blocker_seen_ms = past->now_ms;
}

/* The counters begin anew after a crash, or when somebody resets them. */
static float growth(uint64_t now, uint64_t before)
{
    return (float)(now >= before ? now - before : now);
}

static float count_logged(const struct sample_log *log, const char *database)
{
    float count = 0;

    for (uint32_t i = 0; i < log->count; i++) {
        if (!log->errors[i].is_fatal && text_equal(log->errors[i].database, database)) {
            count += (float)log->errors[i].count;
        }
    }
    return count;
}

/* Returns the rollbacks. */
static float add_counters(
    const struct past *past, struct past_database *database, const struct sample *sample,
    const struct sample_database *now)
{
    const struct sample_database *last = &database->last;
    struct past_period *open = &database->open;
    float rollbacks = 0;

    if (sample->has_counters && database->has_counters) {
        rollbacks = growth(now->rollbacks, last->rollbacks);
        open->written +=
            growth(now->written, last->written) * (rollbacks > 0 ? past->committed_part : 1);
        open->read += growth(now->read, last->read);
        open->commits += growth(now->commits, last->commits);
    } else if (!sample->has_counters) {
        /* The statistics of PostgreSQL 13 and 14 need room on the disk. The log of commits does
         * not. */
        rollbacks = count_logged(&sample->log, now->name);
        open->written += (float)sample->committed;
        open->commits += (float)sample->committed;
    }
    open->rollbacks += rollbacks;
    database->has_counters = sample->has_counters;
    database->last = *now;
    return rollbacks;
}

/* --- Sessions. --- */

bool past_is_regular(const struct past_database *database, const struct past_client *role)
{
    return role->work * 4 >= database->work;
}

static struct past_client *add_client(
    struct past *past, const struct past_database *database, uint32_t key,
    const struct sample_group *group)
{
    struct past_client *client = place_client(past, key);

    text_copy_cut(client->role, sizeof client->role, group->role);
    client->database = database->key;
    client->sessions[0] = raise_to(0, (uint64_t)client->sessions[0] + group->sessions);
    client->seen_sample = past->samples;
    client->fresh_ms = group->fresh != 0 ? past->now_ms : client->fresh_ms;
    return client;
}

static void fade_work(struct past *past, struct past_database *database)
{
    database->work /= 2;
    for (uint32_t i = 0; i < PAST_CLIENTS_MAX; i++) {
        past->clients[i].work /= past->clients[i].database == database->key ? 2.0F : 1.0F;
    }
}

static void add_groups(
    struct past *past, struct past_database *database, const struct sample *sample)
{
    const bool is_harmed = database->period_count != 0 && database->periods[0].is_harmed;
    const bool has_blocker =
        database->blocker.waiters != 0 && database->blocker_since_ms != past->now_ms;
    struct past_period *open = &database->open;
    struct sample_group sum = {.sessions = 0};
    uint32_t most_held = 0;

    for (uint32_t i = 0; i < sample->group_count; i++) {
        const struct sample_group *group = &sample->groups[i];
        const uint32_t key = add_key(database->key, group->role);
        const uint32_t held = group->blocked + group->slow + group->lengthy;
        struct past_client *role;

        if (!text_equal(group->database, database->last.name)) {
            continue;
        }
        (void)add_client(past, database, add_key(key, group->address), group);
        role = add_client(past, database, key, group);
        role->work += is_harmed ? 0 : (float)group->working;
        database->work += is_harmed ? 0 : (float)group->working;
        sum.working += group->working;
        sum.blocked += has_blocker ? group->blocked : 0;
        if (past_is_regular(database, role)) {
            sum.slow += group->slow + (has_blocker ? 0 : group->blocked);
            sum.lengthy += group->lengthy;
        }
        if (held > most_held) {
            most_held = held;
            text_copy_cut(database->wait, sizeof database->wait, group->wait);
        }
    }
    sum.slow += sum.slow != 0 || sum.lengthy >= LENGTHY_MIN ? sum.lengthy : 0;
    open->working = raise_to(open->working, sum.working);
    open->blocked = raise_to(open->blocked, sum.blocked);
    open->stuck = raise_to(open->stuck, (uint64_t)sum.blocked + sum.slow);
    if (database->work > WORK_MAX) {
        fade_work(past, database);
    }
}

/* --- Errors. --- */

static void note_refusals(const struct past *past, struct past_kind *kind, uint32_t count)
{
    const struct past_client *client = past_client(past, kind->client);

    if (kind->run_sample == 0 || past->samples - kind->last_sample > SILENCE ||
        count > 5 * kind->run_peak + 5) {
        kind->run_sample = past->samples;
        kind->run_ms = past->now_ms;
        kind->run_peak = kind->sessions_before = 0;
        kind->began_with_loss = false;
        for (uint32_t i = 0; i < PAST_GLANCE && client != NULL; i++) {
            kind->sessions_before = (uint32_t)u64_max(kind->sessions_before, client->sessions[i]);
        }
    }
    if (client != NULL && past->samples - kind->run_sample < PAST_GLANCE &&
        client->sessions[0] < kind->sessions_before) {
        kind->began_with_loss = true;
    }
    kind->run_peak = (uint32_t)u64_max(kind->run_peak, count);
    kind->last_sample = past->samples;
}

static void add_error(
    const struct past *past, struct past_database *database, const struct sample_error *error,
    float factor)
{
    struct past_kind wanted = {.sort = sqlstate_sort(error->sqlstate, error->is_fatal)};
    uint32_t kind;

    if (wanted.sort == SQLSTATE_GOODBYE) {
        return;
    }
    text_copy_cut(wanted.sqlstate, sizeof wanted.sqlstate, error->sqlstate);
    if (wanted.sort == SQLSTATE_REFUSAL) {
        const uint32_t role = add_key(database->key, error->role);
        const uint32_t client = error->address[0] != '\0' ? add_key(role, error->address) : role;

        wanted.role = past_client(past, role) != NULL ? role : 0;
        wanted.client = past_client(past, client) != NULL ? client : 0;
    }
    kind = place_kind(database, &wanted);
    database->open.errors[kind] += (float)error->count * (error->is_fatal ? 1 : factor);
    text_copy_cut(database->kinds[kind].message, sizeof wanted.message, error->message);
    database->open.pids[kind] |= error->pids;
    if (wanted.sort == SQLSTATE_REFUSAL) {
        note_refusals(past, &database->kinds[kind], error->count);
    }
}

/* What the reader has skipped is like what it has read, and the rollbacks say how much it was. */
static void add_errors(
    const struct past *past, struct past_database *database, const struct sample_log *log,
    float rollbacks)
{
    const float logged = count_logged(log, database->last.name);
    const float factor = log->is_cut && logged >= 1 && rollbacks > logged ? rollbacks / logged : 1;

    for (uint32_t i = 0; i < log->count; i++) {
        if (text_equal(log->errors[i].database, database->last.name)) {
            add_error(past, database, &log->errors[i], factor);
        }
    }
    if (!log->is_read && rollbacks >= 1) {
        add_error(past, database, &(struct sample_error){.count = 1}, rollbacks);
    }
}

/* --- Time. --- */

static bool is_quiet(const struct past_period *period)
{
    for (uint32_t i = 0; i < PAST_KINDS_MAX; i++) {
        if (period->errors[i] > 0) {
            return false;
        }
    }
    return !past_is_active(period) && period->stuck == 0;
}

static void close_period(struct past_database *database)
{
    struct past_period *periods = database->periods;
    const struct past_period *leaving = &periods[PAST_RECENT - 1];
    uint32_t kept = (uint32_t)u64_min(database->period_count, PAST_PERIODS_MAX - 1);

    database->quiet_periods = is_quiet(&database->open) ? database->quiet_periods + 1 : 0;
    if (database->period_count >= PAST_RECENT && (leaving->is_harmed || is_quiet(leaving))) {
        kept = PAST_RECENT - 1;
    } else {
        database->period_count = kept + 1;
    }
    memmove(&periods[1], &periods[0], kept * sizeof periods[0]);
    periods[0] = database->open;
    database->open = (struct past_period){.working = 0};
    if (database->quiet_periods >= IDLE_PERIODS) {
        database->period_count = 0;
    }
}

static void close_periods(struct past *past)
{
    for (uint32_t i = 0; i < SAMPLE_DATABASES_MAX; i++) {
        if (past->databases[i].key != 0) {
            close_period(&past->databases[i]);
        }
    }
    past->writes <<= 1;
}

/* What is usual on a replica says nothing about a primary, and the other way round. */
static void change_role(struct past *past, bool is_primary)
{
    const bool has_written = past_count_bits(past->writes & 0xFF) >= 5;

    past->inherited_ms = is_primary && has_written ? past->now_ms : 0;
    past->is_primary = is_primary;
    past->role_ms = past->samples > 1 ? past->now_ms : 0;
    for (uint32_t i = 0; i < SAMPLE_DATABASES_MAX; i++) {
        if (past->databases[i].key != 0) {
            past->databases[i].period_count = 0;
            past->databases[i].incident_seen_ms = 0;
            past->databases[i].open = (struct past_period){.working = 0};
        }
    }
}

static void pass_time(struct past *past, const struct sample *sample)
{
    const bool has_gap = past->samples == 0 || time_since(sample->now_ms, past->now_ms) > GAP_MS;

    past->now_ms = sample->now_ms;
    past->samples++;
    if (sample->is_primary != past->is_primary) {
        change_role(past, sample->is_primary);
    }
    if (has_gap) {
        for (uint32_t i = 0; i < GAP_PERIODS; i++) {
            close_periods(past);
        }
        for (uint32_t i = 0; i < SAMPLE_DATABASES_MAX; i++) {
            past->databases[i].has_counters = false;
        }
        past->period_end_ms = past->now_ms + PAST_PERIOD_MS;
        past->committed_part = 1;
    }
    for (uint32_t i = 0; i < PAST_CLIENTS_MAX; i++) {
        uint16_t *sessions = past->clients[i].sessions;

        memmove(&sessions[1], &sessions[0], (PAST_GLANCE - 1) * sizeof sessions[0]);
        sessions[0] = 0;
    }
}

void past_add(struct past *past, const struct sample *sample)
{
    pass_time(past, sample);
    if (sample->committed + sample->aborted != 0) {
        past->committed_part =
            (float)sample->committed / (float)(sample->committed + sample->aborted);
    }
    past->writes |= sample->committed != 0 ? 1 : 0;
    for (uint32_t i = 0; i < sample->database_count; i++) {
        const struct sample_database *now = &sample->databases[i];
        struct past_database *database = place_database(past, now->name);
        const float rollbacks = add_counters(past, database, sample, now);

        add_blocker(past, database, &now->blocker);
        add_groups(past, database, sample);
        add_errors(past, database, &sample->log, rollbacks);
    }
    /* The clients of a database that was dropped or renamed still ask for it. */
    for (uint32_t i = 0; i < SAMPLE_DATABASES_MAX; i++) {
        struct past_database *database = &past->databases[i];

        if (database->key != 0 && database->seen_sample != past->samples) {
            database->has_counters = false;
            add_blocker(past, database, &(struct sample_blocker){.waiters = 0});
            add_errors(past, database, &sample->log, 0);
        }
    }
    if (past->now_ms >= past->period_end_ms) {
        close_periods(past);
        past->period_end_ms = u64_max(past->period_end_ms + PAST_PERIOD_MS, past->now_ms + 1);
    }
}

#include "cli/pgbouncer/pool_sizes.h"

#include <inttypes.h>
#include <string.h>

#include "base/attr.h"
#include "base/name.h"
#include "base/number.h"

#define AUTH_SESSIONS 2                   /* The pool of the role of auth_query. */
#define OWN_SESSIONS  (AUTH_SESSIONS + 1) /* For each node, with that of the daemon. */
#define SMALL_POOL    5                   /* A smaller one gets a warning. */
#define ROUND_TO      50

/* A fifth of the server's places stays free for clients that connect directly. */
static uint64_t count_places(const struct pool_demand *demand)
{
    return (demand->max_connections - u64_min(demand->max_connections, demand->reserved)) * 4 / 5;
}

static uint64_t count_free(const struct pool_demand *demand)
{
    return count_places(demand) - u64_min(count_places(demand), OWN_SESSIONS * demand->nodes);
}

struct pool_sizes pool_sizes_choose(const struct pool_demand *demand)
{
    const uint64_t of_node = count_places(demand) / demand->nodes;
    const uint64_t share = of_node - u64_min(of_node, OWN_SESSIONS);
    /* What each database can have if all clients come through one node. */
    const uint64_t of_database = count_free(demand) / demand->databases;
    const uint64_t most = u64_min(share, of_database);
    struct pool_sizes sizes = {
        .pool = u64_max(1, share / demand->databases),
        .fits = share >= demand->databases,
    };

    if (most > sizes.pool && !demand->has_own_sizes) {
        sizes.reserve = most - sizes.pool;
        /* This also holds for a role whose databases are created later. */
        sizes.role_limit = share * demand->nodes;
    }
    sizes.database_limit = sizes.pool + sizes.reserve;
    /* An application that fills its pool in the database of auth_query must not hold logins up. */
    if (!demand->has_own_sizes &&
        (demand->databases == 1 || sizes.database_limit + AUTH_SESSIONS <= of_database)) {
        sizes.database_limit += AUTH_SESSIONS;
    }
    return sizes;
}

bool pool_sizes_are_in(const char *ini)
{
    static const char *const keys[] = {
        "default_pool_size", "reserve_pool_size", "max_db_connections", "max_user_connections"};

    for (const char *at = ini; *at != '\0'; at += strcspn(at, "\n")) {
        at += strspn(at, " \t\r\n");
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
            if (text_starts_with(at, keys[i]) && strcspn(at, " \t=") == strlen(keys[i])) {
                return true;
            }
        }
    }
    return false;
}

/* A pool grows only if its clients really wait, and soon gives back what it no longer uses. */
void pool_sizes_print(const struct pool_sizes *sizes, struct text *ini)
{
    text_addf(
        ini, "default_pool_size = %" PRIu64 "\nmax_db_connections = %" PRIu64 "\n", sizes->pool,
        sizes->database_limit);
    if (sizes->reserve > 0) {
        text_addf(
            ini,
            "reserve_pool_size = %" PRIu64 "\n"
            "reserve_pool_timeout = 0.1\n"
            "max_user_connections = %" PRIu64 "\n"
            "server_idle_timeout = 30\n",
            sizes->reserve, sizes->role_limit);
    }
}

static uint64_t find_enough(const struct pool_demand *demand)
{
    const uint64_t places = (SMALL_POOL * demand->databases + OWN_SESSIONS) * demand->nodes;
    const uint64_t least = (places * 5 + 3) / 4 + demand->reserved;

    return (least + ROUND_TO - 1) / ROUND_TO * ROUND_TO;
}

void pool_sizes_tell(const struct pool_demand *demand, const char *own_ini, struct text *out)
{
    const struct pool_sizes sizes = pool_sizes_choose(demand);
    const uint64_t most = sizes.pool + sizes.reserve;

    text_addf(
        out, "PgBouncer opens up to %" PRIu64 " connections to each database from this node",
        sizes.pool);
    if (demand->has_own_sizes) {
        text_addf(out, ", unless your pool sizes in %s override that.\n", own_ini);
        return;
    }
    if (sizes.reserve > 0) {
        text_addf(
            out,
            ", and up to %" PRIu64 " to a database whose clients are waiting.\n"
            "All %" PRIu64 " databases can be busy through one node. If they were busy through all "
            "nodes at once, they would need %" PRIu64 " connections, and PostgreSQL allows %" PRIu64
            ". If you spread clients over the nodes, set reserve_pool_size = 0 in %s, and run this "
            "command again",
            most, demand->databases, most * demand->databases * demand->nodes,
            demand->max_connections, own_ini);
    }
    text_add(out, ".\n");
    if (sizes.pool < SMALL_POOL) {
        text_addf(
            out,
            "Warning: the pool size is only %" PRIu64 ", because max_connections is %" PRIu64
            ". For a pool size of at least %d, run `" CTL_NAME
            " edit-config -p max_connections=%" PRIu64 "` and `" CTL_NAME
            " restart --pending`, and then run this command again on each node.\n",
            sizes.pool, demand->max_connections, SMALL_POOL, find_enough(demand));
    }
}

#include "cli/pgbouncer/pool_sizes.h"

#include <stdlib.h>
#include <string.h>

#include "tests/lib/test.h"

static const struct pool_demand eight = {
    .max_connections = 100, .reserved = 3, .nodes = 3, .databases = 8};

static const char *tell(const struct pool_demand *demand)
{
    static char bytes[2048];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    pool_sizes_tell(demand, "own.ini", &text);
    return bytes;
}

TEST(test_a_busy_database_may_take_a_reserve)
{
    const struct pool_sizes sizes = pool_sizes_choose(&eight);

    assert_true(sizes.fits);
    assert_int_equal(sizes.pool, 2);
    assert_int_equal(sizes.reserve, 6);
    assert_int_equal(sizes.role_limit, 66);
    assert_non_null(strstr(tell(&eight), "would need 192 connections"));
}

TEST(test_the_pools_and_reserves_of_one_node_fit_into_four_fifths)
{
    for (uint64_t count = 0; count < (uint64_t)5 * 40 * 30; count++) {
        const struct pool_demand demand = {
            .max_connections = 50 + 37 * (count / 200),
            .reserved = 3,
            .nodes = 1 + count % 5,
            .databases = 1 + count / 5 % 40};
        const struct pool_sizes sizes = pool_sizes_choose(&demand);
        /* Several roles can fill a database up to its limit. Each node has three own sessions. */
        const uint64_t taken = sizes.database_limit * demand.databases + 3 * demand.nodes;

        assert_true(sizes.database_limit >= sizes.pool + sizes.reserve);
        assert_true(!sizes.fits || taken * 5 <= demand.max_connections * 4);
    }
}

TEST(test_one_database_or_sizes_of_the_user_get_no_reserve)
{
    struct pool_demand demands[] = {eight, eight};
    static const char *const wanted[] = {
        "default_pool_size = 22\nmax_db_connections = 24\n",
        "default_pool_size = 2\nmax_db_connections = 2\n"};

    demands[0].databases = 1;
    demands[1].has_own_sizes = true;
    for (size_t i = 0; i < ARRAY_SIZE(demands); i++) {
        const struct pool_sizes sizes = pool_sizes_choose(&demands[i]);
        char bytes[512];
        struct text ini;

        text_init(&ini, bytes, sizeof bytes);
        pool_sizes_print(&sizes, &ini);
        assert_string_equal(bytes, wanted[i]);
        assert_null(strstr(tell(&demands[i]), "Warning"));
    }
    assert_true(pool_sizes_are_in("; mine\n\n  reserve_pool_size=0"));
    assert_false(pool_sizes_are_in(";default_pool_size = 9\nreserve_pool_timeout = 1\n"));
}

TEST(test_the_advised_max_connections_ends_the_warning)
{
    for (uint64_t count = 0; count < 900; count++) {
        struct pool_demand demand = {
            .max_connections = 10,
            .reserved = 3,
            .nodes = 1 + count % 9,
            .databases = 1 + count / 9};
        const char *advice = strstr(tell(&demand), "max_connections=");

        assert_non_null(advice);
        demand.max_connections = strtoull(&advice[strlen("max_connections=")], NULL, 10);
        assert_null(strstr(tell(&demand), "Warning"));
    }
}

#include "conf/tuning.h"
#include "tests/lib/settings.h"

#define GB (UINT64_C(1) << 30)

static const struct tuning_size large = {.memory_bytes = 4096 * GB, .processors = 256};

static const struct node *parameters_of(const char *config, struct tuning_size own)
{
    static struct conf_dynamic dynamic;
    struct settings *settings = settings_new();

    conf_dynamic_read(
        &dynamic, &settings->tree, settings_parse(settings, config), &settings->problems);
    settings_assert_counts(settings, 0, 0);
    return tree_get(tuning_apply(&settings->tree, &dynamic, own), "parameters");
}

/* `expected` has the values of all parameters, in their order. */
static void assert_values(const char *config, struct tuning_size own, const char *expected)
{
    const struct node *parameters = parameters_of(config, own);
    const struct tuning names = tuning_compute(own, NULL);
    char found[256];
    struct text text;

    text_init(&text, found, sizeof found);
    for (size_t i = 0; i < TUNING_COUNT; i++) {
        const char *value = node_text(tree_child_nocase(parameters, names.items[i].name));

        text_addf(&text, "%s%s", i == 0 ? "" : " ", value == NULL ? "-" : value);
    }
    assert_string_equal(found, expected);
}

TEST(without_the_key_no_parameter_is_set)
{
    assert_null(parameters_of("{ttl: 5}", large));
    assert_values("postgresql: {parameters: {work_mem: 5MB}}", large, "- - 5MB - - - -");
}

/* Running clusters rely on these values. */
TEST(the_values_follow_from_the_size)
{
    assert_values("tuned_for: {memory: 512MB, processors: 1}", large, "128MB 384MB 4MB 32MB 1 0 0");
    assert_values("tuned_for: {memory: 8GB, processors: 4}", large, "2GB 6GB 20MB 512MB 4 2 2");
    assert_values(
        "tuned_for: {memory: 2TB, processors: 128}", large, "512GB 1536GB 256MB 1GB 128 4 4");
}

TEST(work_mem_follows_max_connections)
{
    assert_values(
        "{tuned_for: {memory: 8GB, processors: 4}, postgresql: {parameters: {max_connections: "
        "256}}}",
        large, "2GB 6GB 8MB 512MB 4 2 2");
    assert_values(
        "{tuned_for: {memory: 8GB, processors: 4}, postgresql: {parameters: {max_connections: "
        "5000}}}",
        large, "2GB 6GB 4MB 512MB 4 2 2");
}

TEST(a_smaller_node_takes_less)
{
    const struct tuning_size small = {.memory_bytes = GB, .processors = 8};

    assert_values("tuned_for: {memory: 8GB, processors: 4}", small, "256MB 768MB 4MB 64MB 4 2 2");
    assert_values("tuned_for: {processors: 1024}", small, "256MB 768MB 4MB 64MB 8 4 4");
}

TEST(a_size_that_is_not_known_does_not_count_as_nothing)
{
    const struct tuning_size unknown = {.processors = 4};

    assert_values("tuned_for: {memory: 8GB}", unknown, "2GB 6GB 20MB 512MB 4 2 2");
    assert_null(parameters_of("tuned_for: {processors: 4}", unknown));
}

TEST(a_value_of_the_user_wins)
{
    assert_values(
        "{tuned_for: {memory: 8GB, processors: 4}, postgresql: {parameters: {Shared_Buffers: "
        "3GB}}}",
        large, "3GB 6GB 20MB 512MB 4 2 2");
}

TEST(a_memory_without_its_unit_is_refused)
{
    struct settings *settings = settings_new();

    assert_false(conf_dynamic_validate(
        &settings->tree, settings_parse(settings, "tuned_for: {memory: 8}"), NULL,
        &settings->problems));
    settings_assert_error(settings, "tuned_for.memory");
}

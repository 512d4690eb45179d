#include "conf/effective_json.h"

#include <stdlib.h>
#include <string.h>

#include "conf/load_sys.h"
#include "tests/lib/test.h"

static struct problems problems;

static enum status read_text(const struct conf *conf, const char *json, struct conf_effective **out)
{
    struct err err;

    problems_init(&problems);
    return conf_effective_create(conf, json, strlen(json), &problems, out, &err);
}

TEST(test_the_settings_of_the_node_stand_above_those_of_the_cluster)
{
    static const char *const environment[] = {
        "PGBATON_CONFIGURATION={name: n1, scope: demo, postgresql: {use_pg_rewind: false}}", NULL};
    struct conf_effective *effective;
    struct conf_file file;

    problems_init(&problems);
    assert_int_equal(conf_load(&file, NULL, environment, CONF_CHECK_CTL, &problems), STATUS_OK);
    assert_int_equal(
        read_text(
            &file.conf,
            "{\"ttl\": 7, \"postgresql\": {\"use_pg_rewind\": true, \"use_slots\": false,"
            " \"parameters\": {\"work_mem\": \"8MB\"}}}",
            &effective),
        STATUS_OK);
    assert_int_equal(effective->dynamic.ttl_ms, 7000);
    assert_false(effective->postgresql.use_pg_rewind);
    assert_false(effective->postgresql.use_slots);
    assert_string_equal(node_text(tree_get(effective->parameters, "work_mem")), "8MB");
    conf_effective_destroy(effective);
    conf_unload(&file);
}

TEST(test_what_cannot_be_read_has_its_default)
{
    const struct conf conf = {.name = "n1"};
    struct conf_effective *effective;

    assert_int_equal(read_text(&conf, "{\"ttl\": ", &effective), STATUS_INVALID);
    assert_int_equal(effective->dynamic.ttl_ms, 2000);
    assert_null(effective->parameters);
    conf_effective_destroy(effective);

    assert_int_equal(read_text(&conf, "{\"ttl\": \"soon\"}", &effective), STATUS_OK);
    assert_int_equal(effective->dynamic.ttl_ms, 2000);
    assert_int_equal(problems.error_count, 1);
    conf_effective_destroy(effective);
}

/* What the API has accepted every node has to be able to read. */
TEST(test_the_longest_configuration_has_room_whatever_is_in_it)
{
    enum {
        LENGTH = 49151
    };
    const struct conf conf = {.name = "n1"};
    struct conf_effective *effective;
    char *text = malloc(LENGTH + 1);

    assert_non_null(text);
    (void)strcpy(text, "{\"postgresql\": {\"a\": [");
    for (size_t i = strlen(text); i < LENGTH - 6; i += 3) {
        memcpy(&text[i], "{},\0", 4);
    }
    (void)strcpy(&text[strlen(text) - 1], "]}}");
    assert_int_equal(read_text(&conf, text, &effective), STATUS_OK);
    conf_effective_destroy(effective);
    free(text);
}

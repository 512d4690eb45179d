#include "cli/check/check_cluster.h"

#include <stdio.h>
#include <string.h>

#include "conf/tree_json.h"
#include "tests/lib/test.h"

#define PLACED "{\"name\": \"n1\", \"site\": \"dc1\"}, {\"name\": \"n2\", \"site\": \"dc2\"}"

static struct check check;

/* `site` has the fields of dc1 in a cluster with four votes; NULL: the forecast has no sites. */
static const char *checked(const char *members, const char *site)
{
    static char memory[1 << 16];
    static char out[2048];
    static struct tree tree;
    char sites[512] = "";
    char json[1024];
    struct node *root = NULL;
    struct text text;
    struct err err;

    if (site != NULL) {
        (void)snprintf(
            sites, sizeof sites,
            "\"votes\": 4, \"sites\": [{\"name\": \"dc1\", \"text\": \"If dc1 is lost.\", %s}]",
            site);
    }
    (void)snprintf(json, sizeof json, "{\"members\": [%s], \"forecast\": {%s}}", members, sites);
    tree_init(&tree, memory, sizeof memory);
    test_ok(tree_json_parse(&tree, json, strlen(json), &root, &err), &err);
    check_init(&check, &tree);
    check_sites(&check, root);
    text_init(&text, out, sizeof out);
    check_print(&check, false, &text);
    return out;
}

static void assert_warns(const char *site, const char *text, const char *help)
{
    const char *out = checked(PLACED, site);

    assert_int_equal(check.rows->count, 1);
    assert_int_equal(check_worst(&check), CHECK_WARNING);
    assert_non_null(strstr(out, text));
    assert_non_null(strstr(out, help));
}

TEST(test_a_cluster_without_sites_or_in_one_site_gets_no_line)
{
    (void)checked("{\"name\": \"n1\"}, {\"name\": \"n2\"}", NULL);
    assert_int_equal(check.rows->count, 0);
    (void)checked("{\"name\": \"n1\", \"site\": \"a\"}, {\"name\": \"n2\", \"site\": \"a\"}", NULL);
    assert_int_equal(check.rows->count, 0);
}

TEST(test_a_member_without_a_site_is_named)
{
    assert_non_null(strstr(checked(PLACED ", {\"name\": \"n3\"}", NULL), "n3"));
    assert_int_equal(check.rows->count, 1);
    assert_int_equal(check_worst(&check), CHECK_WARNING);
}

TEST(test_a_site_that_may_be_lost_is_ok_even_with_asynchronous_commits)
{
    assert_non_null(strstr(checked(PLACED, "\"votes\": 1, \"state\": \"risk\""), "If dc1 is lost"));
    assert_int_equal(check_worst(&check), CHECK_OK);
}

TEST(test_each_warning_has_its_remedy)
{
    assert_warns("\"votes\": 2, \"state\": \"ok\"", "dc1 has 2 of the 4 votes", "three sites");
    assert_warns("\"votes\": 3, \"state\": \"no_primary\"", "no majority", "three sites");
    assert_warns(
        "\"votes\": 1, \"state\": \"none\", \"confirms_alone\": true",
        "while it exists only in dc1", "prefer_remote");
    assert_warns(
        "\"votes\": 3, \"state\": \"none\", \"confirms_alone\": true", "three sites",
        "prefer_remote");
    assert_warns("\"votes\": 1, \"state\": \"none\", \"help\": \"start n3\"", "If dc1", "start n3");
    assert_warns(
        "\"votes\": 1, \"state\": \"risk\", \"commits_wait\": true, \"help\": \"add one\"",
        "If dc1", "add one");
}

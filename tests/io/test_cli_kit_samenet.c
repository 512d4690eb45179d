#include "cli/kit/samenet_sys.h"

#include "tests/lib/settings.h"

/* This network is for documentation, so no machine is in it. Nothing is sent there. */
#define FAR     "203.0.113.1"
#define CLIENTS "host shop app samenet md5"
#define NODE    "host replication replicator " FAR "/32 md5"

static void expect_lines(const char *before, const char *after)
{
    struct settings *settings = settings_new();
    const struct node *networks = settings_parse(settings, "[10.1.0.0/24, 10.1.0.0/24]");
    const struct node *lines =
        samenet_admit(&settings->tree, settings_parse(settings, before), networks, NULL);

    assert_true(tree_equal(lines, settings_parse(settings, after)));
    assert_true(tree_equal(lines, samenet_admit(&settings->tree, lines, networks, NULL)));
}

TEST(test_each_copy_stands_below_its_line)
{
    expect_lines(
        "[host all guest samenet reject, 'hostssl a,b all samenet cert map=m # web']",
        "[host all guest samenet reject, host all guest 10.1.0.0/24 reject,"
        " 'hostssl a,b all samenet cert map=m # web', 'hostssl a,b all 10.1.0.0/24 cert map=m # "
        "web']");
    expect_lines(
        "[host all x samenet reject, host all all samenet md5, host all x 10.1.0.0/24 reject]",
        "[host all x samenet reject, host all x 10.1.0.0/24 reject, host all all samenet md5,"
        " host all all 10.1.0.0/24 md5, host all x 10.1.0.0/24 reject]");
}

TEST(test_a_line_that_stands_twice_gets_one_copy)
{
    static const char whole[] = "[" CLIENTS ", " CLIENTS ", host shop app 10.1.0.0/24 md5]";

    expect_lines(whole, whole);
    expect_lines(
        "[" CLIENTS ", " NODE ", " CLIENTS "]",
        "[" CLIENTS ", host shop app 10.1.0.0/24 md5, " NODE ", " CLIENTS "]");
}

TEST(test_other_lines_get_no_copy)
{
    static const char lines[] = "[host replication all samenet md5, local all samenet peer,"
                                " '# " CLIENTS "', 'host all all \"samenet\" md5', '']";

    expect_lines(lines, lines);
    assert_false(samenet_is_used(settings_parse(settings_new(), lines)));
}

static bool has_moved(const char *lines, const char *hosts, const char *cluster)
{
    struct settings *settings = settings_new();
    const struct node *list = settings_parse(settings, lines);
    struct finding finding;

    return samenet_has_moved(list, hosts, settings_parse(settings, cluster), &finding) &&
           finding.code == FINDING_SAMENET_MOVED && strstr(finding.text, FAR) != NULL;
}

TEST(test_only_clients_that_would_be_refused_are_named)
{
    assert_true(has_moved("[" CLIENTS "]", "a.example," FAR, "{}"));
    assert_true(has_moved("[" CLIENTS ", " NODE "]", "a.example", "{}"));
    assert_true(has_moved("[" CLIENTS ", host all postgres all md5]", FAR, "{}"));
    assert_false(has_moved("[" CLIENTS ", host all all 203.0.0.0/16 md5]", FAR, "{}"));
    assert_false(has_moved("[" CLIENTS ", " NODE "]", "127.0.0.1", "{}"));
    assert_false(has_moved("[" CLIENTS ", " NODE "]", NULL, "members: [{host: " FAR "}]"));
    assert_false(has_moved("[" CLIENTS "]", NULL, "{}"));
    assert_false(has_moved("[host all all samenet reject]", FAR, "{}"));
}

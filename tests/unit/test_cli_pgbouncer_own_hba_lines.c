#include "cli/pgbouncer/own_hba_lines.h"

#include "tests/lib/settings.h"

#define LOGIN POOLING_OWN_LOGIN " 10.0.0.1/32 scram-sha-256"

static const struct node *list(const char *yaml)
{
    return settings_parse(settings_new(), yaml);
}

TEST(test_only_the_type_tells_whether_a_line_needs_tls)
{
    assert_false(pooling_has_line_without_tls(list("[hostssl all all samehost md5]")));
    assert_false(pooling_has_line_without_tls(list("[hostssl a b localhost md5, '# host a']")));
    assert_true(pooling_has_line_without_tls(list("[\"host\\tall all all md5\"]")));
    assert_true(pooling_has_line_without_tls(list("[local a b peer, hostnossl a b all md5]")));
}

TEST(test_a_comment_is_no_line_for_the_role)
{
    assert_false(pooling_has_line_like(list("['#host " LOGIN "']"), "host " LOGIN));
    assert_false(pooling_has_line_for_role(list("['#host " LOGIN "']")));
    assert_false(pooling_has_line_like(
        list("[host " POOLING_OWN_LOGIN " 10.0.0.2/32 scram-sha-256]"), "host " LOGIN));
    assert_true(pooling_has_line_like(list("[hostssl " LOGIN "]"), "host " LOGIN));
    assert_true(pooling_has_line_for_role(list("['host all a, " POOLER_ROLE " all md5']")));
}

TEST(test_only_our_own_lines_are_removed)
{
    assert_true(pooling_is_own_line(list("[host " LOGIN "]")->first));
    assert_true(pooling_is_own_line(list("[hostssl " POOLING_OWN_LIMIT "]")->first));
    assert_false(pooling_is_own_line(list("['host a, " LOGIN "']")->first));
    assert_false(pooling_is_own_line(list("['host a b all md5 # Not " LOGIN "']")->first));
    assert_false(pooling_is_own_line(list("[\"host " LOGIN "\\nhost a b all md5\"]")->first));
    assert_false(pooling_is_own_line(list("[\"host\\t" LOGIN "\"]")->first));
}

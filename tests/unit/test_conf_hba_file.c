/* Which changes of a generated pg_hba.conf are edits. */
#include "conf/hba_file.h"

#include <string.h>

#include "tests/lib/test.h"

#define LOCAL "local all all peer\n"
#define HOST  "host all all web md5\n"

/* The daemon wrote LOCAL and HOST. Now these texts stand around its checksum. */
static enum hba_file_state judge(const char *above, const char *below)
{
    char written[512];
    char now[1024];
    struct text text;

    text_init(&text, written, sizeof written);
    text_add(&text, LOCAL HOST);
    hba_file_add_sum(&text);
    text_init(&text, now, sizeof now);
    text_addf(&text, "%s%s%s", above, &written[strlen(LOCAL HOST)], below);
    return hba_file_judge(now);
}

TEST(test_a_rule_that_is_added_removed_or_moved_is_an_edit)
{
    assert_int_equal(judge(LOCAL HOST, "host a a a trust"), HBA_FILE_EDITED);
    assert_int_equal(judge(LOCAL "#" HOST, ""), HBA_FILE_EDITED);
    assert_int_equal(judge(HOST LOCAL, ""), HBA_FILE_EDITED);
    assert_int_equal(hba_file_judge(LOCAL HOST), HBA_FILE_NO_SUM);
}

TEST(test_comments_and_the_daemons_own_lines_are_no_edit)
{
    assert_int_equal(judge(" local all all peer\r\n\n" HOST, " # Why"), HBA_FILE_AS_WRITTEN);
    assert_int_equal(judge(HBA_LET_IN_MARK "local a a peer\n" LOCAL HOST, ""), HBA_FILE_AS_WRITTEN);
    assert_int_equal(
        judge(LOCAL HBA_ORIGINAL_MARK HOST "host all all ::2/128 md5" HBA_ADDRESS_MARK "\n", ""),
        HBA_FILE_AS_WRITTEN);
}

TEST(test_the_sum_is_that_which_releases_have_stored)
{
    assert_int_equal(
        hba_file_sum(HBA_LET_IN_MARK
                     "local a a peer\n# Why\n local  all all peer # Why\r\nhost a \\\n"
                     "b all md5\n" HBA_ORIGINAL_MARK HOST
                     "host all all ::2/128 md5" HBA_ADDRESS_MARK "\n"),
        0xd8bf2a0a);
}

#include "findings/collect/passwords.h"

#include <string.h>

#include "tests/lib/test.h"

static struct conf conf;

/* "" if there is no finding. */
static const char *tell(void)
{
    static char sentence[FINDING_SENTENCE_SIZE];
    struct findings found = {0};
    struct finding one;

    collect_passwords(&conf, &found);
    return findings_find(&found, FINDING_ROTATION_UNFINISHED, &one)
               ? finding_sentence(&one, sentence, sizeof sentence)
               : "";
}

TEST(test_each_secret_with_two_passwords_is_named_once)
{
    conf = (struct conf){.raft.password = "new"};
    assert_string_equal(tell(), "");
    conf.postgresql.superuser = (struct conf_user){.username = "postgres", .next_password = "a"};
    conf.postgresql.rewind_user = conf.postgresql.superuser;
    assert_non_null(strstr(tell(), "for superuser;"));
    conf.postgresql.rewind_user.username = "rewinder";
    conf.postgresql.replication.next_password = "b";
    conf.restapi.authentication.next_password = "c";
    conf.raft.old_password = "old";
    assert_non_null(strstr(tell(), "for superuser, replication, rewind, api, raft;"));
}

TEST(test_a_byte_order_mark_in_the_file_of_a_password_is_no_rotation)
{
    conf = (struct conf){.raft.password = "word", .raft.old_password = "\xef\xbb\xbfword"};
    assert_string_equal(tell(), "");
}

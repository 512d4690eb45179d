#include "cli/waiting.h"

#include <string.h>

#include "conf/tree_json.h"
#include "tests/lib/test.h"

TEST(test_a_member_gets_on_only_if_its_replay_is_further_than_ever)
{
    static const struct {
        const char *member;
        bool has_moved;
    } looks[] = {
        {"{\"state\": \"starting\", \"replay_lsn\": \"unknown\"}",                  false},
        {"{\"progress\": \"startup recovering 000000010000000000000009\"}",         true },
        {"{\"progress\": \"startup recovering 000000010000000000000009 waiting\"}", false},
        {"{\"progress\": \"startup recovering 00000001000000000000000A\"}",         true },
        {"{\"state\": \"stopped\"}",                                                false},
        {"{\"progress\": \"startup recovering 000000010000000000000009\"}",         false},
        {"{\"replay_lsn\": \"0/B000000\", \"lag\": 1}",                             true },
        {"{\"replay_lsn\": \"0/B000000\", \"lag\": 2}",                             false},
        {"{\"replay_lsn\": \"1/0\"}",                                               true },
    };
    static char memory[4096];
    struct waiting waiting = {.moved_ms = 0};

    for (size_t i = 0; i < ARRAY_SIZE(looks); i++) {
        const char *json = looks[i].member;
        struct node *member = NULL;
        struct tree tree;
        struct err err;

        tree_init(&tree, memory, sizeof memory);
        test_ok(tree_json_parse(&tree, json, strlen(json), &member, &err), &err);
        waiting_note_progress(&waiting, member, i + 1);
        assert_int_equal(waiting.moved_ms == i + 1, looks[i].has_moved);
    }
    waiting_note_progress(&waiting, NULL, 100);
    assert_int_equal(waiting.moved_ms, ARRAY_SIZE(looks));
}

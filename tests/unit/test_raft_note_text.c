#include "raft/note_text.h"

#include "tests/lib/test.h"

TEST(test_notes_say_what_their_numbers_are)
{
    static const struct {
        struct raft_note note;
        const char *want;
    } cases[] = {
        {{RAFT_NOTE_BECAME_LEADER, 3, 17},   "became leader term=3 index=17"                  },
        {{RAFT_NOTE_BECAME_FOLLOWER, 3, 0},  "became follower term=3"                         },
        {{RAFT_NOTE_GRANTED_VOTE, 4, 0xfff}, "grants a vote term=4 candidate=0000000000000fff"},
        {{RAFT_NOTE_AMNESIA, 5, 6},
         "its store is missing entries that it acknowledged seen_term=5 seen_index=6"         },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char bytes[256];
        struct text text;

        text_init(&text, bytes, sizeof bytes);
        raft_describe_note(&text, &cases[i].note);
        assert_string_equal(bytes, cases[i].want);
    }
}

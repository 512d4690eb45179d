#include "base/address.h"

#include "tests/lib/test.h"

TEST(test_only_capitals_and_a_final_dot_make_no_difference)
{
    static const struct {
        const char *a;
        const char *b;
        bool is_same;
    } cases[] = {
        {"PG2.EXAMPLE.COM.:2222", "pg2.example.com:2222", true },
        {"PG2.",                  "pg2",                  true },
        {"FD00::A:2222",          "fd00::a:2222",         true },
        {"pg2.:2222",             "pg2:2223",             false},
        {"pg2.example",           "pg2example",           false},
        {"pg2.example",           "pg2",                  false},
        {"pg2..",                 "pg2",                  false},
        {"",                      "pg2",                  false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(address_same(cases[i].a, cases[i].b), cases[i].is_same);
        assert_int_equal(address_same(cases[i].b, cases[i].a), cases[i].is_same);
    }
}

#include "conf/tree_yaml.h"

#include <string.h>

#include "tests/lib/settings.h"

static enum status parse(
    struct settings *settings, const char *yaml, struct node **root, struct err *err)
{
    return tree_yaml_parse(&settings->tree, yaml, strlen(yaml), "f.yaml", root, err);
}

TEST(test_bad_yaml_is_refused_with_file_and_line)
{
    static const struct {
        const char *yaml;
        const char *reason;
    } cases[] = {
        {"a: 1\nb: 2\na: 3\n",                              "f.yaml:3: \"a\" appears twice in one map, first in line 1"  },
        {"a: \xe2\x80\x9c"
         "b\xe2\x80\x9d\n",                        "f.yaml:1: begins with the typographic quote \xe2\x80\x9c"   },
        {"a:\n- b: \xe2\x80\x98 c\n",                       "f.yaml:2: begins with the typographic quote \xe2\x80\x98"   },
        {"a:\n\xc2\xa0 b: 1\n",                             "f.yaml:2: begins with a special space"                      },
        {"a: {b: 1, b: 2}\n",                               "f.yaml:1: \"b\" appears twice"                              },
        {"a: 1\nb: *x\n",                                   "f.yaml:2: an alias of an undefined anchor"                  },
        {"a: *x\nb: &x 1\n",                                "f.yaml:1: an alias of an undefined anchor"                  },
        {"a: &x\n  b: *x\n",                                "f.yaml:2: an alias of a value that contains the alias"      },
        {"a: &x\n- [*x]\n",                                 "f.yaml:2: an alias of a value that contains the alias"      },
        {"a: &x k\n*x : 1\n",                               "f.yaml:2: a key must be plain text"                         },
        {"a:\n  <<: text\n  b: 1\n",                        "f.yaml:2: \"<<\" requires a map, or a list of maps"         },
        {"a: &x [1]\nb: {<<: *x}\n",                        "f.yaml:2: \"<<\" requires a map"                            },
        {"a: !!python/object x\n",                          "f.yaml:1: tags are not supported"                           },
        {"a: !mine x\n",                                    "f.yaml:1: tags are not supported"                           },
        {"? [a, b]\n: 1\n",                                 "f.yaml:1: a key must be plain text"                         },
        {"? {a: b}\n: 1\n",                                 "f.yaml:1: a key must be plain text"                         },
        {"a: 1\n---\nb: 2\n",                               "f.yaml:2: more than one document"                           },
        {"a: 1\n  b: 2\n",                                  "f.yaml:2: not valid YAML: "                                 },
        {"a: [1, 2\n",                                      "f.yaml:1: not valid YAML: "                                 },
        {"a: \"x\\0y\"\n",                                  "f.yaml:1: the text contains a zero byte"                    },
        {"\tb: 1\n",                                        "f.yaml:1: this line contains a tab; YAML must be indented"  },
        {"a:\n  b: 1\n\tc: 2\n",                            "f.yaml:3: this line contains a tab"                         },
        {"a: 1\nb:\xc2\xa0"
         "1\nc: 1\n",                              "f.yaml:2: ':' is followed by a special space character"     },
        {"a: {{ b }}\n",                                    "f.yaml:1: a key must be plain text; if this is a template"  },
        {"a: 1\n{% if b %}\nc: 1\n",                        "f.yaml:2: this file is a template, for example for Ansible" },
        {"a:\n  {%- for b in c %}\n  - {{ b }}\n",          "f.yaml:2: this file is a template"                          },
        {"# {% if a %}\na: 1\nb: {% if c %}d{% endif %}\n", "f.yaml:3: this file is a template"                          },
        {"{# a #}\na: 1\n",                                 "f.yaml:1: this file is a template"                          },
        {"# {% if a %}\na: [\n",                            "not valid YAML: "                                           },
        {"a: 'open\n",                                      "not valid YAML: "                                           },
        {"a: \xff\xfe\n",                                   "f.yaml:1: this line has a character that is not valid UTF-8"},
        {"a: 1\r\nb: 2\r\n# M\xfcller\r\n",
         "f.yaml:3: this line has a character that is not valid UTF-8"                                                   },
        {"a: 1\rb: caf\xe9\rc: 3\r",                        "f.yaml:2: this line has a character that is not valid UTF-8"},
        {"a: 1\nb: caf\xe9\nc: 3\n",                        "f.yaml:2: this line has a character that is not valid UTF-8"},
        {"a: 1\nb: 2\nc: \033[0m\n",                        "f.yaml:3: unexpected control character 0x1b"                },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        struct node *root = NULL;
        struct err err;

        assert_int_equal(parse(settings, cases[i].yaml, &root, &err), STATUS_INVALID);
        assert_null(root);
        if (strstr(err.text, cases[i].reason) == NULL) {
            fail_msg("\"%s\" instead of \"%s\"", err.text, cases[i].reason);
        }
    }
}

/* libyaml often names a later line, and says what it expected and not what to change. */
TEST(test_common_mistakes_are_told_with_their_line_and_what_helps)
{
    static const struct {
        const char *yaml;
        const char *reason;
    } cases[] = {
        {"a: 1\nname:n1\nb: 2\n",      "f.yaml:2: not valid YAML: this line should be \"key: value\""  },
        {"a: x: 5432\n",               "f.yaml:1: not valid YAML: unexpected ':'"                      },
        {"a: 1\nb:\n  c: %x\n",        "f.yaml:3: not valid YAML: a value that begins with this char"  },
        {"a: @x\n",                    "a value that begins with this character must be quoted"        },
        {"a: `x`\n",                   "a value that begins with this character must be quoted"        },
        {"a: *****\n",                 "a value that begins with this character must be quoted"        },
        {"a: |x\n",                    "a value that begins with this character must be quoted"        },
        {"a: - x\n",                   "a list must begin on a new line below its key"                 },
        {"```yaml\na: 1\n```\n",       "f.yaml:1: this line is left over from the page"                },
        {"a: 1\n```\n",                "f.yaml:2: this line is left over from the page"                },
        {"a: *x\n",                    "quote a value that begins with *"                              },
        {"a: !x\n",                    "quote a value that begins with !"                              },
        {"a: &x\nb: 1\n",              "f.yaml:1: an anchor without a value; quote a value that begins"},
        {"a: {b: x, c: y #z}\nd: 1\n",
         "f.yaml:1: not valid YAML: the { in this line is not closed"                                  },
        {"a: [\n",                     "a value or a closing bracket is missing here"                  },
        {"a: [x\nb: 1\n",              "f.yaml:1: not valid YAML: the [ in this line is not closed"    },
        {"a: 1\nb: \"x\nc: 1\n",       "f.yaml:2: not valid YAML: the quote that begins here"          },
        {"a: \"x\" y\nb: 1\n",         "f.yaml:1: not valid YAML: unexpected text after the end"       },
        {"a:\n    b: 1\n  c: 1\n",     "f.yaml:3: not valid YAML: this line is not indented"           },
        {"a:\n  - b\n  c: 1\n",        "f.yaml:3: not valid YAML: this line is not indented"           },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct node *root = NULL;
        struct err err;

        assert_int_equal(parse(settings_new(), cases[i].yaml, &root, &err), STATUS_INVALID);
        if (strstr(err.text, cases[i].reason) == NULL) {
            fail_msg("\"%s\" instead of \"%s\"", err.text, cases[i].reason);
        }
    }
}

TEST(test_anchors_and_merge_keys_mean_what_they_stand_for)
{
    static const struct {
        const char *yaml;
        const char *same;
    } cases[] = {
        {"a: &x 1\nb: *x",                                      "{a: 1, b: 1}"                            },
        {"a: &x [1, 2]\nb: *x",                                 "{a: [1, 2], b: [1, 2]}"                  },
        {"a: &x {k: v}\nb: {c: *x, d: [*x]}",                   "{a: {k: v}, b: {c: {k: v}, d: [{k: v}]}}"},
        {"a: &x 1\nb: &x 2\nc: *x",                             "{a: 1, b: 2, c: 2}"                      },
        {"a: &x {k: 1, l: 2}\nb:\n  <<: *x\n  l: 3",            "{a: {k: 1, l: 2}, b: {k: 1, l: 3}}"      },
        {"a: &x {k: 1}\nb:\n  k: 2\n  <<: *x",                  "{a: {k: 1}, b: {k: 2}}"                  },
        {"a: &x {k: 1}\nb: &y {k: 2, l: 2}\nc: {<<: [*x, *y]}",
         "{a: {k: 1}, b: {k: 2, l: 2}, c: {k: 1, l: 2}}"                                                  },
        {"a: &x {k: 1}\nb: &y {l: 2}\nc:\n  <<: *x\n  <<: *y",
         "{a: {k: 1}, b: {l: 2}, c: {k: 1, l: 2}}"                                                        },
        {"a: {<<: {k: 1}, l: 2}",                               "{a: {k: 1, l: 2}}"                       },
        {"a: &x {k: 1}\nb: &y {<<: *x, l: 2}\nc: {<<: *y}",
         "{a: {k: 1}, b: {k: 1, l: 2}, c: {k: 1, l: 2}}"                                                  },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        struct node *root = NULL;
        struct err err;

        print_message("%s\n", cases[i].yaml);
        test_ok(parse(settings, cases[i].yaml, &root, &err), &err);
        assert_true(tree_equal(root, settings_parse(settings, cases[i].same)));
    }
}

/* Nine lines that stand for ten to the ninth texts. */
TEST(test_a_small_file_does_not_grow_without_limit)
{
    static const char yaml[] = "a: &a [x, x, x, x, x, x, x, x, x, x]\n"
                               "b: &b [*a, *a, *a, *a, *a, *a, *a, *a, *a, *a]\n"
                               "c: &c [*b, *b, *b, *b, *b, *b, *b, *b, *b, *b]\n"
                               "d: &d [*c, *c, *c, *c, *c, *c, *c, *c, *c, *c]\n"
                               "e: &e [*d, *d, *d, *d, *d, *d, *d, *d, *d, *d]\n"
                               "f: &f [*e, *e, *e, *e, *e, *e, *e, *e, *e, *e]\n";
    struct node *root = NULL;
    struct err err;

    assert_int_equal(parse(settings_new(), yaml, &root, &err), STATUS_FULL);
    assert_null(root);
}

TEST(test_an_alias_does_not_get_around_the_limit_of_nesting)
{
    struct settings *settings = settings_new();
    char yaml[TREE_DEPTH_MAX * 16] = "a0: &a0 []\n";
    struct node *root = NULL;
    enum status status = STATUS_OK;
    struct text text;
    struct err err;
    int depth = 1;

    text_init(&text, yaml, sizeof yaml);
    text_add(&text, "a0: &a0 []\n");
    for (; status == STATUS_OK && depth <= TREE_DEPTH_MAX; depth++) {
        text_addf(&text, "a%d: &a%d [*a%d]\n", depth, depth, depth - 1);
        status = parse(settings, yaml, &root, &err);
    }
    assert_int_equal(status, STATUS_INVALID);
    assert_non_null(strstr(err.text, "nested too deep"));
    assert_int_equal(depth, TREE_DEPTH_MAX); /* The map around them is one level, too. */
}

TEST(test_nothing_is_an_empty_map)
{
    static const char *const texts[] = {"", "\n\n", "# only a remark\n", "---\n", "~\n", "{}"};

    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        const struct node *root = settings_parse(settings_new(), texts[i]);

        assert_int_equal(root->kind, NODE_MAP);
        assert_int_equal(root->count, 0);
    }
}

TEST(test_nodes_know_their_lines)
{
    const struct node *root = settings_parse(settings_new(), "a: 1\nb:\n  c:\n    - x\n    - y\n");

    assert_int_equal(tree_get(root, "a")->line, 1);
    assert_int_equal(tree_get(root, "b.c")->last->line, 5);
    assert_string_equal(tree_get(root, "b.c")->last->file, "s.yaml");
}

TEST(test_quotes_make_text)
{
    const struct node *root = settings_parse(
        settings_new(), "a: 1\nb: '1'\nc: \"on\"\nd: on\ne: !!str 5\nf: |\n  x\n  y\n");

    assert_int_equal(tree_get(root, "a")->kind, NODE_INT);
    assert_int_equal(tree_get(root, "b")->kind, NODE_STRING);
    assert_int_equal(tree_get(root, "c")->kind, NODE_STRING);
    assert_int_equal(tree_get(root, "d")->kind, NODE_BOOL);
    assert_int_equal(tree_get(root, "e")->kind, NODE_STRING);
    assert_string_equal(tree_get(root, "f")->text, "x\ny\n");
}

static void nest(char *yaml, int depth)
{
    memset(yaml, '[', (size_t)depth);
    memset(yaml + depth, ']', (size_t)depth);
    yaml[2 * depth] = '\0';
}

TEST(test_nesting_has_a_limit)
{
    struct settings *settings = settings_new();
    struct node *root = NULL;
    struct err err;
    char yaml[4 * TREE_DEPTH_MAX];

    nest(yaml, TREE_DEPTH_MAX);
    test_ok(parse(settings, yaml, &root, &err), &err);
    nest(yaml, TREE_DEPTH_MAX + 1);
    assert_int_equal(parse(settings, yaml, &root, &err), STATUS_INVALID);
    assert_non_null(strstr(err.text, "nested too deep"));
}

TEST(test_too_little_memory_is_full_whatever_the_size)
{
    static const char yaml[] = "a: {b: [1, 2, {c: text}]}\nd: more text\n";
    static _Alignas(8) char memory[2048];
    bool fitted = false;

    for (size_t size = 1; size <= sizeof memory; size++) {
        struct tree tree;
        struct node *root = NULL;
        struct err err;
        enum status status = STATUS_OK;

        tree_init(&tree, memory, size);
        status = tree_yaml_parse(&tree, yaml, strlen(yaml), "f", &root, &err);
        assert_true(status == STATUS_OK || status == STATUS_FULL);
        assert_int_equal(root != NULL, status == STATUS_OK);
        fitted = fitted || status == STATUS_OK;
    }
    assert_true(fitted);
}

TEST(test_every_prefix_of_a_text_is_parsed_or_refused)
{
    static const char yaml[] = "scope: demo\nlist: [a, 'b', \"c\\n\"]\nmap:\n  ? k\n  : v\n"
                               "block: >\n  folded\n# end\n";

    for (size_t length = 0; length < sizeof yaml; length++) {
        struct settings *settings = settings_new();
        struct node *root = NULL;
        struct err err;
        const enum status status = tree_yaml_parse(&settings->tree, yaml, length, "f", &root, &err);

        assert_true(status == STATUS_OK ? root != NULL : status == STATUS_INVALID);
    }
}

TEST(test_what_is_printed_reads_back_the_same)
{
    static const char *const texts[] = {
        "{}",
        "a: 1\nb: -1.5\nc: on\nd: null\ne: ''\n",
        "quoted: ['1', 'on', 'null', '~', '', '1.5', 'a: b', '# x', '- y', \"x\\ny\", ' s ']\n",
        "'on': x\n'1': y\n'a.b': z\n",
        "deep: {a: [{b: [1, [2, {}], []]}]}\n",
        "utf: größe\n",
        "typography: ['“a”', '‘b’', ' ']\n'“c”': d\n",
    };

    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        struct settings *settings = settings_new();
        const struct node *root = settings_parse(settings, texts[i]);
        const struct node *again = NULL;
        struct tree_walk walk;
        char printed[1024];
        struct text out;
        struct err err;

        text_init(&out, printed, sizeof printed);
        test_ok(tree_yaml_print(root, &out, &err), &err);
        again = settings_parse(settings, printed);
        assert_true(tree_equal(root, again));
        /* Also the kinds: text must not come back as a number. */
        tree_walk_init(&walk, root);
        while (tree_walk_next(&walk)) {
            if (walk.node->key != NULL && walk.node->parent == root) {
                assert_int_equal(tree_child(again, walk.node->key)->kind, walk.node->kind);
            }
        }
    }
}

TEST(test_the_printed_form_is_the_one_people_write)
{
    const struct node *root = settings_parse(
        settings_new(), "{ttl: 2, postgresql: {parameters: {wal_level: 'logical'}, "
                        "pg_hba: ['host all all 0.0.0.0/0 md5']}, text: '5'}");
    char printed[512];
    struct text out;
    struct err err;

    text_init(&out, printed, sizeof printed);
    test_ok(tree_yaml_print(root, &out, &err), &err);
    assert_string_equal(
        printed, "ttl: 2\npostgresql:\n  parameters:\n    wal_level: logical\n  pg_hba:\n"
                 "  - host all all 0.0.0.0/0 md5\ntext: '5'\n");
}

TEST(test_a_text_that_does_not_fit_is_full)
{
    const struct node *root = settings_parse(settings_new(), "a: 1\nb: 2\n");
    char printed[8];
    struct text out;
    struct err err;

    text_init(&out, printed, sizeof printed);
    assert_int_equal(tree_yaml_print(root, &out, &err), STATUS_FULL);
}

TEST(test_a_text_is_quoted_if_any_reader_would_take_it_for_something_else)
{
    static const char *const quoted[] = {
        "0123",
        "089",
        "12:30",
        "1:02:03.5",
        "1_000",
        "0x1F",
        "0o17",
        "0b11",
        "+1",
        "-0777",
        ".5",
        "1.",
        "1e3",
        "1.5E-3",
        ".inf",
        ".NaN",
        "y",
        "N",
        "=",
        "<<",
        "1234567890123456789",
        "2030-01-01",
        "2030-1-1 10:00:00",
        "2030-01-01T10:00:00+02:00"};
    static const char *const plain[] = {"128MB", "10.0.0.1", "10.0.0.1:5432",    "e3", "1e", "0x",
                                        ".",     "5min",     "2030-01-01-backup"};

    for (size_t i = 0; i < ARRAY_SIZE(quoted) + ARRAY_SIZE(plain); i++) {
        const bool is_quoted = i < ARRAY_SIZE(quoted);
        const char *word = is_quoted ? quoted[i] : plain[i - ARRAY_SIZE(quoted)];
        struct settings *settings = settings_new();
        struct node *root = tree_map(&settings->tree);
        struct node *again = NULL;
        char want[128];
        char yaml[128];
        struct text text;
        struct err err;

        tree_put(&settings->tree, root, word, tree_string(&settings->tree, word));
        text_init(&text, want, sizeof want);
        text_addf(&text, is_quoted ? "'%s': '%s'\n" : "%s: %s\n", word, word);
        text_init(&text, yaml, sizeof yaml);
        assert_int_equal(tree_yaml_print(root, &text, &err), STATUS_OK);
        assert_string_equal(yaml, want);
        assert_int_equal(parse(settings, yaml, &again, &err), STATUS_OK);
        assert_true(tree_equal(root, again));
    }
}

#define PAIR "\\ud83d\\udc68"
#define MAN  "\xf0\x9f\x91\xa8"

TEST(test_a_pair_of_json_is_one_letter_in_double_quotes_only)
{
    static const struct {
        const char *yaml;
        const char *text;
        const char *error;
    } cases[] = {
        {"{\"a\": \"" PAIR "x\\uD83D\\uDC68\"}",       MAN "x" MAN, NULL                                   },
        {"a: \"\\\\" PAIR "\"",                        "\\" MAN,    NULL                                   },
        {"b: \"" PAIR "\"\na: \"\\\\ud83d\\\\udc68\"", PAIR,        NULL                                   },
        {"a: '" PAIR "'",                              PAIR,        NULL                                   },
        {"b: \"" PAIR "\"\na: '" PAIR "'",             NULL,        "f.yaml:2: this value has a Unicode"   },
        {"b: \"" PAIR "\"\na: \"\\ud83d\"",            NULL,        "f.yaml:2: not valid YAML: this escape"},
        {"a: \"\\udc68\\ud83d\"",                      NULL,        "f.yaml:1: not valid YAML: this escape"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct node *root = NULL;
        struct err err;
        const enum status status = parse(settings_new(), cases[i].yaml, &root, &err);

        if (cases[i].error == NULL) {
            test_ok(status, &err);
            assert_string_equal(node_text(tree_get(root, "a")), cases[i].text);
        } else {
            assert_int_equal(status, STATUS_INVALID);
            assert_non_null(strstr(err.text, cases[i].error));
        }
    }
}

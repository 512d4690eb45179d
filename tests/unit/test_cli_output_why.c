/* Which event `why` explains, and what it and `failover` print. */
#include "tests/lib/test.h"

#include <string.h>

#include "base/amount.h"
#include "cli/member.h"
#include "cli/output/outlook.h"
#include "cli/output/why.h"
#include "conf/tree_json.h"

static char memory[1 << 16];
static char printed[2048];
static struct text out;

/* The quotes of `json` are single ones. */
static const struct node *parse(const char *json)
{
    char copy[2048];
    struct node *root = NULL;
    struct tree tree;
    struct err err;

    assert_true(text_copy(copy, sizeof copy, json));
    for (char *at = strchr(copy, '\''); at != NULL; at = strchr(at, '\'')) {
        *at = '"';
    }
    tree_init(&tree, memory, sizeof memory);
    text_init(&out, printed, sizeof printed);
    assert_int_equal(tree_json_parse(&tree, copy, strlen(copy), &root, &err), STATUS_OK);
    return root;
}

#define EVENTS                                                                                 \
    "[{'kind':'suspension','epoch':5,'time_ms':9000,'duration_ms':500,'text':'resumed'},"      \
    "{'kind':'rewind','epoch':5,'time_ms':7000,'text':'n1: \\u001b[2J'},"                      \
    "{'kind':'suspension','epoch':2,'time_ms':6000,'duration_ms':900,'text':'replaced'},"      \
    "{'kind':'change','epoch':5,'from_epoch':2,'time_ms':5000,'text':'second',"                \
    "'lines':[{'label':'Cause','text':'a\\nb'},{'label':'a-long-name','text':'was chosen'}]}," \
    "{'kind':'clone','epoch':2,'time_ms':3000,'text':'earlier'},"                              \
    "{'kind':'change','epoch':2,'from_epoch':1,'time_ms':2000,'text':'first'}]"

TEST(test_an_epoch_that_never_served_belongs_to_the_change_after_it)
{
    static const char *const texts[] = {"resumed", "", "first", "second", "second", "second", ""};
    const struct node *events = parse(EVENTS);

    for (uint64_t epoch = 0; epoch < ARRAY_SIZE(texts); epoch++) {
        assert_string_equal(member_field(why_find(events, epoch), "text"), texts[epoch]);
    }
}

TEST(test_a_story_has_what_followed_and_its_texts_stay_text)
{
    const struct node *events = parse(EVENTS);

    why_add_story(events, why_find(events, 5), &out);
    assert_string_equal(
        printed, "Epoch 5, 1970-01-01 00:00:05 UTC: second\n"
                 "  Cause:    a\\nb\n"
                 "  a-long-name: was chosen\n"
                 "Afterwards:\n"
                 "  1970-01-01 00:00:06 UTC  replaced\n"
                 "  1970-01-01 00:00:07 UTC  n1: \\x1b[2J\n"
                 "  1970-01-01 00:00:09 UTC  resumed\n");
    text_init(&out, printed, sizeof printed);
    why_add_story(events, why_find(events, 2), &out);
    assert_non_null(strstr(printed, "earlier"));
    assert_null(strstr(printed, "replaced"));
}

TEST(test_failover_tells_what_the_candidate_lacks)
{
    const struct node *cluster =
        parse("{'members':[],'forecast':{'candidates':[{'name':'n2','lsn':'0/1','lag_bytes':"
              "47185920},{'name':'n3','lsn':null,'lag_bytes':null}]}}");

    outlook_add_failover(cluster, "n3", &out);
    outlook_add_failover(cluster, "n2", &out);
    assert_string_equal(printed, "A failover to \"n2\" loses at least 45 MB of WAL.\n");
}

TEST(test_amounts_have_the_unit_that_fits)
{
    static const uint64_t bytes[] = {1, 10239, 10240, UINT64_MAX};
    static const uint64_t spans_ms[] = {259, 92000, 725000, 12000000};

    text_init(&out, printed, sizeof printed);
    for (size_t i = 0; i < ARRAY_SIZE(bytes); i++) {
        amount_add_bytes(&out, bytes[i]);
        text_add(&out, "/");
        amount_add_span(&out, spans_ms[i]);
        text_add(&out, ";");
    }
    assert_string_equal(
        printed, "1 byte/0.25 s;10239 bytes/92.0 s;10 kB/12 min 5 s;16777216 TB/3 h 20 min;");
}

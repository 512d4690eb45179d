#include <string.h>

#include "backup/pgbackrest/manifest.h"
#include "base/text.h"
#include "tests/lib/test.h"

#define HEAD  "[backrest]\nbackrest-format=5\n\n[backup:target]\npg_data={\"path\":\"/d\"}\n"
#define COLD  "pg_tblspc/16384={\"path\":\"/cold\",\"tablespace-id\":\"16384\"}\n"
#define PATHS "\n[target:path]\npg_tblspc={}\npg_tblspc/16384={}\npg_tblspc/16384/PG_15_1={}\n"
#define TAIL  "\n[backrest]\nbackrest-checksum=\"d5c6\"\n"

static struct backups_manifest manifest;
static char heard[1024];

static void hear_tablespace(void *owner, uint32_t oid, const char *place)
{
    text_addf(owner, "%u at <%s>;", (unsigned)oid, place);
}

static void hear_database(void *owner, uint32_t oid, const char *name)
{
    text_addf(owner, "%u is <%s>;", (unsigned)oid, name);
}

static void hear_file(void *owner, uint32_t database, uint64_t bytes, bool is_version)
{
    text_addf(owner, "%u has %u%s;", (unsigned)database, (unsigned)bytes, is_version ? "!" : "");
}

static bool is_whole_part(const char *bytes, size_t count)
{
    static const struct backups_manifest_events events = {
        hear_tablespace, hear_database, hear_file};
    static struct text text;

    text_init(&text, heard, sizeof heard);
    manifest = (struct backups_manifest){.events = &events, .owner = &text};
    for (size_t i = 0; i < count; i++) {
        backups_manifest_read(&manifest, &bytes[i], 1);
    }
    return backups_manifest_end(&manifest) == NULL;
}

static bool is_whole(const char *text)
{
    return is_whole_part(text, strlen(text));
}

TEST(test_a_tablespace_has_its_place_and_another_link_is_none)
{
    assert_true(is_whole("WARN: an option is not valid\n" HEAD
                         "pg_data/pg_wal={\"path\":\"/wal\",\"type\":\"link\"}\n"
                         "pg_tblspc/16384={\"path\":\"/a "
                         "\\\"b\\\\=\\/\\u001f\\t\xc3\xa9\",\"type\":\"link\"}\n" PATHS TAIL));
    assert_string_equal(heard, "16384 at </a \"b\\=/\x1f\t\xc3\xa9>;");
    assert_string_equal(manifest.detail.tablespaces, " 16384 ");
    assert_true(is_whole(HEAD TAIL));
    assert_string_equal(manifest.detail.tablespaces, " ");
}

TEST(test_a_database_may_have_any_name)
{
    assert_true(is_whole(HEAD "[db]\n"
                              " #y ={\"db-id\":3,\"db-last-system-id\":2}\n"
                              "[db]={\"db-id\":4}\n"
                              "a={\"db-id\":9}={\"db-id\":5}\n"
                              "template0={\"db-id\":2}\n"
                              "template1={\"db-id\":1}\n" TAIL));
    assert_string_equal(heard, "3 is < #y >;4 is <[db]>;5 is <a={\"db-id\":9}>;");
}

TEST(test_each_file_counts_for_its_database)
{
    assert_true(
        is_whole(HEAD "[target:file]\n"
                      "pg_data/PG_VERSION={\"size\":3}\n"
                      "pg_data/base/16400/PG_VERSION={\"size\":2}\n"
                      "pg_data/base/16401/7={\"checksum-page\":false,\"repo-size\":4,\"size\":8}\n"
                      "pg_data/global/16401={\"checksum-page\":false,\"size\":16}\n"
                      "pg_tblspc/16400/PG_15_202209061/16402/7={\"size\":32}\n"
                      "[target:path]\npg_data/base/16401={}\n" TAIL));
    assert_string_equal(heard, "16400 has 2!;16401 has 8;16402 has 32;");
    assert_string_equal(manifest.detail.bad_file, "base/16401/7");
}

/* A restore that misses a tablespace would write into the place that the node has for it. */
TEST(test_a_manifest_that_may_hide_a_tablespace_is_not_whole)
{
    static const char whole[] = HEAD COLD PATHS TAIL;
    static const char zeros[] = HEAD "\0\n" TAIL;

    assert_true(is_whole(whole));
    for (size_t count = 0; count < sizeof whole - sizeof "\"d5c6\"\n"; count++) {
        assert_false(is_whole_part(whole, count));
    }
    assert_false(is_whole_part(zeros, sizeof zeros - 1));
    assert_false(is_whole(HEAD PATHS TAIL));
    assert_false(is_whole("[backup:targets]\npg_data={}\n" TAIL));
    assert_false(is_whole(HEAD "pg_tblspc/16384={\"place\":\"/cold\"}\n" PATHS TAIL));
    assert_false(is_whole(HEAD "pg_tblspc/16384={\"path\":\"/cold\\\n" PATHS TAIL));
    assert_false(is_whole(HEAD "pg_tblspc/16384={\"path\":\"/\\u00\"}\n" PATHS TAIL));
    assert_false(is_whole(HEAD "[db]\nshop={}\n" TAIL));
}

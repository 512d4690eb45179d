/* OpenSSL judges the certificates, because PostgreSQL and its clients use that library. */
#include "base/authority_gnutls.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "tests/lib/test.h"

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

static char dir[TEST_PATH_SIZE];
static struct authority_wish wish;

static void begin(void)
{
    struct err err;

    test_dir_make(dir);
    wish = (struct authority_wish){.subject = "n1", .names = "n1\n10.0.0.1\nfd00::1\nn1\n"};
    test_path(wish.authority_file, dir, "ca.crt");
    test_path(wish.node_file, dir, "node.pem");
    test_ok(authority_make_secret(wish.secret, &err), &err);
}

static void end(void)
{
    test_dir_remove(dir);
}

AROUND_EACH_TEST(begin, end);

static bool succeeds(const char *command)
{
    char line[1024];

    (void)snprintf(line, sizeof line, "cd %s && (%s) >/dev/null 2>&1", dir, command);
    return system(line) == 0; /* NOLINT(cert-env33-c): fixed words. */
}

static bool is_valid(uint64_t wall_ms, const char *option)
{
    char command[256];

    (void)snprintf(
        command, sizeof command,
        "openssl verify -x509_strict -purpose sslserver -CAfile ca.crt -attime %llu %s node.pem",
        (unsigned long long)(wall_ms / 1000), option);
    return succeeds(command);
}

/* Whether a file was written. */
static bool keep(uint64_t wall_ms)
{
    const char *change = NULL;
    struct err err;

    test_ok(authority_keep(&wish, wall_ms, &change, &err), &err);
    return change != NULL;
}

TEST(test_a_certificate_has_the_names_of_its_node_and_no_others)
{
    const uint64_t now_ms = clock_wall_ms();
    struct stat info;

    assert_true(keep(now_ms));
    assert_false(keep(now_ms));
    assert_true(is_valid(now_ms, "-verify_hostname n1"));
    assert_true(is_valid(now_ms, "-verify_ip 10.0.0.1"));
    assert_true(is_valid(now_ms, "-verify_ip fd00::1"));
    assert_true(succeeds("openssl x509 -in node.pem -text | grep DNS:10.0.0.1"));
    assert_false(is_valid(now_ms, "-verify_hostname db"));
    assert_int_equal(stat(wish.node_file, &info), 0);
    assert_int_equal(info.st_mode & 0777, 0600);

    text_copy_cut(wish.names, sizeof wish.names, "n1\n"); /* The name server is gone. */
    assert_false(keep(now_ms));
    text_copy_cut(wish.names, sizeof wish.names, "n1\ndb\n");
    assert_true(keep(now_ms));
    assert_true(is_valid(now_ms, "-verify_hostname db"));
}

TEST(test_it_is_renewed_in_time_and_also_after_its_end)
{
    const uint64_t now_ms = clock_wall_ms();
    const uint64_t due_ms = now_ms + ((AUTHORITY_LIFE_DAYS - AUTHORITY_RENEWAL_DAYS) * DAY_MS);

    assert_true(keep(now_ms));
    assert_false(keep(due_ms - DAY_MS));
    assert_false(is_valid(now_ms + (400 * DAY_MS), ""));
    assert_true(keep(due_ms + DAY_MS));
    assert_true(is_valid(now_ms + (400 * DAY_MS), ""));
    assert_true(keep(now_ms + (9000 * DAY_MS)));
    assert_true(is_valid(now_ms + (9000 * DAY_MS), ""));
}

TEST(test_no_wrong_clock_gives_a_certificate_that_others_refuse)
{
    const uint64_t now_ms = clock_wall_ms();

    assert_true(keep(DAY_MS)); /* Its first boot is in 1970. */
    assert_true(is_valid(now_ms, ""));
    assert_true(succeeds("rm node.pem"));
    assert_true(keep(now_ms + (3000 * DAY_MS))); /* Its clock is ahead. */
    assert_true(is_valid(now_ms, ""));
    assert_true(is_valid(DAY_MS, ""));
    assert_false(keep(DAY_MS));
    text_copy_cut(wish.names, sizeof wish.names, "db\n"); /* It is behind, and must issue. */
    assert_true(keep(now_ms));
    assert_true(is_valid(now_ms + (3000 * DAY_MS), "-verify_hostname db"));
}

TEST(test_damaged_files_are_made_anew)
{
    static const char *const damages[] = {
        ": >node.pem", ": >ca.crt", "rm ca.crt", "sed -i '/BEGIN PRIVATE/,$d' node.pem",
        "sed -i '/BEGIN PRIVATE/,$d' node.pem && openssl genpkey -algorithm ed25519 >>node.pem"};
    const uint64_t now_ms = clock_wall_ms();

    assert_true(keep(now_ms));
    for (size_t i = 0; i < ARRAY_SIZE(damages); i++) {
        assert_true(succeeds(damages[i]));
        assert_true(keep(now_ms));
        assert_true(is_valid(now_ms, ""));
    }
}

TEST(test_a_failure_leaves_the_old_certificate)
{
    const uint64_t now_ms = clock_wall_ms();
    const char *change = NULL;
    struct err err;

    assert_true(keep(now_ms));
    assert_true(succeeds("cp node.pem before && mkdir node.pem.new"));
    assert_int_equal(authority_keep(&wish, now_ms + (300 * DAY_MS), &change, &err), STATUS_IO);
    assert_null(change);
    assert_non_null(strstr(err.text, wish.node_file));
    assert_true(succeeds("cmp node.pem before"));
}

TEST(test_only_the_first_authority_signs_and_both_are_trusted)
{
    const uint64_t now_ms = clock_wall_ms();
    char first[AUTHORITY_SECRET_SIZE];
    struct err err;

    assert_true(keep(now_ms));
    assert_true(succeeds("cp node.pem old.pem && cp ca.crt old.crt"));
    test_ok(authority_make_secret(wish.other_secret, &err), &err);
    assert_true(keep(now_ms));
    assert_true(succeeds("cmp node.pem old.pem"));
    memcpy(first, wish.secret, sizeof first);
    memcpy(wish.secret, wish.other_secret, sizeof first);
    memcpy(wish.other_secret, first, sizeof first);
    assert_true(keep(now_ms));
    assert_true(succeeds("openssl verify -CAfile ca.crt old.pem node.pem"));
    assert_false(succeeds("openssl verify -CAfile old.crt node.pem"));
}

/* Clients have stored it. The key was made for this test. */
TEST(test_a_secret_always_gives_the_same_authority)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    text_copy_cut(
        wish.secret, sizeof wish.secret,
        "MHgCAQEEIQC9tWxke22tWW8BmXeXmxoSQODEQcIOIhIju7x+w2BOCKAKBggqhkjOPQMBB6FEA0IABKQHhVDG"
        "KS29aD6zzozCEqxNZC4R9JBc00S+aaAkKvx4vPqjhQNqSvPseqY09Pjc5VRFXDGQbDI/2uro0NUbvAE=");
    assert_true(keep(clock_wall_ms()));
    assert_true(succeeds("sha256sum ca.crt | grep ^1a4b6550a8937685b95ad89ba889ced9"));

    assert_true(succeeds(
        "openssl ecparam -genkey -name prime256v1 -noout -outform DER | base64 -w0 >secret"));
    test_path(path, dir, "secret");
    test_ok(file_read(path, wish.secret, sizeof wish.secret, NULL, &err), &err);
    assert_true(keep(clock_wall_ms()));
}

TEST(test_a_secret_that_is_no_key_is_refused)
{
    char changed[AUTHORITY_SECRET_SIZE];
    char pem[AUTHORITY_PEM_SIZE];
    const char *const secrets[] = {"", "secret", "not base64!", wish.secret, changed};
    struct text text;
    struct err err;

    memcpy(changed, wish.secret, sizeof changed);
    changed[20] = changed[20] == 'A' ? 'B' : 'A'; /* A typing error in the private part. */
    wish.secret[100] = '\0';
    text_init(&text, pem, sizeof pem);
    for (size_t i = 0; i < ARRAY_SIZE(secrets); i++) {
        assert_int_equal(authority_print(secrets[i], &text, &err), STATUS_INVALID);
    }
}

/*
 * tests/lib/node_file.h - the settings of a new node, with changes, as --validate-config reads
 * them.
 */
#ifndef PGBATON_TESTS_LIB_NODE_FILE_H
#define PGBATON_TESTS_LIB_NODE_FILE_H

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/text.h"
#include "conf/load_sys.h"
#include "tests/lib/test.h"

static inline void node_file_write(const char *dir, const char *name, const char *yaml)
{
    char path[TEST_PATH_SIZE];
    FILE *file;

    test_path(path, dir, name);
    file = fopen(path, "we");
    assert_non_null(file);
    assert_int_equal(fchmod(fileno(file), 0600), 0);
    assert_true(fputs(yaml, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

/* Returns the errors, a line for each, and if `all`, the warnings too. `yaml` is a second file. */
static inline const char *node_file_load(const char *yaml, enum conf_check check, bool all)
{
    static const char *const no_environment[] = {NULL};
    static struct problems problems;
    static char said[sizeof problems];
    char dir[TEST_PATH_SIZE];
    struct conf_file file;
    struct text text;
    enum status status;

    test_dir_make(dir);
    node_file_write(
        dir, "1.yaml",
        "scope: demo\nname: n1\n"
        "restapi: {listen: '0.0.0.0:8008', connect_address: '10.0.0.1:8008'}\n"
        "raft: {self_addr: 10.0.0.1, partner_addrs: [10.0.0.2], password: 8c2f51d07be94a36}\n"
        "bootstrap: {pg_hba: [host replication rep 10.0.0.0/24 scram-sha-256]}\n"
        "postgresql: {listen: '*:5432', connect_address: 10.0.0.1, data_dir: /nowhere,\n"
        "  authentication: {superuser: {password: a}, replication: {username: rep, password: "
        "b}}}\n");
    node_file_write(dir, "2.yaml", yaml);
    problems_init(&problems);
    status = conf_load(&file, dir, no_environment, check, &problems);
    assert_int_equal(status == STATUS_OK, problems.error_count == 0);
    conf_unload(&file);
    test_dir_remove(dir);
    text_init(&text, said, sizeof said);
    for (uint32_t i = 0; i < problems.count; i++) {
        if (all || problems.items[i].is_error) {
            text_addf(&text, "%s\n", problems.items[i].text);
        }
    }
    return said;
}

static inline const char *node_file_validate(const char *yaml)
{
    return node_file_load(yaml, CONF_CHECK_STRICT, false);
}

#endif

/*
 * tests/lib/test.h - what every test program includes: cmocka with the headers that it needs,
 * TEST(), and folders for temporary files.
 */
#ifndef PGBATON_TESTS_LIB_TEST_H
#define PGBATON_TESTS_LIB_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/status.h"
#include "tests/lib/runner.h"

#define TEST_PATH_SIZE 256

/* Makes a new empty folder. If that is not possible, the test fails. */
void test_dir_make(char path[TEST_PATH_SIZE]);

/* Removes the folder and everything in it. */
void test_dir_remove(const char *path);

/* "<dir>/<name>" into `path`. */
void test_path(char path[TEST_PATH_SIZE], const char *dir, const char *name);

/*
 * Lets every program that the caller starts inherit a capability, CAP_SYS_NICE, as a unit of
 * systemd may. False if the caller does not have it.
 */
MUST_CHECK bool test_lend_capability(void);

/* Fails the test with the text of `err`, unless the status is OK. */
void test_ok(enum status status, const struct err *err);

#endif

/*
 * tests/fuzz/fuzz.h - the entry point of each fuzz target, which libFuzzer calls.
 */
#ifndef PGBATON_TESTS_FUZZ_FUZZ_H
#define PGBATON_TESTS_FUZZ_FUZZ_H

#include <stddef.h>
#include <stdint.h>

/* Returns 0. If something happens that must not happen, it ends the process. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#endif

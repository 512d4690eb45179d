/*
 * The main function of a fuzz target in a build without libFuzzer. It runs the target once with
 * each file of the directories that it is given, as libFuzzer does with -runs=0.
 */
#include <dirent.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "tests/fuzz/fuzz.h"

#define INPUT_MAX_BYTES (1U << 24)
#define INPUT_SECONDS   120 /* SIGALRM ends a target that hangs. */

static bool replay_file(const char *path)
{
    char *text = NULL;
    size_t size = 0;
    struct err err;

    /* If the target ends the process, the last such line names the input. */
    fprintf(stderr, "running %s\n", path);
    if (file_read_alloc(path, INPUT_MAX_BYTES, &text, &size, &err) != STATUS_OK) {
        fprintf(stderr, "%s\n", err.text);
        return false;
    }
    /* The copy has no NUL at its end, which would hide a read past the input from the sanitizer. */
    uint8_t *input = malloc(size > 0 ? size : 1);
    const bool has_memory = input != NULL;
    if (has_memory) {
        memcpy(input, text, size);
        alarm(INPUT_SECONDS);
        (void)LLVMFuzzerTestOneInput(input, size);
    } else {
        perror("malloc");
    }
    free(input);
    free(text);
    return has_memory;
}

static bool replay_directory(const char *path, unsigned *runs)
{
    struct dirent **entries = NULL;
    const int count = scandir(path, &entries, NULL, alphasort);
    bool is_ok = count >= 0;

    if (!is_ok) {
        perror(path);
    }
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        char file[4096];

        if (is_ok && !text_equal(name, ".") && !text_equal(name, "..")) {
            text_print(file, sizeof file, "%s/%s", path, name);
            is_ok = replay_file(file);
            (*runs)++;
        }
        free(entries[i]);
    }
    free(entries);
    return is_ok;
}

int main(int argc, char **argv)
{
    unsigned runs = 0;

    for (int i = 1; i < argc; i++) {
        if (text_starts_with(argv[i], "-max_total_time=")) {
            fputs("this build can only replay inputs; run \"make fuzz\"\n", stderr);
            return EXIT_FAILURE;
        }
        /* The other options of libFuzzer are ignored. */
        if (argv[i][0] != '-' && !replay_directory(argv[i], &runs)) {
            return EXIT_FAILURE;
        }
    }
    if (runs == 0) {
        fputs("there is no input; specify the directories that have the inputs\n", stderr);
        return EXIT_FAILURE;
    }
    fprintf(stderr, "#%u DONE\n", runs); /* run.sh reads this line of libFuzzer. */
    return EXIT_SUCCESS;
}

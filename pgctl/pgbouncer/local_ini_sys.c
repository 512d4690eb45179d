#include "pgctl/pgbouncer/local_ini_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/text.h"

#define INCLUDE   "%include"
#define FILES_MAX 64 /* A file may include itself. */

static char *trim(char *text)
{
    size_t length = strlen(text);

    while (length > 0 && strchr(" \t\r", text[length - 1]) != NULL) {
        text[--length] = '\0';
    }
    return &text[strspn(text, " \t\r")];
}

/* NOLINTNEXTLINE(misc-no-recursion): files include files, up to FILES_MAX in all. */
static bool search(const char *path, unsigned *files_left, char place[LOCAL_INI_PLACE_SIZE])
{
    char *text = NULL;
    bool is_found = false;
    struct err err;
    char *rest;

    if (*files_left == 0 ||
        file_read_alloc(path, LOCAL_INI_BYTES, &text, NULL, &err) != STATUS_OK) {
        return false;
    }
    --*files_left;
    rest = text;
    for (unsigned number = 1; rest != NULL && !is_found; number++) {
        char *line = trim(strsep(&rest, "\n"));

        if (text_starts_with(line, "[pgbouncer]")) {
            text_print(place, LOCAL_INI_PLACE_SIZE, "line %u of %s", number, path);
            is_found = true;
        } else if (text_starts_with(line, INCLUDE)) {
            is_found = search(trim(&line[strlen(INCLUDE)]), files_left, place);
        }
    }
    free(text);
    return is_found;
}

bool local_ini_find_heading(const char *path, char place[LOCAL_INI_PLACE_SIZE])
{
    unsigned files_left = FILES_MAX;

    place[0] = '\0';
    return search(path, &files_left, place);
}

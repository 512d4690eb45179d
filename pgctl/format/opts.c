#include "pgctl/format/opts.h"

#include <stdio.h>
#include <string.h>

#include "base/path.h"
#include "base/text.h"

struct command_line {
    const char *at;
    char arg[1024];
};

/* The next argument. PostgreSQL writes each behind the first one in double quotes. */
static bool next(struct command_line *line)
{
    const char *from = strchr(line->at, '"');
    const char *to = from == NULL ? NULL : strchr(&from[1], '"');

    if (to == NULL || (size_t)(to - from) > sizeof line->arg) {
        return false;
    }
    (void)snprintf(line->arg, sizeof line->arg, "%.*s", (int)(to - from - 1), &from[1]);
    line->at = &to[1];
    return true;
}

/* The value of `config_file=...`; `config-file` is the same name. NULL if it is another one. */
static const char *config_value(const char *setting)
{
    static const char name[] = "config_file=";

    for (size_t i = 0; name[i] != '\0'; i++) {
        if (setting[i] != name[i] && !(name[i] == '_' && setting[i] == '-')) {
            return NULL;
        }
    }
    return &setting[strlen(name)];
}

bool opts_find_config(const char *text, char *path, char *dir, size_t size)
{
    struct command_line line = {.at = text};

    path[0] = dir[0] = '\0';
    while (next(&line)) {
        const bool is_dir = text_starts_with(line.arg, "-D");
        const char *value = line.arg;

        if (!is_dir && !text_starts_with(line.arg, "-c") && !text_starts_with(line.arg, "--")) {
            continue;
        }
        value += 2;
        if (value[0] == '\0') { /* It is the next argument. */
            if (!next(&line)) {
                return false;
            }
            value = line.arg;
        }
        if (is_dir) {
            if (!text_copy(dir, size, value)) {
                return false;
            }
        } else if (config_value(value) != NULL && !text_copy(path, size, config_value(value))) {
            return false;
        }
    }
    if (path[0] == '\0' && dir[0] != '\0') {
        return path_print(path, size, "%s/postgresql.conf", dir) && path[0] == '/';
    }
    return path[0] == '/';
}

void opts_drop_wal_level(char *text)
{
    char *from = strstr(text, " \"--wal_level=");
    const char *to = from == NULL ? NULL : strchr(&from[2], '"');

    if (to != NULL) {
        memmove(from, &to[1], strlen(to));
    }
}

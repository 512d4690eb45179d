#include "pgctl/format/lines.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

bool lines_value(const char *text, const char *key, char *value, size_t size)
{
    const size_t key_length = strlen(key);

    for (const char *line = text; *line != '\0';) {
        const size_t length = strcspn(line, "\n");

        if (strncmp(line, key, key_length) == 0 && strncmp(&line[key_length], ": ", 2) == 0) {
            const size_t value_length = length - key_length - 2;

            if (value_length >= size) {
                return false;
            }
            memcpy(value, &line[key_length + 2], value_length);
            value[value_length] = '\0';
            return true;
        }
        line += length;
        line += *line == '\n' ? 1 : 0;
    }
    return false;
}

bool lines_number(const char *text, const char *key, int base, uint64_t maximum, uint64_t *number)
{
    char value[32];
    char *end;

    if (!lines_value(text, key, value, sizeof value) || value[0] == '-' || value[0] == '\0') {
        return false;
    }
    errno = 0;
    *number = strtoull(value, &end, base);
    return errno == 0 && *end == '\0' && *number <= maximum;
}

#include "cli/setup/import_routes_sys.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"

#define LINE_SIZE 256
#define WORD_SIZE 40
#define HEX       "0123456789abcdefABCDEF"

/* The word at this position, from 0 on; "" if the line has fewer. */
static const char *find_word(const char *line, int position, char word[WORD_SIZE])
{
    for (int i = 0; i < position; i++) {
        line += strcspn(line, " \t\n");
        line += strspn(line, " \t\n");
    }
    text_copy_cut(word, WORD_SIZE, line);
    word[strcspn(word, " \t\n")] = '\0';
    return word;
}

/* The kernel prints the four bytes as a number of this machine. */
static bool parse_v4(const char *word, struct ip *ip)
{
    const uint32_t number = (uint32_t)strtoul(word, NULL, 16);
    uint8_t bytes[sizeof number];

    memcpy(bytes, &number, sizeof bytes);
    *ip = ip_of_v4(bytes);
    return strspn(word, HEX) == 2 * sizeof bytes;
}

static bool parse_v6(const char *line, struct import_route *route)
{
    char word[WORD_SIZE];
    const size_t bits = strtoul(find_word(line, 1, word), NULL, 16);

    if (strspn(find_word(line, 0, word), HEX) != 2 * sizeof route->address.bytes) {
        return false;
    }
    for (size_t i = 0; i < sizeof route->address.bytes; i++) {
        const char digits[] = {word[2 * i], word[2 * i + 1], '\0'};
        const size_t left = bits > 8 * i ? bits - 8 * i : 0;

        route->address.bytes[i] = (uint8_t)strtoul(digits, NULL, 16);
        route->mask.bytes[i] = (uint8_t)(left >= 8 ? 0xffU : 0xff00U >> left);
    }
    return route->address.bytes[0] != 0xff && !ip_is_link_local(&route->address);
}

bool import_parse_route(const char *line, bool is_v4, struct import_route *route)
{
    char word[WORD_SIZE];

    text_copy_cut(route->interface, sizeof route->interface, find_word(line, is_v4 ? 0 : 9, word));
    if (text_equal(word, "lo") || text_equal(word, "*")) {
        return false;
    }
    if (!is_v4) {
        return parse_v6(line, route);
    }
    if (!parse_v4(find_word(line, 1, word), &route->address) ||
        !parse_v4(find_word(line, 7, word), &route->mask)) {
        return false;
    }
    memset(route->mask.bytes, 0xff, IP_V4_OFFSET);
    return true;
}

static enum status read_table(
    bool is_v4, import_route_visitor *visit, void *context, struct err *err)
{
    const char *path = is_v4 ? "/proc/net/route" : "/proc/net/ipv6_route";
    FILE *file = fopen(path, "re");
    struct import_route route;
    char line[LINE_SIZE];
    bool has_failed;

    if (file == NULL) {
        return !is_v4 && errno == ENOENT /* The kernel has no IPv6. */
                   ? STATUS_OK
                   : ERR(err, IO, "could not open \"%s\": %s", path, strerror(errno));
    }
    while (fgets(line, sizeof line, file) != NULL) {
        if (import_parse_route(line, is_v4, &route)) {
            visit(&route, context);
        }
    }
    has_failed = ferror(file) != 0;
    (void)fclose(file);
    return has_failed ? ERR(err, IO, "could not read \"%s\"", path) : STATUS_OK;
}

enum status import_each_route(import_route_visitor *visit, void *context, struct err *err)
{
    return read_table(true, visit, context, err) == STATUS_OK
               ? read_table(false, visit, context, err)
               : err->status;
}

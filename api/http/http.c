#include "api/http/http.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/url.h"

#define DIGITS            "0123456789"
#define LENGTH_DIGITS_MAX 18 /* A number with this many digits always fits into 64 bits. */

/* Lines. */

size_t http_blank_size(const char *bytes, size_t size)
{
    size_t at = 0;

    while (at < size && (bytes[at] == '\n' ||
                         (bytes[at] == '\r' && (at + 1 == size || bytes[at + 1] == '\n')))) {
        at++;
    }
    return at;
}

size_t http_head_size(const char *bytes, size_t size, size_t from)
{
    const size_t blank = http_blank_size(bytes, size);

    /* The end may have begun before what is new: "\n\r" and now "\n". */
    for (size_t at = from < blank + 2 ? blank : from - 2; at < size; at++) {
        if (bytes[at] != '\n') {
            continue;
        }
        if (at + 1 < size && bytes[at + 1] == '\n') {
            return at + 2;
        }
        if (at + 2 < size && bytes[at + 1] == '\r' && bytes[at + 2] == '\n') {
            return at + 3;
        }
    }
    return 0;
}

uint32_t http_refuse_long_head(const char *bytes, size_t size)
{
    const size_t blank = http_blank_size(bytes, size);

    return blank < size && memchr(&bytes[blank], '\n', size - blank) == NULL ? 414 : 431;
}

/* Ends the line at `*at` with a NUL and moves on to the next. False if it has control characters.
 */
static bool take_line(char **at, char **line)
{
    char *end = strchr(*at, '\n');

    if (end == NULL) {
        return false;
    }
    *line = *at;
    *at = end + 1;
    if (end > *line && end[-1] == '\r') {
        end--;
    }
    *end = '\0';
    for (const char *c = *line; *c != '\0'; c++) {
        if (((uint8_t)*c < ' ' && *c != '\t') || *c == 0x7f) {
            return false;
        }
    }
    return true;
}

/* The request line. */

/* Decodes "%41" in place. False if there was another '%', which stays, or a NUL, which would hide
 * the rest. */
static bool decode(char *text)
{
    char *to = text;
    bool clean = true;

    for (const char *from = text; *from != '\0'; from++) {
        const bool is_escape =
            *from == '%' && isxdigit((unsigned char)from[1]) && isxdigit((unsigned char)from[2]);
        const long byte = is_escape ? strtol((char[]){from[1], from[2], '\0'}, NULL, 16) : 0;

        if (byte == 0) {
            clean = clean && *from != '%';
            *to++ = *from;
        } else {
            *to++ = (char)byte;
            from += 2;
        }
    }
    *to = '\0';
    return clean;
}

/* In arguments a plus is a space, and a '%' without digits stays as it is. */
static void decode_argument(char *text)
{
    for (char *plus = strchr(text, '+'); plus != NULL; plus = strchr(plus, '+')) {
        *plus = ' ';
    }
    (void)decode(text);
}

/* What follows `word` at the beginning of `text`; NULL if it does not begin with it. */
static const char *skip_nocase(const char *text, const char *word)
{
    char start[sizeof "keep-alive"];

    ASSERT(strlen(word) < sizeof start);
    text_copy_cut(start, strlen(word) + 1, text);
    return text_equal_nocase(start, word) ? text + strlen(word) : NULL;
}

/* Moves the host of a whole URL to its beginning, and returns the path; NULL if there is no host.
 */
static char *split_url(char *url)
{
    char *host = strstr(url, "://") + strlen("://");
    const size_t length = strcspn(host, "/?");
    char *path = &host[length];

    if (length == 0 || memchr(host, '@', length) != NULL) {
        return NULL;
    }
    memmove(url, host, length);
    url[length] = '\0';
    if (*path != '/') {
        *--path = '/';
    }
    return path;
}

/* "/path?query", or a whole URL as proxies are sent it. Its `host` counts, and not the header. */
static bool parse_target(char *target, struct http_request *request, const char **host)
{
    char *question;

    if (skip_nocase(target, "http://") != NULL || skip_nocase(target, "https://") != NULL) {
        *host = target;
        target = split_url(target);
        if (target == NULL) {
            return false;
        }
    }
    if (target[0] != '/' && !text_equal(target, "*")) {
        return false;
    }
    question = strchr(target, '?');
    request->query = question == NULL ? target + strlen(target) : question + 1;
    if (question != NULL) {
        *question = '\0';
    }
    request->path = target;
    return decode(target);
}

static bool is_version(const char *text)
{
    return strlen(text) == strlen("HTTP/1.1") && text_starts_with(text, "HTTP/") &&
           strchr(DIGITS, text[5]) != NULL && text[6] == '.' && strchr(DIGITS, text[7]) != NULL;
}

static uint32_t parse_request_line(char *line, struct http_request *request, const char **host)
{
    char *target = strchr(line, ' ');
    char *version = target == NULL ? NULL : strchr(target + 1, ' ');

    if (version == NULL || target == line) {
        return 400;
    }
    *target++ = '\0';
    *version++ = '\0';
    if (!is_version(version)) {
        return 400;
    }
    if (!text_starts_with(version, "HTTP/1.")) {
        return 505;
    }
    request->method = line;
    request->is_head = text_equal(line, "HEAD");
    request->is_old = text_equal(version, "HTTP/1.0");
    request->keep_alive = !request->is_old;
    return parse_target(target, request, host) ? 0 : 400;
}

/* Headers. */

static const struct {
    const char *name;
    enum http_header header;
} known[] = {
    {"Authorization",     HTTP_AUTHORIZATION    },
    {"Connection",        HTTP_CONNECTION       },
    {"Content-Length",    HTTP_CONTENT_LENGTH   },
    {"Expect",            HTTP_EXPECT           },
    {"Host",              HTTP_HOST             },
    {"If-Match",          HTTP_IF_MATCH         },
    {URL_HEADER_CLUSTER,  HTTP_MEANT_CLUSTER    },
    {URL_HEADER_MEMBER,   HTTP_MEANT_MEMBER     },
    {"Origin",            HTTP_ORIGIN           },
    {"Sec-Fetch-Site",    HTTP_SEC_FETCH_SITE   },
    {URL_HEADER_SUDO,     HTTP_SUDO_USER        },
    {"Transfer-Encoding", HTTP_TRANSFER_ENCODING},
    {"Forwarded",         HTTP_FORWARDED        },
    {"Via",               HTTP_FORWARDED        },
    {"X-Client-IP",       HTTP_FORWARDED        },
    {"X-Forwarded-For",   HTTP_FORWARDED        },
    {"X-Forwarded-Host",  HTTP_FORWARDED        },
    {"X-Forwarded-Proto", HTTP_FORWARDED        },
    {"X-Real-IP",         HTTP_FORWARDED        },
};

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

/* False for a line that is no "Name: value"; one that goes on with the line before is none. */
static bool split_header(char *line, const char **value)
{
    char *colon = line + strcspn(line, ": \t");
    char *end;

    if (*colon != ':' || colon == line) {
        return false;
    }
    *colon++ = '\0';
    while (is_blank(*colon)) {
        colon++;
    }
    end = colon + strlen(colon);
    while (end > colon && is_blank(end[-1])) {
        end--;
    }
    *end = '\0';
    *value = colon;
    return true;
}

/* What follows this word in a list such as "TE, close"; NULL if the list does not have it. */
static const char *find_token(const char *list, const char *token)
{
    while (*list != '\0') {
        const size_t length = strcspn(list, ",");
        const char *rest = skip_nocase(list + strspn(list, " \t"), token);

        if (rest != NULL && rest + strspn(rest, " \t") == list + length) {
            return rest;
        }
        list += length + (list[length] == ',' ? 1 : 0);
    }
    return NULL;
}

/* Another program could use the other one of two headers with the same name. */
static bool may_come_twice(enum http_header header)
{
    return header == HTTP_FORWARDED || header == HTTP_CONNECTION;
}

static bool keep_header(struct http_request *request, const char *name, const char *value)
{
    for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
        const char **place = &request->headers[known[i].header];

        if (text_equal_nocase(name, known[i].name)) {
            if (*place != NULL && !may_come_twice(known[i].header)) {
                return false;
            }
            *place = value;
            if (known[i].header == HTTP_CONNECTION) {
                request->keep_alive =
                    request->keep_alive || find_token(value, "keep-alive") != NULL;
                request->wants_close = request->wants_close || find_token(value, "close") != NULL;
            }
        }
    }
    return true;
}

static uint32_t parse_length(struct http_request *request)
{
    const char *text = request->headers[HTTP_CONTENT_LENGTH];
    const char *coding = request->headers[HTTP_TRANSFER_ENCODING];
    size_t digits;

    if (coding != NULL) {
        const char *rest = find_token(coding, "chunked");

        /* Otherwise nobody could say where the body ends (RFC 9112, 6.1 and 6.3). */
        return rest != NULL && *rest == '\0' && text == NULL && !request->is_old ? 411 : 400;
    }
    if (text == NULL) {
        return 0;
    }
    digits = strspn(text, DIGITS);
    if (digits == 0 || text[digits] != '\0') {
        return 400;
    }
    if (digits - strspn(text, "0") > LENGTH_DIGITS_MAX) {
        return 413;
    }
    for (const char *c = text; *c != '\0'; c++) {
        request->body_bytes = request->body_bytes * 10 + (uint64_t)(*c - '0');
    }
    request->has_body = true;
    return 0;
}

uint32_t http_parse(char *head, size_t size, struct http_request *request)
{
    char *end = head + size - 1; /* Of the empty line, which is not taken. */
    char *at = head + http_blank_size(head, size);
    const char *host = NULL;
    char *line;
    uint32_t code;

    ASSERT(size >= 2 && *end == '\n');
    *request = (struct http_request){0};
    if (memchr(head, '\0', size) != NULL) {
        return 400;
    }
    end -= end[-1] == '\r' ? 1 : 0;
    *end = '\0';
    if (at >= end || !take_line(&at, &line)) {
        return 400;
    }
    code = parse_request_line(line, request, &host);
    while (code == 0 && at < end) {
        const char *value;

        code =
            take_line(&at, &line) && split_header(line, &value) && keep_header(request, line, value)
                ? 0
                : 400;
    }
    if (host != NULL) {
        request->headers[HTTP_HOST] = host;
    }
    request->keep_alive = request->keep_alive && !request->wants_close;
    return code == 0 ? parse_length(request) : code;
}

/* Arguments and logins. */

bool http_argument(char **query, const char **name, const char **value)
{
    while (**query != '\0') {
        char *argument = *query;
        char *end = argument + strcspn(argument, "&");
        char *equals;

        *query = *end == '\0' ? end : end + 1;
        *end = '\0';
        equals = strchr(argument, '=');
        if (equals != NULL) {
            *equals = '\0';
        }
        *value = "";
        if (equals != NULL) {
            decode_argument(equals + 1);
            *value = equals + 1;
        }
        decode_argument(argument);
        *name = argument;
        if (argument[0] != '\0') {
            return true;
        }
    }
    return false;
}

static int base64_digit(char c)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const char *at = c == '\0' ? NULL : strchr(digits, c);

    return at == NULL ? -1 : (int)(at - digits);
}

static bool decode_base64(const char *from, char *to, size_t size)
{
    uint32_t bits = 0;
    uint32_t count = 0;
    size_t length = 0;

    for (; *from != '\0' && *from != '='; from++) {
        const int digit = base64_digit(*from);

        if (digit < 0) {
            return false;
        }
        bits = bits << 6 | (uint32_t)digit;
        count += 6;
        if (count >= 8) {
            count -= 8;
            if (length + 1 >= size) {
                return false;
            }
            to[length++] = (char)(bits >> count & 0xff);
        }
    }
    to[length] = '\0';
    return from[strspn(from, "=")] == '\0' && strlen(to) == length;
}

bool http_login(
    const char *authorization, char *text, size_t size, const char **username,
    const char **password)
{
    const char *rest = skip_nocase(authorization, "Basic ");
    char *colon;

    if (rest == NULL || !decode_base64(rest + strspn(rest, " "), text, size)) {
        return false;
    }
    colon = strchr(text, ':');
    if (colon == NULL) {
        return false;
    }
    *colon = '\0';
    *username = text;
    *password = colon + 1;
    return true;
}

/* Answers. */

static const char *reason_of(uint32_t code)
{
    static const struct {
        uint32_t code;
        const char *reason;
    } reasons[] = {
        {200, "OK"                             },
        {202, "Accepted"                       },
        {400, "Bad Request"                    },
        {401, "Unauthorized"                   },
        {403, "Forbidden"                      },
        {404, "Not Found"                      },
        {409, "Conflict"                       },
        {411, "Length Required"                },
        {412, "Precondition Failed"            },
        {413, "Content Too Large"              },
        {414, "URI Too Long"                   },
        {421, "Misdirected Request"            },
        {422, "Unprocessable Content"          },
        {431, "Request Header Fields Too Large"},
        {500, "Internal Server Error"          },
        {501, "Not Implemented"                },
        {502, "Bad Gateway"                    },
        {503, "Service Unavailable"            },
        {505, "HTTP Version Not Supported"     },
    };

    for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
        if (reasons[i].code == code) {
            return reasons[i].reason;
        }
    }
    return "";
}

void http_print_head(struct text *out, uint32_t code, size_t body_bytes, bool keep_alive)
{
    text_addf(
        out, "HTTP/1.1 %u %s\r\nContent-Length: %zu\r\nConnection: %s\r\n", code, reason_of(code),
        body_bytes, keep_alive ? "keep-alive" : "close");
}

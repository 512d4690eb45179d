/* Requests as callers may send them: whatever is taken apart lies within what was sent. */
#include <stdlib.h>
#include <string.h>

#include "api/http/http.h"
#include "base/assert.h"
#include "tests/fuzz/fuzz.h"

static void check_text(const char *text, const char *head, size_t size)
{
    ASSERT(text == NULL || (text >= head && text + strlen(text) < head + size));
}

static void check_request(struct http_request *request, const char *head, size_t size)
{
    const char *name;
    const char *value;
    char login[32];

    ASSERT(request->path[0] == '/' || request->path[0] == '*');
    ASSERT(request->has_body || request->body_bytes == 0);
    check_text(request->method, head, size);
    check_text(request->path, head, size);
    check_text(request->query, head, size);
    for (size_t i = 0; i < ARRAY_SIZE(request->headers); i++) {
        check_text(request->headers[i], head, size);
    }
    while (http_argument(&request->query, &name, &value)) {
        ASSERT(name[0] != '\0');
        check_text(name, head, size);
    }
    if (request->headers[HTTP_AUTHORIZATION] != NULL &&
        http_login(request->headers[HTTP_AUTHORIZATION], login, sizeof login, &name, &value)) {
        check_text(name, login, sizeof login);
        check_text(value, login, sizeof login);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const size_t head_size = http_head_size((const char *)data, size, 0);
    struct http_request request;
    char *head;

    if (head_size == 0) {
        return 0;
    }
    head = malloc(head_size);
    ASSERT(head != NULL);
    memcpy(head, data, head_size);
    if (http_parse(head, head_size, &request) == 0) {
        check_request(&request, head, head_size);
    }
    free(head);
    return 0;
}

#include "api/passed_json.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"

char *passed_print(const struct passed *passed)
{
    json_t *root;
    char *text;
    char id[24];

    (void)snprintf(id, sizeof id, "%016" PRIx64, passed->id);
    root = passed->code == 0 ? json_pack(
                                   "{ss ss ss ss}", "id", id, "method", passed->method, "path",
                                   passed->path, "text", passed->text)
                             : json_pack(
                                   "{ss si ss ss}", "id", id, "code", (int)passed->code, "answer",
                                   answer_code_name(passed->meaning), "text", passed->text);
    if (root == NULL) {
        return NULL; /* A text that is not UTF-8. */
    }
    text = json_dumps(root, JSON_COMPACT);
    ASSERT(text != NULL);
    json_decref(root);
    return text;
}

bool passed_parse(const char *bytes, size_t size, struct passed *passed, void **memory)
{
    json_t *root = json_loadb(bytes, size, 0, NULL);
    const char *id = NULL;
    const char *meaning = "";
    int code = 0;
    char *end;

    *passed = (struct passed){.method = "", .path = ""};
    *memory = root;
    if (root == NULL ||
        json_unpack(
            root, "{ss s?i s?s s?s s?s ss}", "id", &id, "code", &code, "answer", &meaning, "method",
            &passed->method, "path", &passed->path, "text", &passed->text) != 0) {
        return false;
    }
    passed->id = strtoull(id, &end, 16);
    passed->code = (uint32_t)code;
    passed->meaning = answer_code_find(meaning);
    return *end == '\0' && passed->id != 0 && code >= 0 && code < 600;
}

void passed_free(void *memory)
{
    json_decref(memory);
}

/*
 * api/passed_json.h - calls that are for another member, passed on by the node that was called.
 *
 * If the settings have no login, each node takes changes only from its own machine. So pgbatonctl
 * asks the node on which it runs. This node passes the call on to the member, over the connection
 * between the nodes, because there the member knows the sender. The answer comes back in the same
 * way.
 */
#ifndef PGBATON_API_PASSED_JSON_H
#define PGBATON_API_PASSED_JSON_H

#include "api/api.h"

struct passed {
    uint64_t id;        /* The sender chose it, and finds the answer by it. */
    uint32_t code;      /* 0: this is a call, else the answer to one. */
    const char *method; /* Of a call. */
    const char *path;
    const char *text;         /* The body of a call, or of its answer. */
    enum answer_code meaning; /* Of an answer. */
};

/* Makes one text of it, on the heap. */
char *passed_print(const struct passed *passed);

/* False if the bytes are not such a text. In both cases give `memory` to passed_free(). */
bool passed_parse(const char *bytes, size_t size, struct passed *passed, void **memory);
void passed_free(void *memory);

#endif

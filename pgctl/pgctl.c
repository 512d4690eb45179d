#include "pgctl/pgctl.h"

#include <string.h>

#include "base/assert.h"
#include "base/text.h"
#include "pgctl/standby_name.h"

/* A name of PostgreSQL (NAMEDATALEN) is at most this long, without NUL. */
#define IDENTIFIER_MAX 63

const char *pg_data_name(enum pg_data data)
{
    switch (data) {
    case PG_DATA_UNKNOWN:
        return "unknown";
    case PG_DATA_EMPTY:
        return "empty";
    case PG_DATA_VALID:
        return "valid";
    case PG_DATA_PARTIAL:
        return "partial";
    case PG_DATA_BROKEN:
        return "broken";
    }
    UNREACHABLE();
}

const char *pg_run_name(enum pg_run run)
{
    switch (run) {
    case PG_RUN_UNKNOWN:
        return "unknown";
    case PG_RUN_STOPPED:
        return "stopped";
    case PG_RUN_STARTING:
        return "starting";
    case PG_RUN_UP:
        return "running";
    case PG_RUN_STOPPING:
        return "stopping";
    case PG_RUN_DYING:
        return "dying";
    }
    UNREACHABLE();
}

const char *pg_action_name(enum pg_action_kind kind)
{
    switch (kind) {
    case PG_ACTION_NONE:
        return "none";
    case PG_ACTION_INITDB:
        return "initdb";
    case PG_ACTION_START_STANDBY:
        return "start as standby";
    case PG_ACTION_START_PRIMARY:
        return "start as primary";
    case PG_ACTION_PROMOTE:
        return "promote";
    case PG_ACTION_FOLLOW:
        return "follow";
    case PG_ACTION_CUT:
        return "cut";
    case PG_ACTION_PREPARE_STOP:
        return "prepare stop";
    case PG_ACTION_CALL_OFF:
        return "call off";
    case PG_ACTION_STOP:
        return "stop";
    case PG_ACTION_REWIND:
        return "rewind";
    case PG_ACTION_CLONE:
        return "clone";
    case PG_ACTION_FETCH:
        return "fetch";
    case PG_ACTION_COMPARE:
        return "compare";
    case PG_ACTION_RELOAD:
        return "reload";
    case PG_ACTION_BOOTSTRAP_SQL:
        return "bootstrap";
    case PG_ACTION_FREE:
        return "leave to its users";
    case PG_ACTION_TAKE_BACK:
        return "take back";
    }
    UNREACHABLE();
}

const char *pg_result_name(enum pg_result result)
{
    switch (result) {
    case PG_RESULT_OK:
        return "ok";
    case PG_RESULT_FAILED:
        return "failed";
    case PG_RESULT_REFUSED:
        return "refused";
    case PG_RESULT_CANCELLED:
        return "cancelled";
    case PG_RESULT_DAMAGED:
        return "damaged source";
    case PG_RESULT_DIVERGED:
        return "diverged";
    }
    UNREACHABLE();
}

/*
 * Decodes one character of UTF-8 and returns how many bytes it has. A byte that is not part of
 * a valid sequence stands for itself, so that every name has a slot name. libunistring is
 * stricter, and would rename the slots of some names in other encodings.
 */
static size_t decode_character(const char *bytes, uint32_t *code)
{
    const uint8_t first = (uint8_t)bytes[0];
    size_t length = 1;
    uint32_t value = first;

    if (first >= 0xc2 && first <= 0xdf) {
        length = 2;
        value = first & 0x1fu;
    } else if (first >= 0xe0 && first <= 0xef) {
        length = 3;
        value = first & 0x0fu;
    } else if (first >= 0xf0 && first <= 0xf4) {
        length = 4;
        value = first & 0x07u;
    }
    for (size_t i = 1; i < length; i++) {
        const uint8_t next = (uint8_t)bytes[i];

        if ((next & 0xc0u) != 0x80) {
            *code = first;
            return 1;
        }
        value = (value << 6) | (next & 0x3fu);
    }
    *code = value;
    return length;
}

#define NOBODY "\"" STANDBY_NAME_NOBODY "\""

static void add_standby_name(struct text *out, const char *member)
{
    char buffer[PG_NAME_SIZE];
    const char *name = standby_name_of(member, buffer);

    text_add(out, "\"");
    for (; *name != '\0'; name++) {
        text_add(out, *name == '"' ? "\"" : "");
        text_add_bytes(out, name, 1);
    }
    text_add(out, "\"");
}

bool pg_has_twins(const struct pg_facts *facts, const char *name)
{
    const char *address = NULL;

    for (uint32_t i = 0; i < facts->replica_count; i++) {
        const struct pg_replica *replica = &facts->replicas[i];

        if (replica->flushed_lsn == 0 || !standby_name_is_of(replica->application_name, name)) {
            continue;
        }
        if (address != NULL && !text_equal(address, replica->client_address)) {
            return true;
        }
        address = replica->client_address;
    }
    return false;
}

/* Sorted by name, as scripts know it from Patroni. Commits wait for all of them or for any, so the
 * order decides nothing. */
static void add_standby_names(const struct pg_sync *sync, struct text *out)
{
    const char *names[PG_STANDBYS_MAX];

    for (uint32_t i = 0; i < sync->count; i++) {
        uint32_t at = i;

        for (; at > 0 && strcmp(names[at - 1], sync->standbys[i].name) > 0; at--) {
            names[at] = names[at - 1];
        }
        names[at] = sync->standbys[i].name;
    }
    for (uint32_t i = 0; i < sync->count; i++) {
        text_add(out, i > 0 ? "," : "");
        add_standby_name(out, names[i]);
    }
}

void pg_sync_names(const struct pg_sync *sync, struct text *out)
{
    if (sync->holds) {
        text_add(out, NOBODY);
        return;
    }
    if (sync->wanted == 0) {
        return;
    }
    if (sync->any || sync->count > 1) {
        text_addf(out, "%s%u (", sync->any ? "ANY " : "", sync->wanted);
    }
    add_standby_names(sync, out);
    if (sync->count == 0) {
        text_add(out, STANDBY_NAME_STRICT); /* There is no other member yet. */
    }
    text_add(out, sync->any || sync->count > 1 ? ")" : "");
}

void pg_slot_name(const char *member, char *slot, unsigned long size)
{
    struct text text;

    text_init(&text, slot, size <= IDENTIFIER_MAX ? size : IDENTIFIER_MAX + 1);
    while (*member != '\0') {
        uint32_t code = 0;

        member += decode_character(member, &code);
        if (code >= 'A' && code <= 'Z') {
            code += 'a' - 'A';
        }
        if ((code >= 'a' && code <= 'z') || (code >= '0' && code <= '9') || code == '_') {
            text_add_bytes(&text, &(char){(char)code}, 1);
        } else if (code == '-' || code == '.') {
            text_add(&text, "_");
        } else {
            text_addf(&text, "u%04u", code);
        }
    }
}

const char *pg_doubt_reason(uint64_t doubt)
{
    switch (doubt) {
    case PG_DOUBT_FILE_COPY:
        return "a database was created or moved while its files were copied or rewound";
    case PG_DOUBT_WAL_CHANGED:
        return "the primary sent WAL that differs from what the replica had replayed, as happens "
               "when one of them is reverted to a snapshot or an old copy";
    case PG_DOUBT_SIGNAL_REPLACED:
        return "its standby.signal was replaced, so it may have run as a primary";
    default:
        return "a newer release detected a problem";
    }
}

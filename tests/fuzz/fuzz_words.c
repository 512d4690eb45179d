/*
 * Texts that programs and files of PostgreSQL give: pg_controldata, the log of a server, the file
 * of a slot; and the daemon's own notes in a data directory.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "pgctl/format/ended.h"
#include "pgctl/format/history.h"
#include "pgctl/format/lost.h"
#include "pgctl/format/slot_state.h"
#include "pgctl/format/trial.h"
#include "pgctl/record.h"
#include "pgfiles/controldata.h"
#include "tests/fuzz/fuzz.h"

static void read_record(const char *text)
{
    struct pg_record record;
    struct pg_record again;
    char printed[RECORD_TEXT_SIZE];
    struct err err;

    if (record_parse(text, &record, &err) == STATUS_OK) {
        record_print(&record, printed);
        ASSERT(record_parse(printed, &again, &err) == STATUS_OK);
    }
}

static void read_slot(const char *text)
{
    struct slot_state state;

    if (slot_state_read(text, "x", &state)) {
        ASSERT(state.size > 0 && state.size <= SLOT_STATE_SIZE);
    }
}

static void read_trial(const char *text)
{
    static struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX];
    const uint32_t count = trial_read(text, complaints);
    char why[PG_TEXT_SIZE];

    ASSERT(count <= TRIAL_COMPLAINTS_MAX);
    ASSERT(trial_passed(text) || count > 0);
    trial_explain_listen(text, 5432, why);
    (void)trial_missing_memory(text);
    (void)!ended_parse(text, why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = malloc(size + 1);
    struct controldata control;
    struct pg_lost_wal lost;
    struct err err;

    ASSERT(text != NULL);
    memcpy(text, data, size);
    text[size] = '\0';
    if (controldata_parse(text, &control, &err) == STATUS_OK) {
        (void)controldata_end(&control);
        (void)history_continues_files(&control, control.timeline + 1, text);
    }
    if (lost_parse(text, &lost)) {
        char printed[LOST_REPORT_SIZE];

        lost_print(&lost, printed);
        ASSERT(lost_parse(printed, &lost));
    }
    read_record(text);
    read_slot(text);
    read_trial(text);
    free(text);
    return 0;
}

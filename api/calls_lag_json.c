/*
 * GET /lag: the last hour of lag.
 */
#include <jansson.h>

#include "api/calls.h"
#include "api/values_json.h"
#include "base/assert.h"

void api_note_lag(struct api *api)
{
    const struct show show = calls_look(api);

    lag_note(&api->lag, &show);
}

/* The list begins with the oldest step that is known, and ends with the step of this moment. */
static json_t *make_peaks(
    const struct lag *lag, const struct lag_member *member, enum lag_kind kind)
{
    json_t *peaks = json_array();

    for (uint32_t left = LAG_STEPS; left > 0; left--) {
        const uint64_t bytes = lag_peak(lag, member, kind, left - 1);

        if (bytes != LAG_UNKNOWN) {
            append(peaks, integer(bytes));
        } else if (json_array_size(peaks) > 0) {
            append(peaks, json_null());
        }
    }
    return peaks;
}

void call_lag(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);
    struct lag *lag = &exchange->api->lag;
    json_t *members = json_array();
    json_t *root;
    char *body;

    lag_note(lag, &show);
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct lag_member *member = &lag->members[i];
        json_t *name = member->name[0] == '\0' ? NULL : json_string(member->name);

        if (name != NULL) {
            append(
                members, json_pack(
                             "{s:o, s:o, s:o}", "name", name, "receive_lag",
                             make_peaks(lag, member, LAG_RECEIVE), "replay_lag",
                             make_peaks(lag, member, LAG_REPLAY)));
        }
    }
    root = json_pack(
        "{s:I, s:i, s:o}", "time_ms", (json_int_t)show.wall_ms, "step_ms", LAG_STEP_MS, "members",
        members);
    body = json_dumps(root, 0);
    ASSERT(body != NULL);
    json_decref(root);
    answer_body(exchange, API_TYPE_JSON, body);
}

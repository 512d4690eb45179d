/*
 * On the wire: the version and the kind with 4 bytes each, the five numbers with 8 bytes each, and
 * the text with its NUL. A later version may add bytes behind that.
 */
#include "daemon/address_move.h"

#include <string.h>

#include "base/bytes.h"
#include "base/text.h"

#define VERSION    1
#define HEAD_BYTES (MOVE_BYTES_MAX - MOVE_TEXT_SIZE)

/* A node whose log is behind may not know yet that the old member has ever joined. */
static bool is_removed(const struct move_message *question, const struct move_facts *facts)
{
    return facts->config_index <= facts->commit_index &&
           facts->commit_index >= question->config_index;
}

enum move_verdict move_judge(
    const struct move_message *question, const struct move_facts *facts, const char **why)
{
    const bool has_waited = question->waited_ms >= MOVE_WAIT_MS;

    *why = "";
    if (!facts->is_member) {
        return is_removed(question, facts) ? MOVE_VERDICT_REMOVED : MOVE_VERDICT_NONE;
    }
    if (facts->is_self || (facts->is_connected && has_waited)) {
        *why = "that member is still running";
        return MOVE_VERDICT_COPY;
    }
    if (!facts->is_leader || question->kind != MOVE_ASK_TO_REMOVE) {
        return MOVE_VERDICT_NONE;
    }
    if (facts->name != NULL && !text_equal(facts->name, question->text)) {
        *why = "that member has a different name";
        return MOVE_VERDICT_COPY;
    }
    if (facts->is_paused) {
        *why = "the cluster is paused";
        return MOVE_VERDICT_WAIT;
    }
    if (!has_waited || !facts->is_absent) {
        *why = "the old member has not been unreachable for long enough";
        return MOVE_VERDICT_WAIT;
    }
    return MOVE_VERDICT_REMOVE;
}

uint32_t move_encode(const struct move_message *message, uint8_t bytes[MOVE_BYTES_MAX])
{
    const size_t text_bytes = strlen(message->text) + 1;

    put_u32(&bytes[0], VERSION);
    put_u32(&bytes[4], message->kind);
    put_u64(&bytes[8], message->cluster_id);
    put_u64(&bytes[16], message->old_id);
    put_u64(&bytes[24], message->incarnation);
    put_u64(&bytes[32], message->config_index);
    put_u64(&bytes[40], message->waited_ms);
    memcpy(&bytes[HEAD_BYTES], message->text, text_bytes);
    return (uint32_t)(HEAD_BYTES + text_bytes);
}

bool move_decode(const uint8_t *bytes, uint32_t size, struct move_message *message)
{
    if (size <= HEAD_BYTES || get_u32(&bytes[0]) != VERSION ||
        get_u32(&bytes[4]) < MOVE_ASK_TO_REMOVE || get_u32(&bytes[4]) > MOVE_REMOVED ||
        memchr(&bytes[HEAD_BYTES], '\0', size - HEAD_BYTES) == NULL) {
        return false;
    }
    *message = (struct move_message){
        .kind = (enum move_kind)get_u32(&bytes[4]),
        .cluster_id = get_u64(&bytes[8]),
        .old_id = get_u64(&bytes[16]),
        .incarnation = get_u64(&bytes[24]),
        .config_index = get_u64(&bytes[32]),
        .waited_ms = get_u64(&bytes[40]),
    };
    if (!text_copy(message->text, sizeof message->text, (const char *)&bytes[HEAD_BYTES])) {
        return false;
    }
    text_flatten(message->text);
    return true;
}

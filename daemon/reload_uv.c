/*
 * What the caller of POST /reload is told. The daemon knows at once whether it has taken its
 * settings, and PostgreSQL says a moment later what it refuses of them.
 */
#include <string.h>

#include "api/server_uv.h"
#include "base/bytes.h"
#include "base/name.h"
#include "base/text.h"
#include "base/words.h"
#include "daemon/daemon_impl_uv.h"

#define ANSWER_SIZE 8192

/* A release has started with such a file, so it is taken all the same: see conf/problem.h. */
#define HAS_MISTAKES \
    "the daemon loaded the settings file, but it has errors; fix them, and reload again:\n"

#define WAITS "%s " WORDS_RELOAD_WAITS "; run `" CTL_NAME " restart-daemon` there"

/* NULL: PostgreSQL is being asked. */
static const char *find_refusals(const struct daemon *daemon)
{
    return daemon->local == NULL ? "" : local_refusals(daemon->local);
}

static uint64_t hash_refusals(const char *refusals)
{
    return hash64(HASH64_SEED, refusals, strlen(refusals));
}

void reload_begin(struct daemon *daemon)
{
    const char *refusals = find_refusals(daemon);

    daemon->reloaded.failure[0] = daemon->reloaded.waiting[0] = '\0';
    if (refusals != NULL) {
        daemon->reloaded.refusals_before = hash_refusals(refusals);
    }
}

static void add_line(char *lines, size_t size, const char *text)
{
    static const char more[] = "see the daemon's log for more\n";
    const size_t used = strlen(lines);
    struct text rest;

    if (text_ends_with(lines, more)) {
        return;
    }
    text_init(&rest, &lines[used], size - used);
    if (strlen(text) + 1 + sizeof more <= size - used) {
        text_addf(&rest, "%s\n", text);
    } else {
        text_add(&rest, more);
    }
}

void reload_add_failure(struct daemon *daemon, const char *text)
{
    add_line(daemon->reloaded.failure, sizeof daemon->reloaded.failure, text);
}

/* Without "file:line", because a mistake that moves to another line is not new. */
static uint64_t hash_mistake(const char *text)
{
    const char *rest = strstr(text, ": ");

    rest = rest == NULL ? text : rest;
    return hash64(HASH64_SEED, rest, strlen(rest));
}

void reload_note_mistakes(struct daemon *daemon, const struct problems *problems)
{
    struct reloaded *last = &daemon->reloaded;
    const struct reloaded before = *last;

    last->mistakes[0] = '\0';
    last->has_new_mistake = false;
    last->known_count = 0;
    for (uint32_t i = 0; i < problems->count; i++) {
        const uint64_t hash = hash_mistake(problems->items[i].text);
        bool is_known = false;

        if (!problems->items[i].is_mistake) {
            continue;
        }
        for (uint32_t k = 0; k < before.known_count; k++) {
            is_known = is_known || before.known[k] == hash;
        }
        last->has_new_mistake = last->has_new_mistake || !is_known;
        last->known[last->known_count++] = hash;
        add_line(last->mistakes, sizeof last->mistakes, problems->items[i].text);
    }
}

/* A caller that loses its place gets the answer that the API has ready, when its time is over. */
void reload_answer_later(struct daemon *daemon, uint64_t id)
{
    struct reloaded *last = &daemon->reloaded;

    if (last->ask_count == ARRAY_SIZE(last->ask_ids)) {
        last->ask_count--;
        memmove(last->ask_ids, &last->ask_ids[1], last->ask_count * sizeof last->ask_ids[0]);
    }
    last->ask_ids[last->ask_count++] = id;
}

/* What PostgreSQL had refused before is no failure of this reload: it may stand in the
 * configuration of the cluster since an older version of PostgreSQL. */
void reload_answer(struct daemon *daemon)
{
    struct reloaded *last = &daemon->reloaded;
    const char *refusals = last->ask_count == 0 ? NULL : find_refusals(daemon);
    const bool lacks_verdict = daemon->local != NULL && local_lacks_verdict(daemon->local);
    enum answer_code meaning = ANSWER_RELOAD_IN_PART;
    char answer[ANSWER_SIZE];
    struct text text;

    if (last->ask_count == 0 || daemon->api == NULL ||
        (refusals == NULL && last->failure[0] == '\0')) {
        return;
    }
    text_init(&text, answer, sizeof answer);
    if (last->failure[0] != '\0') {
        meaning = ANSWER_RELOAD_FAILED;
        text_addf(&text, WORDS_RELOAD_FAILED "%s", last->failure);
    } else if (last->has_new_mistake) {
        meaning = ANSWER_RELOAD_FAILED;
        text_addf(&text, WORDS_RELOAD_FAILED HAS_MISTAKES "%s%s", last->mistakes, refusals);
    } else if (refusals[0] != '\0') {
        if (hash_refusals(refusals) != last->refusals_before) {
            meaning = ANSWER_RELOAD_FAILED;
        }
        text_addf(
            &text,
            "%sPostgreSQL rejects these settings; all others are in effect:\n"
            "%s",
            meaning == ANSWER_RELOAD_FAILED ? WORDS_RELOAD_FAILED : WORDS_RELOAD_IN_PART, refusals);
        if (last->waiting[0] != '\0') {
            text_addf(&text, "\nBut " WAITS, last->waiting);
        }
    } else if (last->waiting[0] != '\0') {
        text_addf(&text, WORDS_RELOAD_IN_PART WAITS, last->waiting);
    } else if (last->mistakes[0] != '\0') {
        text_addf(&text, WORDS_RELOAD_IN_PART HAS_MISTAKES "%s", last->mistakes);
    } else {
        meaning = lacks_verdict ? ANSWER_UNKNOWN : ANSWER_PLAIN;
        text_add(&text, "reload scheduled");
    }
    if (meaning == ANSWER_RELOAD_IN_PART && lacks_verdict) {
        text_addf(&text, "%s" WORDS_RELOAD_NO_VERDICT, text_ends_with(answer, "\n") ? "" : "\n");
    }
    for (uint32_t i = 0; i < last->ask_count; i++) {
        api_reply_as(daemon->api, last->ask_ids[i], 202, meaning, answer);
    }
    last->ask_count = 0;
}

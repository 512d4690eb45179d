#include "pgctl/sql/fitness.h"

#include <string.h>

#include "base/text.h"

enum pg_unfit fitness_judge(const struct fitness_signs *signs, char why[PG_TEXT_SIZE])
{
    struct text text;

    text_init(&text, why, PG_TEXT_SIZE);
    if (signs->shuts_down) {
        text_add(&text, "it is being shut down externally, and accepts no logins");
        return PG_UNFIT_SHUTTING;
    }
    if (signs->lost[0] != '\0') {
        text_addf(
            &text,
            signs->lost[0] == '/' ? "the files of a tablespace are missing from \"%s\""
                                  : "\"%s\" is missing from its data directory",
            signs->lost);
        return PG_UNFIT_BROKEN;
    }
    if (signs->disk_error[0] != '\0') {
        text_copy_cut(why, PG_TEXT_SIZE, signs->disk_error);
        return PG_UNFIT_BROKEN;
    }
    if (signs->is_silent && !signs->is_blocked) {
        text_add(
            &text, signs->commits ? "a test login and commit do not complete"
                                  : "a test login does not complete");
        return PG_UNFIT_SILENT;
    }
    /* The clients that wait for the disk may have all connections, so that ours is refused. */
    if (signs->has_status && signs->wal_stood_ms >= FITNESS_SILENT_MS) {
        text_add(&text, "no WAL is being written to its disk");
        return PG_UNFIT_SILENT;
    }
    if (signs->is_damaged || (signs->is_full && !signs->is_blocked)) {
        text_copy_cut(why, PG_TEXT_SIZE, signs->error);
        return PG_UNFIT_BROKEN;
    }
    if (signs->lacked != NULL) {
        text_addf(&text, "it is missing the files of the tablespace in \"%s\"", signs->lacked);
        return PG_UNFIT_LACKING;
    }
    if (signs->refusal != NULL) {
        text_print(why, PG_TEXT_SIZE, "all logins fail: %s", signs->refusal);
        return PG_UNFIT_REFUSING;
    }
    return PG_FIT;
}

/* Two blanks follow the server's "FATAL:", in any language. A postmaster that cannot fork sends
 * bare words, and libpq does not pass these on if it has asked for encryption. */
bool fitness_is_servers_error(const char *text)
{
    return strstr(text, ":  ") != NULL || strstr(text, "could not fork") != NULL ||
           strstr(text, "server sent an error response") != NULL;
}

bool fitness_logins_count(enum fitness_login at_socket, enum fitness_login by_tcp)
{
    /* pg_hba.conf may refuse one way before the server gets to its fault. */
    return at_socket == FITNESS_LOGIN_FAULT || by_tcp == FITNESS_LOGIN_FAULT ||
           (at_socket == FITNESS_LOGIN_UNEXPLAINED && by_tcp == FITNESS_LOGIN_UNEXPLAINED);
}

#include "cli/options_released.h"

#include <stdbool.h>
#include <string.h>

#include "base/attr.h"
#include "base/text.h"

/* Add the rows of a release at the end, and change no other row. A command has at most one row in
 * each release. tests/releases/REVISION/usage.json has the options. */
/* clang-format off */
static const struct {
    const char *command;
    const char *names; /* With a blank between two. */
} rows[] = {
    /* 8dcf003 (0.1.0) */
    {"", "config-file dcs dcs-url help hosts insecure"},
    {"dsn", "help member role"},
    {"edit-config", "apply force help pg quiet replace set"},
    {"failover", "candidate force help"},
    {"flush", "force help role"},
    {"history", "format help"},
    {"list", "extended format help timestamp watch"},
    {"pause", "help wait"},
    {"reinit", "force from-leader help wait"},
    {"reload", "force help role"},
    {"restart", "any force help pending pg-version role scheduled timeout"},
    {"resume", "help wait"},
    {"show-config", "help"},
    {"switchover", "candidate force help leader primary scheduled"},
    {"topology", "help watch"},
    {"version", "help"},

    /* be2ee98 (0.1.0) */
    {"", "version"},
    {"adopt", "from help take-over"},
    {"check", "format help quiet"},
    {"demote-cluster", "force help host port primary-slot-name restore-command"},
    {"failover", "leader master primary"},
    {"history", "verbose"},
    {"join", "help"},
    {"lost", "format help"},
    {"member", "force help read-replica witness"},
    {"promote-cluster", "force help"},
    {"query", "command dbname delimiter file format help member password role username watch"},
    {"recover", "force help"},
    {"restart", "switchover"},
    {"setup", "cluster data-dir help mode pgbouncer postgresql proxy-vip vip witness"},
    {"state", "force help"},
    {"switchover", "master"},
    {"upgrade", "back bin-dir check data-dir done force from help no-way-back reuse to"},

    /* 8b6b8be8 (0.2.0) */
    {"adopt", "force raft-port witness"},
    {"lost", "acknowledge"},
    {"remove", "force format help"},
    {"restart-daemon", "help"},
    {"setup", "force undo"},
    {"why", "all format help"},

    /* fcc3b0b5 (0.3.0) */
    {"failover", "site"},
    {"join", "code-file"},
    {"member", "code-file"},
    {"restart-daemon", "note-unit"},
    {"setup", "code-file"},
    {"switchover", "site"},

    /* dccefd6d (0.4.0) */
    {"backup", "full help restart stanza"},
    {"dsn", "all"},
    {"failover", "discard-newer-data without-quorum"},
    {"recover", "discard-newer-data"},
    {"restore", "check done force help into port stanza timeline to undo"},
    {"setup", "backup tls tls-name tune"},
    {"support", "help no-logs output"},
    {"tls", "code-file force from help name"},
    {"tune", "force help"},

    /* 63fb905d (0.5.0) */
    {"adopt", "code-file"},
    {"backup", "repository"},
    {"check", "details"},
    {"dsn", "driver sslrootcert"},
    {"invite-cluster", "code-file help"},
    {"member", "tags"},
    {"restore", "repository"},
    {"resume", "force"},
    {"setup", "check copy from-backup from-server lost standby-of stanza superuser timeline to "
              "ttl"},
    {"upgrade", "code-file"},

    /* 3e6ab38b (0.6.0). --watch2 is older, but the earlier recordings lack it. */
    {"", "cacert"},
    {"admit", "check force help"},
    {"backup", "clean database one-replica s scratch sql superuser timeline"},
    {"edit-config", "take"},
    {"help", "help"},
    {"invite-cluster", "admit"},
    {"list", "watch2"},
    {"ok-to-stop", "help timeout wait"},
    {"pgbouncer", "check force help"},
    {"query", "watch2"},
    {"restore", "d database list-drops s since"},
    {"secrets", "check code-file force from help password-file standby"},
    {"settings", "apply check force help secret-file"},
    {"setup", "port"},
    {"topology", "watch2"},
};
/* clang-format on */

static bool has_name(const char *names, const char *name)
{
    for (const char *at = names; *at != '\0'; at += strspn(at, " ")) {
        const size_t length = strcspn(at, " ");

        if (length == strlen(name) && memcmp(at, name, length) == 0) {
            return true;
        }
        at += length;
    }
    return false;
}

size_t options_rank(const char *command, const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (text_equal(rows[i].command, command) && has_name(rows[i].names, name)) {
            return i;
        }
    }
    return ARRAY_SIZE(rows);
}

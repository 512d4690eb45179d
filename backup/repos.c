#include "backup/repos.h"

#include <string.h>

#include "base/number.h"
#include "base/text.h"
#include "base/when.h"

#define LEAST_EVERY_MS 10000 /* As for auto_backup.every. */

/* pgBackRest's own retention expires the backups of a further repository, because older versions
 * tell only that of repo1. A verification would read all of it over the network. */
struct conf_backup repos_conf(const struct conf_backup *conf, uint32_t number)
{
    if (number == 1) {
        return *conf;
    }
    return (struct conf_backup){
        .stanza = conf->stanza,
        .keep = CONF_UNSET,
        .every_ms = conf->offsite_every_ms == 0
                        ? conf->every_ms
                        : (int64_t)u64_max((uint64_t)conf->offsite_every_ms, LEAST_EVERY_MS),
        .at = conf->offsite_at,
        .at_ms = conf->offsite_at_ms,
        .full_every_ms = conf->offsite_full_every_ms,
        .fast = conf->fast,
        .upgraded_from = conf->upgraded_from,
        .other_repo = number,
        .only_archives = conf->offsite_every_ms == 0,
    };
}

uint32_t repos_read_name(const char *text)
{
    if (text == NULL || !text_starts_with(text, "repo")) {
        return 0;
    }
    text += strlen("repo");
    return text[0] >= '1' && text[0] <= '0' + BACKUPS_REPOSITORIES && text[1] == '\0'
               ? (uint32_t)(text[0] - '0')
               : 0;
}

void repos_choose(struct conf_backup *conf, const char *typed)
{
    if (repos_read_name(typed) != 0) {
        *conf = repos_conf(conf, repos_read_name(typed));
    } else if (typed != NULL) {
        conf->directory = typed;
    }
}

void repos_name_in(struct finding *finding, uint32_t set, uint64_t last_wall_ms)
{
    const struct finding plain = *finding;
    char names[sizeof "repo1, " * BACKUPS_REPOSITORIES];
    char time[WHEN_SIZE];
    struct text text;

    if (set == 0) {
        return;
    }
    text_init(&text, names, sizeof names);
    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        if ((set & REPOS_BIT(number)) != 0) {
            text_addf(&text, "%srepo%u", text.length == 0 ? "" : ", ", (unsigned)number);
        }
    }
    if (last_wall_ms == 0) {
        text_print(finding->text, sizeof finding->text, "%s: %s", names, plain.text);
    } else {
        when_print(last_wall_ms, 'T', time);
        text_print(
            finding->text, sizeof finding->text, "%s (last backup %s): %s", names, time,
            plain.text);
    }
    if (plain.subject[0] == '\0') {
        text_copy_cut(finding->subject, sizeof finding->subject, names);
    }
    if ((set & REPOS_BIT(1)) == 0 && strstr(plain.remedy, "backup now") != NULL) {
        text_print(
            finding->remedy, sizeof finding->remedy, "%s (add --repository %s to `backup now`)",
            plain.remedy, names);
    }
}

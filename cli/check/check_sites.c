#include "cli/check/check_sites.h"

#include <inttypes.h>
#include <string.h>

#include "base/name.h"
#include "base/site_help.h"
#include "cli/member.h"

#define TEXT_SIZE 1024

static const struct node *first_of(const struct node *list)
{
    return list == NULL || list->kind != NODE_LIST ? NULL : list->first;
}

static void check_all_have_one(struct check *check, const struct node *members)
{
    bool some_have = false;

    for (const struct node *at = first_of(members); at != NULL; at = at->next) {
        some_have = some_have || member_field(at, "site")[0] != '\0';
    }
    for (const struct node *at = first_of(members); at != NULL && some_have; at = at->next) {
        if (member_field(at, "site")[0] == '\0') {
            check_add(
                check, CHECK_WARNING, "site", member_field(at, "name"),
                "has no site although other members have one, so the forecast assumes that it "
                "outlasts the loss of any site");
            check_help(check, "set `site` in its settings, and run `" CTL_NAME " reload`");
        }
    }
}

/* The forecast names only the first obstacle of this moment. A wrong layout is named beside it,
 * because it stays when that obstacle is gone. */
static void check_site(struct check *check, const struct node *site, uint64_t all_votes)
{
    const char *name = member_field(site, "name");
    const char *state = member_field(site, "state");
    const uint64_t votes = member_number(site, "votes");
    const bool has_half = votes > 0 && votes * 2 >= all_votes;
    const bool confirms_alone = member_flag(site, "confirms_alone");
    const bool stops = text_equal(state, "none") || member_flag(site, "commits_wait");
    char line[TEXT_SIZE];
    struct text text;

    text_init(&text, line, sizeof line);
    if (has_half) {
        text_addf(&text, "%s has %" PRIu64 " of the %" PRIu64 " votes. ", name, votes, all_votes);
    }
    if (confirms_alone) {
        text_addf(&text, "A commit can be confirmed before it has left %s. ", name);
    }
    if (!text_equal(state, "no_primary")) {
        text_add(&text, member_field(site, "text"));
    } else if (has_half) {
        text_addf(&text, "If %s is lost, no majority is left.", name);
    } else {
        return;
    }
    check_add(
        check, has_half || confirms_alone || stops ? CHECK_WARNING : CHECK_OK, "site", "", "%.*s",
        (int)(strlen(line) - (text_ends_with(line, ".") ? 1 : 0)), line);
    if (has_half && confirms_alone) {
        check_help(check, SITE_HELP_VOTES "; and " SITE_HELP_COMMITS);
    } else if (has_half || confirms_alone) {
        check_help(check, "%s", has_half ? SITE_HELP_VOTES : SITE_HELP_COMMITS);
    } else if (stops) {
        check_help(check, "%s", member_field(site, "help"));
    }
}

void check_sites(struct check *check, const struct node *cluster)
{
    const struct node *forecast = tree_child(cluster, "forecast");

    check_all_have_one(check, tree_child(cluster, "members"));
    for (const struct node *site = first_of(tree_child(forecast, "sites")); site != NULL;
         site = site->next) {
        check_site(check, site, member_number(forecast, "votes"));
    }
}

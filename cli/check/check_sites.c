#include "cli/check/check_cluster.h"

#include <inttypes.h>
#include <string.h>

#include "base/site_help.h"
#include "cli/member.h"
#include "cli/nodes.h"
#include "findings/collect/layout.h"

#define TEXT_SIZE 1024

static void check_all_have_one(struct check *check, const struct node *cluster)
{
    struct layout_value sites[NODES_MAX];
    struct findings found = {0};
    struct finding one;
    uint32_t count = 0;

    for (const struct node *at = member_first(cluster, "members"); at != NULL && count < NODES_MAX;
         at = at->next) {
        sites[count].member = member_field(at, "name");
        text_copy_cut(sites[count++].text, sizeof sites[0].text, member_field(at, "site"));
    }
    layout_collect_sites(sites, count, &found);
    for (size_t at = 0; findings_next(&found, &at, &one);) {
        check_add(check, "site", one.subject, &one);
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
        text_addf(&text, "A commit can be acknowledged while it exists only in %s. ", name);
    }
    if (!text_equal(state, "no_primary")) {
        text_add(&text, member_field(site, "text"));
    } else if (has_half) {
        text_addf(&text, "If %s is lost, no majority is left.", name);
    } else {
        return;
    }
    if (text_ends_with(line, ".")) {
        line[strlen(line) - 1] = '\0';
    }
    if (!has_half && !confirms_alone && !stops) {
        check_ok(check, "site", "", "%s", line);
        return;
    }
    check_find(
        check, "site", "", FINDING_SITE_AT_RISK, line,
        has_half && confirms_alone ? SITE_HELP_VOTES "; and " SITE_HELP_COMMITS
        : has_half                 ? SITE_HELP_VOTES
        : confirms_alone           ? SITE_HELP_COMMITS
                                   : member_field(site, "help"));
}

void check_sites(struct check *check, const struct node *cluster)
{
    const struct node *forecast = tree_child(cluster, "forecast");

    check_all_have_one(check, cluster);
    for (const struct node *site = member_first(forecast, "sites"); site != NULL;
         site = site->next) {
        check_site(check, site, member_number(forecast, "votes"));
    }
}

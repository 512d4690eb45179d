/*
 * `backup enable repo2`: backups in the further repositories of pgbackrest.conf.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "cli/backup/job.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"
#include "cli/pitr/repository/share_sys.h"

#define EVERY         "24h"
#define FIRST_VERSION "0.8.0"

/* An older primary ignores offsite_every, so a failover would silently end these backups. */
static enum status check_versions(struct ctl *ctl, struct err *err)
{
    struct node *state = NULL;

    if (cluster_check_heard(ctl, false, err) != STATUS_OK ||
        ctl_get(ctl, "/state", &state, NULL, err) != STATUS_OK) {
        return err->status;
    }
    for (const struct node *at = member_first(state, "members"); at != NULL; at = at->next) {
        const char *version = member_field(at, "version");

        if (!member_flag(at, "witness") && strverscmp(version, FIRST_VERSION) < 0) {
            return ERR(
                err, REFUSED,
                "%s runs " PRODUCT_NAME " %s, which takes backups only in repo1; upgrade all nodes "
                "to " FIRST_VERSION " or later, and run this command again",
                member_field(at, "name"), version);
        }
    }
    return STATUS_OK;
}

enum status backup_prepare_further(const struct backup_job *job, struct err *err)
{
    const struct conf_backup *backup = &job->repository.backup;
    const uint64_t system_id =
        (uint64_t)strtoll(query_value(job->answer, 0, COLUMN_SYSTEM_ID), NULL, 10);
    enum backups_owner owner;
    struct backups found;

    if (cluster_check_free(job->config, NULL, err) != STATUS_OK ||
        (backup->only_archives && check_versions(job->ctl, err) != STATUS_OK) ||
        repository_read(&job->repository, &found, err) != STATUS_OK) {
        return err->status;
    }
    owner = backups_owner(&found, backup, system_id);
    backups_free(&found);
    if (owner == BACKUPS_FOREIGN) {
        return ERR(
            err, REFUSED,
            "the stanza %s in repo%u belongs to another PostgreSQL cluster; set another "
            "repo%u-path in pgbackrest.conf",
            backup->stanza, (unsigned)backup->other_repo, (unsigned)backup->other_repo);
    }
    if (owner == BACKUPS_NOBODYS &&
        share_create_stanza(&job->repository, job->server.data_dir, err) != STATUS_OK) {
        err_add_context(err, "could not create the stanza in repo%u", (unsigned)backup->other_repo);
        return err->status;
    }
    return STATUS_OK;
}

int backup_schedule_further(const struct backup_job *job)
{
    const unsigned number = job->repository.backup.other_repo;
    struct ctl *ctl = job->ctl;
    struct node *body = tree_map(&ctl->tree);
    struct err err;

    tree_put_path(
        &ctl->tree, body, BACKUP_SECTION ".offsite_every", tree_string(&ctl->tree, EVERY));
    if (job->repository.backup.only_archives &&
        cluster_patch(ctl, body, NULL, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)printf(
        "The primary now takes backups in repo%u, at the interval auto_backup.offsite_every. They "
        "expire only if pgbackrest.conf sets repo%u-retention-full. `" CTL_NAME
        " list` warns if this repository is missing on another node.\n",
        number, number);
    return CTL_OK;
}

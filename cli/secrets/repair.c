#include "cli/secrets/repair.h"

#include <stdio.h>

#include "base/name.h"
#include "cli/member.h"
#include "cli/secrets/roles_sys.h"

static int refuse_standby(const struct secret_job *secrets)
{
    struct node *cluster = NULL;
    struct err silent;

    if (secrets->node.dynamic.standby_cluster.active) {
        return ctl_error(
            "a standby cluster gets its roles from its source cluster. Run this command on the "
            "primary there, or set the new password on each node here with `" CTL_NAME
            " settings set`");
    }
    if (ctl_cluster(secrets->ctl, NULL, &cluster, &silent) != STATUS_OK ||
        member_find_leader(cluster) == NULL) {
        return ctl_error("run this command on the primary; no primary is currently known");
    }
    return ctl_error(
        "run this command on the primary, which is %s",
        member_field(member_find_leader(cluster), "name"));
}

static enum status take_passwords(struct secret_job *secrets, struct err *err)
{
    for (size_t id = 0; id < SECRET_ROLES; id++) {
        const struct secret_change pending = secret_pending(secrets, id);

        /* Other nodes may know only the old one of the two, or only the new one. */
        if (pending.fresh != NULL) {
            return ERR(
                err, REFUSED,
                "the settings contain %s, so a rotation is in progress. Finish it with `" CTL_NAME
                " secrets rotate`, which also sets the passwords",
                secret_kinds[id].second_key);
        }
        if (pending.old != NULL) {
            secrets->changes[id].fresh = secret_user(secrets, id)->password;
        }
    }
    if (!secret_changes_roles(secrets)) {
        return ERR(err, INVALID, "postgresql.authentication has no password to set");
    }
    return STATUS_OK;
}

int repair_roles(struct secret_job *secrets, bool only_checks)
{
    struct err err;
    int status;

    if (secrets->node.file.conf.witness) {
        return refuse_standby(secrets);
    }
    if (take_passwords(secrets, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    status = roles_alter(secrets, only_checks);
    if (status == ROLES_STANDBY) {
        return refuse_standby(secrets);
    }
    for (size_t id = 0; id < SECRET_ROLES && status == CTL_OK; id++) {
        if (secrets->changes[id].fresh != NULL) {
            (void)printf(
                "The role \"%s\" %s the password from %s.\n", secret_role(secrets, id),
                only_checks ? "would get" : "has", secret_kinds[id].key);
        }
    }
    return status;
}

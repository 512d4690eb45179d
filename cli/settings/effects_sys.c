#include "cli/settings/effects_sys.h"

#include <stdio.h>
#include <string.h>

#include "base/ip_sys.h"
#include "base/name.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/member.h"
#include "cli/settings/addresses_sys.h"

#define CHANGES_MAX 256

enum need {
    NEED_NEW_NODE,
    NEED_STOP,
    NEED_POSTGRESQL, /* It must restart, at a time that the user chooses. */
    NEED_ALL_NODES,
    NEED_ROTATION,
};

/* Keys for which a reload or a new daemon is not enough. */
static const struct {
    const char *path;
    enum need need;
} special[] = {
    {"scope",                                          NEED_NEW_NODE  },
    {"name",                                           NEED_STOP      },
    {"witness",                                        NEED_STOP      },
    {"raft.self_addr",                                 NEED_STOP      },
    {"raft.data_dir",                                  NEED_STOP      },
    {"postgresql.data_dir",                            NEED_STOP      },
    {"postgresql.config_dir",                          NEED_STOP      },
    {"postgresql.config_base_name",                    NEED_STOP      },
    {"postgresql.listen",                              NEED_POSTGRESQL},
    {"postgresql.environment",                         NEED_POSTGRESQL},
    {"raft.insecure",                                  NEED_ALL_NODES },
    {"raft.cafile",                                    NEED_ALL_NODES },
    {"raft.password",                                  NEED_ROTATION  },
    {"postgresql.authentication.superuser.password",   NEED_ROTATION  },
    {"postgresql.authentication.replication.password", NEED_ROTATION  },
    {"postgresql.authentication.rewind.password",      NEED_ROTATION  },
};

static enum status judge_need(
    const struct own_daemon *daemon, const char *path, enum need need, struct effects *effects,
    struct err *err)
{
    if (need == NEED_NEW_NODE && this_node_was_member(daemon->store_dir)) {
        return ERR(
            err, REFUSED, "%s cannot be changed, because the other nodes would reject this node",
            path);
    }
    if (daemon->pid == 0) {
        return STATUS_OK;
    }
    if (need == NEED_STOP) {
        return ERR(
            err, REFUSED,
            "%s cannot be changed while the node is running; first run `systemctl "
            "stop " PRODUCT_NAME "`",
            path);
    }
    if (need == NEED_POSTGRESQL) {
        (void)printf("PostgreSQL applies %s at the next `" CTL_NAME " restart`.\n", path);
        return STATUS_OK;
    }
    effects->needs_consent = true;
    (void)printf("The other nodes reject this node unless their settings match its %s.\n", path);
    if (need == NEED_ROTATION) {
        (void)printf("To change the password in the whole cluster, use `" CTL_NAME
                     " secrets rotate`.\n");
    }
    return STATUS_OK;
}

/* --- The floating address --- */

static const struct node *first_vip(const struct conf *conf)
{
    return conf->vip == NULL ? NULL : conf->vip->first;
}

static bool read_vip(const struct node *item, char address[IP_TEXT_SIZE])
{
    uint32_t bits = 0;

    return value_network(node_text(item), address, IP_TEXT_SIZE, &bits);
}

static bool has_vip(const struct conf *conf, const char *address)
{
    for (const struct node *at = first_vip(conf); at != NULL; at = at->next) {
        char own[IP_TEXT_SIZE];

        if (read_vip(at, own) && text_equal(own, address)) {
            return true;
        }
    }
    return false;
}

const char *effects_missing_address(const struct conf *conf)
{
    for (const struct node *at = first_vip(conf); at != NULL; at = at->next) {
        char address[IP_TEXT_SIZE];

        if (read_vip(at, address) && !place_is_here(address)) {
            return at->text;
        }
    }
    return NULL;
}

/* The primary may have got the new address before this node. */
static bool is_primarys(struct ctl *ctl, const char *address)
{
    struct node *cluster = NULL;
    struct err silent;

    if (ctl_cluster(ctl, NULL, &cluster, &silent) != STATUS_OK) {
        return false;
    }
    for (const char *at = member_field(member_find_leader(cluster), "vip"); *at != '\0';
         at += strspn(at, ", ")) {
        if (strcspn(at, ", ") == strlen(address) && text_starts_with(at, address)) {
            return true;
        }
        at += strcspn(at, ", ");
    }
    return false;
}

static enum status check_new_vip(
    struct ctl *ctl, const struct conf *wanted, const char *address, struct err *err)
{
    if (wanted->vip_interface == NULL && !place_is_near(address)) {
        return ERR(
            err, INVALID,
            "vip: %s is not in any network of this machine; specify another address, or set "
            "vip_interface",
            address);
    }
    if ((place_is_here(address) || place_is_elsewhere(address)) && !is_primarys(ctl, address)) {
        return ERR(err, INVALID, "vip: %s is already in use; specify an unused address", address);
    }
    return STATUS_OK;
}

static enum status judge_vip(
    const struct own_daemon *daemon, const struct conf *old, const struct conf *wanted,
    struct effects *effects, struct err *err)
{
    char address[IP_TEXT_SIZE];

    for (const struct node *at = first_vip(wanted); at != NULL; at = at->next) {
        if (read_vip(at, address) && !has_vip(old, address) &&
            check_new_vip(daemon->ctl, wanted, address, err) != STATUS_OK) {
            return err->status;
        }
    }
    for (const struct node *at = first_vip(old); at != NULL; at = at->next) {
        if (read_vip(at, address) && !has_vip(wanted, address) && place_is_here(address)) {
            (void)printf(
                "This node releases %s, which terminates all sessions on that address.\n", address);
            effects->needs_consent = true;
        }
    }
    return STATUS_OK;
}

/* --- All together --- */

static bool trusts(const struct conf_tls *tls, const char *secret)
{
    return secret != NULL && tls->authority_secret != NULL &&
           (text_equal(tls->authority_secret, secret) ||
            (tls->other_authority_secret != NULL &&
             text_equal(tls->other_authority_secret, secret)));
}

static void judge_authority(
    const struct conf_tls *old, const struct conf_tls *wanted, struct effects *effects)
{
    const bool verifies = (old->authority_secret != NULL && old->verify) ||
                          (wanted->authority_secret != NULL && wanted->verify);

    if (verifies &&
        (!trusts(old, wanted->authority_secret) || !trusts(wanted, old->authority_secret))) {
        (void)printf("Replication stops unless the other nodes have the same certificate "
                     "authority. docs/tls.md has the steps that avoid this.\n");
        effects->needs_consent = true;
    }
}

enum status effects_foresee(
    const struct own_daemon *daemon, const struct conf *old, const struct conf *wanted,
    struct effects *effects, struct err *err)
{
    static struct conf_change changes[CHANGES_MAX];
    const size_t count = conf_diff(old, wanted, changes, ARRAY_SIZE(changes));

    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < ARRAY_SIZE(special); k++) {
            if (text_equal(special[k].path, changes[i].path) &&
                judge_need(daemon, special[k].path, special[k].need, effects, err) != STATUS_OK) {
                return err->status;
            }
        }
    }
    if (judge_vip(daemon, old, wanted, effects, err) != STATUS_OK) {
        return err->status;
    }
    if (daemon->pid != 0 && old->postgresql.listen.port != wanted->postgresql.listen.port) {
        return judge_need(daemon, "the port of postgresql.listen", NEED_STOP, effects, err);
    }
    if (addresses_foresee(old, wanted, daemon->pid != 0, err) != STATUS_OK) {
        return err->status;
    }
    if (daemon->pid == 0) {
        return STATUS_OK;
    }
    judge_authority(&old->tls, &wanted->tls, effects);
    for (size_t i = 0; i < count; i++) {
        (void)printf(
            "%s requires %s.\n", changes[i].path,
            changes[i].needs_restart ? "a daemon restart" : "a reload");
    }
    return STATUS_OK;
}

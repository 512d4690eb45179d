#include <stdio.h>
#include <stdlib.h>

#include "base/name.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/secrets/repair.h"
#include "cli/secrets/rotate.h"
#include "conf/secret_sys.h"

static enum status read_name(struct rotation *rotation, const char *name, struct err *err)
{
    if (rotation->meeting.from != NULL) {
        return ERR(err, INVALID, "the first node chooses the secrets; do not list any with --from");
    }
    for (size_t id = 0; id < SECRET_COUNT; id++) {
        if (text_equal(secret_kinds[id].name, name)) {
            rotation->is_named[id] = rotation->has_names = true;
            return STATUS_OK;
        }
    }
    return ERR(
        err, INVALID,
        "\"%s\" is not one of superuser, replication, rewind, api and raft. To replace the "
        "certificate authority, see docs/tls.md",
        name);
}

/* `repair` changes no file, so it also works where variables are the only settings. */
static enum status find_settings(struct secret_job *secrets, bool needs_file, struct err *err)
{
    struct ctl *ctl = secrets->ctl;
    struct own_daemon *daemon = &secrets->daemon;

    *daemon = (struct own_daemon){.ctl = ctl, .environment = this_node_environment()};
    if (!needs_file && ctl->settings.path == NULL && ctl->settings.postgresql != NULL) {
        return conf_gather(&ctl->tree, NULL, daemon->environment, &daemon->root, err);
    }
    return own_daemon_find(ctl, daemon, err);
}

/* With the variables of the daemon, which may have the passwords. */
static enum status load_node(struct secret_job *secrets, struct err *err)
{
    static struct problems problems;
    const struct own_daemon *daemon = &secrets->daemon;
    struct this_node *node = &secrets->node;
    struct node *config = NULL;
    struct err silent;

    problems_init(&problems);
    node->path = daemon->path;
    if (conf_load(&node->file, node->path, daemon->environment, CONF_CHECK_START, &problems) !=
        STATUS_OK) {
        return ERR(err, INVALID, "the settings have errors; `" CTL_NAME " check` lists them");
    }
    node->postgresql = node->file.conf.postgresql;
    if (ctl_get_config(secrets->ctl, &config, NULL, &silent) == STATUS_OK) {
        this_node_apply(node, config);
    } else {
        this_node_apply(node, this_node_stored_config(node, &secrets->ctl->tree));
    }
    return STATUS_OK;
}

int cmd_secrets(struct ctl *ctl, int argc, char **argv)
{
    struct rotation rotation = {.secrets.ctl = ctl};
    struct meeting *meeting = &rotation.meeting;
    const char *password_file = NULL;
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "from", 0, &meeting->from, "ADDRESS", "rotate: join the rotation started on that node"),
        OPTION_LIST(
            "standby", 0, &rotation.standbys, "ADDRESS",
            "rotate, on the first node: also include this node of a standby cluster"),
        MEETING_OPTION(meeting),
        OPTION_VALUE(
            "password-file", 0, &password_file, "FILE",
            "the superuser's current password, if the login on this node needs it"),
        OPTION_FLAG("check", 0, &rotation.check, "check this node, and change nothing"),
        OPTION_FLAG(
            "force", 0, &rotation.force, "do not prompt, even if clients use one of the roles"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const char *word = call.count > 0 ? call.words[0] : "";
    const bool rotates =
        text_equal(word, "rotate") && (meeting->from == NULL || rotation.standbys.count == 0);
    const bool repairs = text_equal(word, "repair") && call.count == 1 && meeting->from == NULL &&
                         meeting->code_file == NULL && rotation.standbys.count == 0;
    char *password = NULL;
    struct err err;
    int status;

    if (!rotates && !repairs) {
        return ctl_call_refuse_subcommand(
            &call, "secrets [OPTION]... rotate [NAME]... | repair", "rotate, repair");
    }
    for (int i = 1; i < call.count; i++) {
        if (read_name(&rotation, call.words[i], &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
    }
    (void)setvbuf(stdout, NULL, _IOLBF, BUFSIZ); /* A script's log shows what is waited for. */
    if ((password_file != NULL &&
         secret_read_password(password_file, &password, &err) != STATUS_OK) ||
        find_settings(&rotation.secrets, rotates, &err) != STATUS_OK ||
        load_node(&rotation.secrets, &err) != STATUS_OK) {
        free(password);
        return ctl_fail(&err);
    }
    rotation.secrets.login = password;
    status = rotates ? rotate(&rotation) : repair_roles(&rotation.secrets, rotation.check);
    conf_unload(&rotation.secrets.node.file);
    free(password);
    return status;
}

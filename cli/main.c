#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/name.h"
#include "base/revision.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/help.h"
#include "cli/options_sys.h"

/* --help shows the groups in this order, so that the daily commands come first. */
enum group {
    LOOK,
    OPERATE,
    BACK_UP,
    REPAIR,
    SET_UP,
    STANDBY,
    ASK
};

static const char *const group_headings[] = {
    [LOOK] = "Inspect the cluster",
    [OPERATE] = "Operate the cluster",
    [BACK_UP] = "Back up and restore",
    [REPAIR] = "Recover from a failure",
    [SET_UP] = "Set up, upgrade or remove nodes",
    [STANDBY] = "Run a standby cluster for disaster recovery",
    [ASK] = "Get help",
};

/* It has no file of its own, because it reads the table below. */
static ctl_command run_help;

/* clang-format off */
static const struct command_row {
    enum group group;
    const char *name;
    ctl_command *run;
    const char *purpose;
} commands[] = {
    {LOOK, "list", cmd_list, "show the members with their role, state and lag"},
    {LOOK, "check", cmd_check, "find problems, and report how to fix them"},
    {LOOK, "why", cmd_why, "explain the last failover or switchover"},
    {LOOK, "history", cmd_history, "list past failovers and switchovers"},
    {LOOK, "ok-to-stop", cmd_ok_to_stop, "check whether it is safe to stop or reboot this node"},
    {LOOK, "topology", cmd_topology, "show the members as a replication tree"},
    {LOOK, "dsn", cmd_dsn, "print a connection string"},
    {LOOK, "query", cmd_query, "run SQL on a member"},

    {OPERATE, "switchover", cmd_switchover, "change the primary without data loss, now or later"},
    {OPERATE, "restart", cmd_restart, "restart PostgreSQL on members"},
    {OPERATE, "reload", cmd_reload, "reload the settings files of members"},
    {OPERATE, "show-config", cmd_show_config, "print the cluster's configuration"},
    {OPERATE, "edit-config", cmd_edit_config, "change the cluster's configuration"},
    {OPERATE, "admit", cmd_admit, "allow or reject clients (edits the pg_hba rules)"},
    {OPERATE, "settings", cmd_settings, "change this node's settings file"},
    {OPERATE, "secrets", cmd_secrets, "rotate or repair the cluster's passwords"},
    {OPERATE, "pause", cmd_pause, "disable automatic failover (maintenance mode)"},
    {OPERATE, "resume", cmd_resume, "enable automatic failover again"},
    {OPERATE, "flush", cmd_flush, "cancel a scheduled restart or switchover"},

    {BACK_UP, "backup", cmd_backup, "enable, take, list, verify or test backups"},
    {BACK_UP, "restore", cmd_restore, "point-in-time recovery (PITR), in place or into a copy"},
    {BACK_UP, "pgbackrest", cmd_pgbackrest, "run pgBackRest with the cluster's stanza"},
    {BACK_UP, "state", cmd_state, "save or load the cluster's configuration"},

    {REPAIR, "failover", cmd_failover, "promote a replica manually when the primary is down"},
    {REPAIR, "reinit", cmd_reinit, "rebuild replicas from scratch"},
    {REPAIR, "lost", cmd_lost, "show transactions that were lost in a failover"},
    {REPAIR, "recover", cmd_recover, "continue with one node after losing the majority"},

    {SET_UP, "setup", cmd_setup, "create a new cluster, starting with this machine"},
    {SET_UP, "join", cmd_join, "add this machine to a cluster"},
    {SET_UP, "adopt", cmd_adopt, "migrate a running cluster from Patroni"},
    {SET_UP, "member", cmd_member, "list, add, replace or remove nodes"},
    {SET_UP, "tls", cmd_tls, "enable TLS, or print the CA certificate"},
    {SET_UP, "tune", cmd_tune, "tune PostgreSQL for the hardware; set up the watchdog"},
    {SET_UP, "pgbouncer", cmd_pgbouncer, "enable or disable connection pooling on this node"},
    {SET_UP, "upgrade", cmd_upgrade, "upgrade PostgreSQL to a new major version"},
    {SET_UP, "restart-daemon", cmd_restart_daemon,
     "restart this node's daemon without stopping PostgreSQL"},
    {SET_UP, "remove", cmd_remove, "delete the state of a stopped cluster on this node"},

    {STANDBY, "invite-cluster", cmd_invite_cluster,
     "allow a second site to become a standby cluster"},
    {STANDBY, "promote-cluster", cmd_promote_cluster,
     "promote a standby cluster so that it accepts writes"},
    {STANDBY, "demote-cluster", cmd_demote_cluster,
     "turn this cluster into a standby of another one"},

    {ASK, "help", run_help, "list the commands, or explain one"},
    {ASK, "support", cmd_support, "collect diagnostics in one file for a support request"},
    {ASK, "version", cmd_version, "print versions"},
};
/* clang-format on */

/* The man page and the completion take a line that is indented by two blanks for a command. */
static void print_group(enum group group, FILE *stream)
{
    (void)fprintf(stream, "\n %s:\n", group_headings[group]);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        if (commands[i].group == group) {
            (void)fprintf(stream, "  %-16s %s\n", commands[i].name, commands[i].purpose);
        }
    }
}

static int help(const struct options_spec specs[], size_t spec_count, bool mistake)
{
    FILE *stream = mistake ? stderr : stdout;
    const int status = ctl_usage("[OPTION]... COMMAND [ARGUMENT]...", specs, spec_count, mistake);

    (void)fputs("\nCommands:\n", stream);
    for (size_t group = 0; group < ARRAY_SIZE(group_headings); group++) {
        print_group((enum group)group, stream);
    }
    (void)fputs(
        "\n"
        "Run \"" CTL_NAME " help COMMAND\" for a command's options, examples and risks.\n",
        stream);
    return status;
}

static const struct command_row *find(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        if (text_equal(commands[i].name, name)) {
            return &commands[i];
        }
    }
    return NULL;
}

/* Commands that people look for, and that do not exist here. */
/* clang-format off */
static const struct {
    const char *name;
    const char *instead;
} missing[] = {
    {"status", "\"list\" shows the members, and \"check\" reports problems"},
    {"promote",
     "\"switchover\" makes another member the primary. If there is no primary, use \"failover\""},
    {"demote", "\"switchover\" makes another member the primary"},
    {"start", "\"systemctl start pgbaton\" on the node starts the daemon, which starts PostgreSQL"},
    {"stop",
     "\"systemctl stop pgbaton\" on the node stops the daemon and PostgreSQL, and another node "
     "takes\nover. To stop only PostgreSQL, run \"pause\" first"},
};
/* clang-format on */

static int no_command(const char *typed)
{
    for (size_t i = 0; i < ARRAY_SIZE(missing); i++) {
        if (text_equal(missing[i].name, typed)) {
            (void)fprintf(stderr, "There is no command \"%s\": %s.\n", typed, missing[i].instead);
            return CTL_USAGE;
        }
    }
    (void)fprintf(stderr, "There is no command \"%s\".", typed);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        if (text_is_near(typed, commands[i].name)) {
            (void)fprintf(stderr, " Did you mean \"%s\"?", commands[i].name);
        }
    }
    (void)fprintf(stderr, "\nUsage: %s --help shows all commands.\n", CTL_NAME);
    return CTL_USAGE;
}

/* NULL if neither variable is set: then the default files are looked for. */
static const char *file_from_environment(void)
{
    const char *file = getenv("PGBATONCTL_CONFIG_FILE");

    file = file != NULL && file[0] != '\0' ? file : getenv("PATRONICTL_CONFIG_FILE");
    return file != NULL && file[0] != '\0' ? file : NULL;
}

/* This needs no settings. They may be unreadable, or the reason why somebody asks. */
static bool asks_for_help(int argc, char *const argv[])
{
    for (int i = 1; i < argc && !text_equal(argv[i], "--"); i++) {
        if (text_equal(argv[i], "--help")) {
            return true;
        }
    }
    return false;
}

static int run(
    ctl_command *command, const char *file, const char *hosts, bool insecure, int argc, char **argv)
{
    /* These make the settings, or need none. */
    const bool has_settings =
        command != cmd_setup && command != cmd_join && command != cmd_adopt && command != run_help;
    struct ctl *ctl = NULL;
    struct err err;
    int status;

    /* What is wrong with the settings is the first thing that `check` and `support` tell. */
    if (ctl_create(&ctl, &err) != STATUS_OK ||
        (has_settings && !asks_for_help(argc, argv) &&
         ctl_configure(ctl, file, hosts, insecure, &err) != STATUS_OK && command != cmd_check &&
         command != cmd_support)) {
        status = ctl_fail(&err);
    } else {
        ctl->settings.path = has_settings ? ctl->settings.path : file;
        status = command(ctl, argc, argv);
    }
    ctl_destroy(ctl);
    if (fflush(stdout) != 0 && status == CTL_OK) {
        return ctl_error("could not write to standard output");
    }
    return status;
}

/* The command itself prints its usage and its options. */
static int explain(const struct command_row *command, int argc, char **argv)
{
    char words[HELP_SIZE];
    struct text text;
    int status;

    text_init(&text, words, sizeof words);
    help_add_about(command->name, &text);
    ASSERT(!text_overflowed(&text));
    (void)printf("%s %s - %s\n\n%s\n", CTL_NAME, command->name, command->purpose, words);
    status = run(command->run, NULL, NULL, false, argc, argv);
    if (status == CTL_OK) {
        text_init(&text, words, sizeof words);
        help_add_advice(command->name, &text);
        ASSERT(!text_overflowed(&text));
        (void)printf("\n%s", words);
    }
    return status;
}

/* `help COMMAND`. main() answers a bare `help`, because it has the options of the program. */
static int run_help(struct ctl *ctl, int argc, char **argv)
{
    const struct ctl_call call = ctl_parse(argc, argv, NULL, 0);
    const struct command_row *command = NULL;
    char option[] = "--help";

    (void)ctl;
    if (!call.ok || call.count == 0) {
        return ctl_call_refuse(&call, "help [COMMAND]", "specify a command");
    }
    command = find(call.words[0]);
    if (command == NULL) {
        return no_command(call.words[0]);
    }
    /* Further words, as in `help member add`, are explained with their command. */
    return explain(command, 2, (char *[]){call.words[0], option, NULL});
}

int main(int argc, char **argv)
{
    const char *file = file_from_environment();
    const char *hosts = NULL;
    const char *cacert = NULL;
    bool insecure = false;
    bool version = false;
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "config-file", 'c', &file, "FILE",
            "the daemon's settings file, or a file with the same keys"),
        OPTION_VALUE(
            "hosts", 'd', &hosts, "URL[,URL...]",
            "contact these nodes instead of those in the settings"),
        OPTION_VALUE("dcs-url", 0, &hosts, "URL", NULL),
        OPTION_VALUE("dcs", 0, &hosts, "URL", NULL),
        OPTION_VALUE("cacert", 0, &cacert, "FILE", "trust this certificate authority (CA)"),
        OPTION_FLAG("insecure", 'k', &insecure, "do not verify the server's certificate"),
        OPTION_FLAG("version", 0, &version, "print the version of this program"),
    };
    const struct command_row *command = NULL;
    int first = 0;

    switch (options_parse(argc, argv, specs, ARRAY_SIZE(specs), true, &first)) {
    case OPTIONS_OK:
        break;
    case OPTIONS_HELP:
        return help(specs, ARRAY_SIZE(specs), false);
    case OPTIONS_WRONG:
        return help(specs, ARRAY_SIZE(specs), true);
    }
    if (version) {
        (void)printf(CTL_NAME " version %s\n", product_full_version());
        return CTL_OK;
    }
    if (first == argc) {
        return help(specs, ARRAY_SIZE(specs), true);
    }
    command = find(argv[first]);
    if (command == NULL) {
        return no_command(argv[first]);
    }
    if (command->run == run_help && first + 1 == argc) {
        return help(specs, ARRAY_SIZE(specs), false);
    }
    if (asks_for_help(argc - first, argv + first)) {
        return explain(command, argc - first, argv + first);
    }
    /* The variable wins over the file, also for a command that reads its settings again. */
    if (cacert != NULL && setenv("PGBATON_CTL_CACERT", cacert, 1) != 0) {
        return ctl_error("out of memory");
    }
    return run(command->run, file, hosts, insecure, argc - first, argv + first);
}

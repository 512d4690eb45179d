/*
 * pgbaton: keeps one PostgreSQL of a cluster available.
 */
#include <getopt.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/journal_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/origin_sys.h"
#include "base/revision.h"
#include "conf/load_sys.h"
#include "daemon/certificates.h"
#include "daemon/daemon_uv.h"
#include "daemon/generate_sys.h"
#include "daemon/init_sys.h"
#include "daemon/parameters_sys.h"
#include "daemon/replace_sys.h"
#include "pgctl/os/priority_sys.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/os/subprogram_sys.h"

static void usage(FILE *out)
{
    (void)fprintf(
        out,
        "usage: " PRODUCT_NAME " [--validate-config] [FILE]\n"
        "       " PRODUCT_NAME " --generate-config | --generate-sample-config [FILE]\n"
        "       " PRODUCT_NAME " --version | --help\n"
        "\n"
        "The daemon of one node. It starts, promotes, repairs and stops the local PostgreSQL, and\n"
        "agrees with the other nodes on which one is the primary. It is usually started by "
        "systemd.\n"
        "\n"
        "FILE is a settings file, or a directory of *.yml and *.yaml files. Without FILE, the\n"
        "settings are read from the environment (PGBATON_* and PATRONI_*).\n"
        "\n"
        "  --validate-config         check the settings, one line per problem; exit status 0 or 1\n"
        "  -p, --print               also print the settings, including those from the "
        "environment\n"
        "  --generate-sample-config  print all settings with descriptions, or write them to FILE\n"
        "  --generate-config         print settings for the running PostgreSQL, or write them to "
        "FILE\n"
        "  --dsn DSN                 connect to that PostgreSQL with this connection string\n"
        "\n"
        "Example:\n"
        "    sudo -u postgres " PRODUCT_NAME " --validate-config /etc/pgbaton/pgbaton.yaml\n"
        "\n"
        "Danger:\n"
        "    Without an option, it takes control of postgresql.data_dir, and may rewind or replace "
        "the\n"
        "    data there. Ctrl-C and SIGTERM also stop PostgreSQL; a primary switches over "
        "first.\n");
}

enum task {
    RUN,
    VALIDATE,
    GENERATE_SAMPLE,
    GENERATE_CONFIG,
    TELL_VERSION,
    HELP,
    COMPLAIN,
};

struct arguments {
    enum task task;
    const char *path; /* NULL: none. */
    const char *dsn;
    bool print;
};

static void parse(int argc, char *argv[], struct arguments *arguments)
{
    static const struct option options[] = {
        {"validate-config",        no_argument,       NULL, VALIDATE       },
        {"generate-sample-config", no_argument,       NULL, GENERATE_SAMPLE},
        {"generate-config",        no_argument,       NULL, GENERATE_CONFIG},
        {"dsn",                    required_argument, NULL, 'd'            },
        {"print",                  no_argument,       NULL, 'p'            },
        {"ignore-listen-port",     no_argument,       NULL, 'i'            },
        {"version",                no_argument,       NULL, 'v'            },
        {"help",                   no_argument,       NULL, 'h'            },
        {NULL,                     0,                 NULL, 0              },
    };
    int option;

    *arguments = (struct arguments){.task = RUN};
    while ((option = getopt_long(argc, argv, "hvpi", options, NULL)) != -1) {
        switch (option) {
        case VALIDATE:
        case GENERATE_SAMPLE:
        case GENERATE_CONFIG:
            arguments->task = (enum task)option;
            break;
        case 'd':
            arguments->dsn = optarg;
            break;
        case 'p':
            arguments->print = true;
            break;
        case 'i': /* Ports that are in use are no problem here. */
            break;
        case 'v':
            arguments->task = TELL_VERSION;
            return;
        case 'h':
            arguments->task = HELP;
            return;
        default:
            arguments->task = COMPLAIN;
            return;
        }
    }
    if (argc - optind > 1 || (arguments->print && arguments->task != VALIDATE) ||
        (arguments->dsn != NULL && arguments->task != GENERATE_CONFIG)) {
        arguments->task = COMPLAIN;
    }
    arguments->path = optind < argc ? argv[optind] : NULL;
}

static void check_files(const struct conf *conf, struct problems *problems)
{
    certificates_check(conf, problems);
    programs_check(conf, problems);
    parameters_check(conf, problems);
}

int main(int argc, char *argv[])
{
    struct arguments arguments;

    subprogram_run_if_named(argc, argv);
    log_set_journal(journal_reads_stderr());
    parse(argc, argv, &arguments);
    if (arguments.task == RUN) {
        replace_hold_signals(true);
        init_if_first_process();
        origin_note();
        replace_prepare(argv);
        priority_raise_own(); /* After the next line only root may write our files in /proc. */
    }
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); /* Passwords are in our memory. Never refused. */
    switch (arguments.task) {
    case RUN:
        return daemon_main(arguments.path, argv);
    case VALIDATE:
        return conf_check_main(
            arguments.path, (const char *const *)environ, check_files, arguments.print);
    case GENERATE_SAMPLE:
        return generate_sample(arguments.path);
    case GENERATE_CONFIG:
        return generate_config(arguments.path, arguments.dsn);
    case TELL_VERSION:
        (void)printf(PRODUCT_NAME " %s\n", product_full_version());
        return replace_try_settings();
    case HELP:
        usage(stdout);
        return 0;
    case COMPLAIN:
        break;
    }
    usage(stderr);
    return 2;
}

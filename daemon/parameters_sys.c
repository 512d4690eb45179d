#include "daemon/parameters_sys.h"

#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "base/text.h"
#include "pgctl/os/programs_sys.h"
#include "pgfiles/version_file.h"

#define PATH_SIZE   1024
#define NAME_SIZE   128
#define LIST_BYTES  ((size_t)1 << 18) /* Version 18 needs a quarter of it. */
#define PATIENCE_MS 5000
#define NOBODY      65534

#define UNKNOWN "%s does not recognize this parameter, so it has no effect; "

struct server {
    char program[2 * PATH_SIZE];
    char list[LIST_BYTES]; /* A line for each parameter, which begins with its name and a tab. */
};

/* False if it does not end its output in time. */
static bool read_output(int fd, char *output, size_t size)
{
    struct pollfd waiting = {.fd = fd, .events = POLLIN};
    size_t length = 0;
    ssize_t count = 1;

    while (count > 0 && length + 1 < size && poll(&waiting, 1, PATIENCE_MS) == 1) {
        count = read(fd, &output[length], size - 1 - length);
        length += count > 0 ? (size_t)count : 0;
    }
    output[length] = '\0';
    return count == 0;
}

/* Packages validate as root, and the user of PostgreSQL may have named the program. So root does
 * not run it. Without PGDATA the server ends as soon as it has read its options. */
NORETURN static void run(char *program, char *option, int output_fd)
{
    char english[] = "LC_ALL=C";
    char path[] = "PATH=/usr/local/bin:/usr/bin:/bin";
    char *const args[] = {program, option, NULL};
    char *const env[] = {english, path, NULL};

    if (setsid() != -1 && dup2(output_fd, STDOUT_FILENO) != -1 &&
        dup2(output_fd, STDERR_FILENO) != -1 && freopen("/dev/null", "r", stdin) != NULL &&
        (geteuid() != 0 || (setgroups(0, NULL) == 0 && setresgid(NOBODY, NOBODY, NOBODY) == 0 &&
                            setresuid(NOBODY, NOBODY, NOBODY) == 0))) {
        (void)execve(program, args, env);
    }
    _exit(EXIT_FAILURE);
}

static bool ask(char *program, char *option, char *output, size_t size)
{
    bool has_answered;
    int ends[2];
    pid_t pid;

    if (pipe2(ends, O_CLOEXEC) == -1) {
        return false;
    }
    pid = fork();
    if (pid == 0) {
        run(program, option, ends[1]);
    }
    (void)close(ends[1]);
    has_answered = pid != -1 && read_output(ends[0], output, size);
    (void)close(ends[0]);
    if (pid != -1) {
        (void)kill(pid, SIGKILL); /* It has said all that we wait for. */
        (void)waitpid(pid, NULL, 0);
    }
    return has_answered;
}

/* 0: there is no data directory yet. */
static uint32_t read_major(const char *data_dir)
{
    char path[PATH_SIZE];
    uint32_t major = 0;
    char *text = NULL;
    size_t length = 0;
    struct err err;

    path_print(path, sizeof path, "%s/PG_VERSION", data_dir == NULL ? "" : data_dir);
    if (file_read_alloc(path, NAME_SIZE, &text, &length, &err) == STATUS_OK) {
        major = version_file_parse(text).major;
    }
    free(text);
    return major;
}

static bool find_server(const struct conf_postgresql *postgresql, struct server *server)
{
    const char *name = postgresql->bin_name.postgres;
    const char *path = getenv("PATH");
    char describe[] = "--describe-config";
    char dir[PATH_SIZE];

    if (name == NULL) {
        return false;
    }
    if (name[0] == '/' || postgresql->bin_dir != NULL) {
        text_copy_cut(dir, sizeof dir, name[0] == '/' ? "" : postgresql->bin_dir);
    } else if (!programs_find(
                   name, path == NULL ? "" : path, "", read_major(postgresql->data_dir), dir,
                   sizeof dir)) {
        return false;
    }
    path_print(server->program, sizeof server->program, "%s/%s", dir, name);
    return ask(server->program, describe, server->list, sizeof server->list) &&
           strstr(server->list, "\nwork_mem\t") != NULL;
}

/* `near` becomes a name that may be meant, or "". */
static bool is_listed(const struct server *server, const char *name, char near[NAME_SIZE])
{
    near[0] = '\0';
    for (const char *line = server->list; *line != '\0';) {
        char listed[NAME_SIZE];

        (void)snprintf(listed, sizeof listed, "%.*s", (int)strcspn(line, "\t\n"), line);
        if (text_equal_nocase(listed, name)) {
            return true;
        }
        if (near[0] == '\0' && listed[0] != '\0' && text_is_near(name, listed)) {
            text_copy_cut(near, NAME_SIZE, listed);
        }
        line += strcspn(line, "\n");
        line += *line == '\n';
    }
    return false;
}

/* The list lacks the parameters for developers, and old names that still work. */
static bool is_refused(struct server *server, const char *name)
{
    char option[2 * NAME_SIZE];
    char output[1024];

    (void)snprintf(option, sizeof option, "-c%.*s=0", NAME_SIZE, name);
    return ask(server->program, option, output, sizeof output) &&
           strstr(output, "unrecognized configuration parameter") != NULL;
}

static void check_section(struct server *server, const struct node *map, struct problems *problems)
{
    for (const struct node *at = map == NULL || map->kind != NODE_MAP ? NULL : map->first;
         at != NULL && !problems_drop_warnings(problems); at = at->next) {
        char near[NAME_SIZE];

        /* The daemon makes wal_keep_size of wal_keep_segments. */
        if (strchr(at->key, '.') != NULL || text_equal_nocase(at->key, "wal_keep_segments") ||
            is_listed(server, at->key, near) || !is_refused(server, at->key)) {
            continue;
        }
        if (near[0] != '\0') {
            problem_warning(problems, at, UNKNOWN "did you mean \"%s\"?", server->program, near);
        } else {
            problem_warning(
                problems, at, UNKNOWN "correct its name, or remove it", server->program);
        }
    }
}

void parameters_check(const struct conf *conf, struct problems *problems)
{
    static const char *const sections[] = {
        "parameters", "parameters_primary", "parameters_replica", "parameters_standby_leader"};
    const struct node *const places[] = {
        tree_get(conf->root, "bootstrap.dcs.postgresql"), tree_get(conf->root, "postgresql")};
    struct server *server = malloc(sizeof *server);

    ASSERT(server != NULL);
    if (find_server(&conf->postgresql, server)) {
        for (size_t place = 0; place < ARRAY_SIZE(places); place++) {
            for (size_t i = 0; i < ARRAY_SIZE(sections); i++) {
                check_section(server, tree_child(places[place], sections[i]), problems);
            }
        }
    }
    free(server);
}

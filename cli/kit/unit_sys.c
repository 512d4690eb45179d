#include "cli/kit/unit_sys.h"

#include <glob.h>
#include <string.h>

#include "base/name.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/run_sys.h"

#define ANSWER_MS  10000
#define VALUE_SIZE 16384
#define UNIT_SIZE  262144

/* Adds the output and the errors of a program. Returns what run_process() does. */
static int add_output(const char *const argv[], struct text *out)
{
    struct err unknown;
    const int status =
        run_process(&(struct run){.argv = argv, .limit_ms = ANSWER_MS, .output = out}, &unknown);

    return text_overflowed(out) ? RUN_FAILED : status;
}

static bool add_property(const char *name, struct text *out)
{
    const char *const argv[] = {"systemctl",  "show", "--value", DIRS_PATH("--property=%s", name),
                                PRODUCT_NAME, NULL};

    return add_output(argv, out) == 0;
}

/* The value has no line feed at its end. */
static bool read_property(const char *name, char value[VALUE_SIZE])
{
    struct text text;

    text_init(&text, value, VALUE_SIZE);
    if (!add_property(name, &text)) {
        return false;
    }
    if (text_ends_with(value, "\n")) {
        value[text.length - 1] = '\0';
    }
    return true;
}

static bool add_variables_of_systemd(struct text *out)
{
    return add_output((const char *const[]){"systemctl", "show-environment", NULL}, out) == 0;
}

bool unit_add_variables(struct text *out)
{
    const size_t before = out->length;
    char files[VALUE_SIZE];

    if (!add_variables_of_systemd(out) || out->length == before) {
        return false;
    }
    if (!read_property("EnvironmentFiles", files) || files[0] != '\0') {
        return false;
    }
    return add_property("Environment", out);
}

static bool is_loaded(void)
{
    char value[VALUE_SIZE];

    return read_property("NeedDaemonReload", value) && text_equal(value, "no");
}

/* The property looks like "{ path=/usr/bin/pgbaton ; argv[]=... }". */
static bool starts_without_wrapper(void)
{
    static const char head[] = "{ path=";
    char value[VALUE_SIZE];
    char *path = value + strlen(head);

    if (!read_property("ExecStart", value) || !text_starts_with(value, head)) {
        return false;
    }
    path[strcspn(path, " ")] = '\0';
    return text_ends_with(path, "/" PRODUCT_NAME);
}

/* A daemon that replaces itself would skip what such a line does. */
static bool prepares_start(const char *line)
{
    const char *key = line + strspn(line, " ");
    const char *credential = strstr(key, "Credential");

    return text_starts_with(key, "ExecStartPre") || text_starts_with(key, "ExecCondition") ||
           (credential != NULL && credential < key + strcspn(key, "=#; "));
}

static bool add_lines(struct text *out)
{
    static char bytes[UNIT_SIZE];
    struct text unit;

    text_init(&unit, bytes, sizeof bytes);
    if (add_output((const char *const[]){"systemctl", "cat", PRODUCT_NAME, NULL}, &unit) != 0) {
        return false;
    }
    for (char *rest = bytes; rest != NULL;) {
        const char *line = strsep(&rest, "\n");

        if (prepares_start(line)) {
            return false;
        }
        if (line[0] != '#' && line[0] != '\0') {
            text_addf(out, "%s\n", line);
        }
    }
    return true;
}

/* A new process would also get new groups. */
static bool add_user(struct text *out)
{
    char user[VALUE_SIZE];

    return read_property("User", user) &&
           add_output((const char *const[]){"id", user, NULL}, out) >= 0;
}

/* For a file that is missing or closed, the words of `cat` are part of the description. */
static bool add_matching_files(const char *pattern, struct text *out)
{
    glob_t found = {0};
    bool is_whole = glob(pattern, GLOB_NOCHECK, NULL, &found) == 0;

    for (size_t i = 0; is_whole && i < found.gl_pathc; i++) {
        is_whole = add_output((const char *const[]){"cat", found.gl_pathv[i], NULL}, out) >= 0;
    }
    globfree(&found);
    return is_whole;
}

/* Each line of the property looks like "/etc/default/pgbaton (ignore_errors=no)". */
static bool add_environment_files(struct text *out)
{
    char files[VALUE_SIZE];

    if (!read_property("EnvironmentFiles", files)) {
        return false;
    }
    for (char *rest = files; rest != NULL;) {
        char *pattern = strsep(&rest, "\n");
        char *remark = strstr(pattern, " (ignore_errors=");

        if (remark != NULL) {
            *remark = '\0';
        }
        if (pattern[0] != '\0' && !add_matching_files(pattern, out)) {
            return false;
        }
    }
    return true;
}

bool unit_describe(struct text *out)
{
    if (!is_loaded() || !starts_without_wrapper()) {
        return false;
    }
    return add_property("InvocationID", out) && add_lines(out) && add_variables_of_systemd(out) &&
           add_user(out) && add_environment_files(out);
}

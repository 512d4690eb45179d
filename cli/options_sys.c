#include "cli/options_sys.h"

#include <ctype.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/name.h"
#include "base/text.h"

#define SPECS_MAX  40
#define NAMES_SIZE 64

/* Codes of long options are the place in the table plus this; letters are far below. */
#define CODE_BASE 1000
#define CODE_HELP 999

static bool is_heading(const struct options_spec *spec)
{
    return spec->name == NULL;
}

/* "-r, --role ROLE" */
static void add_names(const struct options_spec *spec, struct text *text)
{
    if (spec->letter != 0) {
        text_addf(text, "-%c, ", spec->letter);
    }
    text_addf(text, "--%s", spec->name);
    if (spec->what != NULL) {
        text_addf(text, " %s", spec->what);
    }
}

void options_describe(const struct options_spec specs[], size_t count, FILE *stream)
{
    char names[NAMES_SIZE];
    struct text text;
    size_t width = 0;

    for (size_t i = 0; i < count; i++) {
        if (is_heading(&specs[i])) {
            continue;
        }
        text_init(&text, names, sizeof names);
        add_names(&specs[i], &text);
        ASSERT(!text_overflowed(&text));
        width = specs[i].purpose != NULL && text.length > width ? text.length : width;
    }
    for (size_t i = 0; i < count; i++) {
        if (is_heading(&specs[i])) {
            (void)fprintf(stream, "\n %s:\n", specs[i].purpose);
        } else if (specs[i].purpose != NULL) {
            text_init(&text, names, sizeof names);
            add_names(&specs[i], &text);
            (void)fprintf(stream, "  %-*s  %s\n", (int)width, names, specs[i].purpose);
        }
    }
}

static void add_short(const struct options_spec *spec, struct text *letters)
{
    if (spec->letter != 0) {
        text_addf(letters, "%c%s", spec->letter, spec->flag != NULL ? "" : ":");
    }
}

static const struct options_spec *find(const struct options_spec specs[], size_t count, int code)
{
    if (code >= CODE_BASE) {
        return &specs[code - CODE_BASE];
    }
    for (size_t i = 0; i < count; i++) {
        if (specs[i].letter == (char)code) {
            return &specs[i];
        }
    }
    return NULL;
}

/* The options of the program itself. People write them behind the command, too. */
static void explain_unknown(const char *command, const char *typed)
{
    static const char *const early[] = {"-c", "--config-file", "-d",      "--hosts",
                                        "-k", "--insecure",    "--cacert"};

    for (size_t i = 0; i < ARRAY_SIZE(early); i++) {
        if (text_starts_with(typed, early[i])) {
            (void)fprintf(
                stderr, "%s must come before the command: " CTL_NAME " %s ... %s\n", early[i],
                early[i], command);
            return;
        }
    }
}

/* A choice of words, such as "json|yaml", takes them in any case. */
static void fold_keyword(const struct options_spec *spec, char *value)
{
    if (spec->what == NULL || strchr(spec->what, '|') == NULL ||
        spec->what[strspn(spec->what, "abcdefghijklmnopqrstuvwxyz-|")] != '\0') {
        return;
    }
    for (char *at = value; *at != '\0'; at++) {
        if (isupper((unsigned char)*at)) {
            *at = (char)tolower((unsigned char)*at);
        }
    }
}

static bool store(const struct options_spec *spec)
{
    if (spec->flag != NULL) {
        *spec->flag = true;
        return true;
    }
    /* Its value was forgotten, and it would take the next option for it. */
    if (text_starts_with(optarg, "--")) {
        (void)fprintf(stderr, "--%s requires a value before %s\n", spec->name, optarg);
        return false;
    }
    if (spec->value != NULL) {
        fold_keyword(spec, optarg);
        *spec->value = optarg;
        return true;
    }
    if (spec->list->count == OPTIONS_LIST_MAX) {
        (void)fprintf(stderr, "--%s was specified too many times\n", spec->name);
        return false;
    }
    spec->list->values[spec->list->count++] = optarg;
    return true;
}

enum options_result options_parse(
    int argc, char **argv, const struct options_spec specs[], size_t count, bool stop_early,
    int *first)
{
    struct option longs[SPECS_MAX + 2] = {{0}};
    char letters[2 * SPECS_MAX + 2];
    struct text text;
    size_t long_count = 0;
    int code;

    ASSERT(count <= SPECS_MAX);
    text_init(&text, letters, sizeof letters);
    text_add(&text, stop_early ? "+" : "");
    for (size_t i = 0; i < count; i++) {
        const int has_value = specs[i].flag != NULL ? no_argument : required_argument;

        if (is_heading(&specs[i])) {
            continue;
        }
        longs[long_count++] = (struct option){specs[i].name, has_value, NULL, CODE_BASE + (int)i};
        add_short(&specs[i], &text);
    }
    longs[long_count] = (struct option){"help", no_argument, NULL, CODE_HELP};
    ASSERT(!text_overflowed(&text));

    optind = 0; /* Starts anew: the program's own options were parsed before a command's. */
    while ((code = getopt_long(argc, argv, letters, longs, NULL)) != -1) {
        const struct options_spec *spec;

        if (code == '?') {
            if (!stop_early) {
                explain_unknown(argv[0], argv[optind - 1]);
            }
            return OPTIONS_WRONG;
        }
        if (code == CODE_HELP) {
            return OPTIONS_HELP;
        }
        spec = find(specs, count, code);
        ASSERT(spec != NULL);
        if (!store(spec)) {
            return OPTIONS_WRONG;
        }
    }
    *first = optind;
    return OPTIONS_OK;
}

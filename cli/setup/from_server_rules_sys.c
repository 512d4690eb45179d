/*
 * Reads the rules of pg_hba.conf and pg_ident.conf. PostgreSQL takes these files as bytes, while
 * the cluster's configuration is UTF-8.
 */
#include <stdio.h>
#include <string.h>

#include "cli/setup/from_server_impl.h"
#include "cli/setup/import_hba.h"
#include "cli/setup/import_reach_sys.h"
#include "pgfiles/hba_line.h"

#define BLANKS " \t\r\f\v"

struct reader {
    struct ctl *ctl;
    const char *path;
};

static int print_file(void *argument)
{
    const struct reader *reader = argument;
    const char *text;
    struct err err;

    if (server_read_text(reader->ctl, reader->path, &text, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return fputs(text, stdout) < 0 ? CTL_FAILED : CTL_OK;
}

/* Leaves one blank between two words. */
static void squeeze_blanks(char *line)
{
    char *end = line;

    for (const char *word = line + strspn(line, BLANKS); *word != '\0';) {
        const size_t length = strcspn(word, BLANKS);

        if (end != line) {
            *end++ = ' ';
        }
        memmove(end, word, length);
        end += length;
        word += length + strspn(word + length, BLANKS);
    }
    *end = '\0';
}

/* True for a line that includes a file, or that takes names from one, as in "@admins". */
static bool names_file(struct hba_span line)
{
    struct hba_include include;

    return hba_read_include(line, &include) || hba_names_file(line);
}

/* `line` is the place of `found` in the text, which this changes. */
static int add_rule(
    const struct reader *reader, const struct hba_line *found, char *line, struct node *rules)
{
    const unsigned number = found->number;
    const bool needs_file = names_file(found->span);
    struct hba_span rest = found->span;

    if (hba_take_word(&rest).length == 0) {
        return CTL_OK;
    }
    hba_join(found->span, line);
    if (!import_is_utf8(line)) { /* The rule means the same without its comment. */
        line[hba_without_comment(hba_first_line(line, rest.major).span).length] = '\0';
    }
    if (!import_is_utf8(line)) {
        return ctl_error(
            SERVER_REFUSAL "%s, line %u: the rule is not in UTF-8, which the cluster's "
                           "configuration requires; convert it, and reload",
            reader->path, number);
    }
    if (needs_file) {
        return ctl_error(
            SERVER_REFUSAL "%s, line %u: this line refers to a file that the other nodes do not "
                           "have; replace the reference with the file's contents, and reload",
            reader->path, number);
    }
    if (strchr(line, '"') == NULL) {
        squeeze_blanks(line);
    }
    tree_append(rules, tree_string(&reader->ctl->tree, line));
    return CTL_OK;
}

struct node *server_read_rules(const struct server *server, const char *path, uint64_t major)
{
    static char bytes[SERVER_FILE_BYTES + 1];
    struct reader reader = {server->ctl, path};
    struct hba_reader lines = hba_reader_begin(bytes, (uint32_t)major);
    struct node *rules = tree_list(&server->ctl->tree);
    struct hba_line line;
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    if (server_capture(server->dir, print_file, &reader, &text) != CTL_OK) {
        return NULL;
    }
    while (rules != NULL && hba_next_line(&lines, &line)) {
        if (add_rule(&reader, &line, &bytes[line.span.text - bytes], rules) != CTL_OK) {
            return NULL;
        }
    }
    return rules;
}

int server_find_reach(const struct server *server, struct reach *reach)
{
    const char *listens = node_text(tree_get(server->facts, "parameters.listen_addresses"));
    struct err err;

    return reach_find(listens, reach, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

const struct node *server_first_rule(const struct server *server)
{
    const struct node *rules;
    struct reach reach;

    (void)server_find_reach(server, &reach); /* server_tell_effects() fails for it. */
    rules = reach_narrow(&server->ctl->tree, &reach, tree_get(server->facts, "pg_hba"), false);
    return rules == NULL ? NULL : rules->first;
}

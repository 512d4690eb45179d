#include "cli/kit/rewrite.h"

#include <string.h>

#include "conf/tree_yaml.h"

/* A map whose lines are being read. */
struct level {
    const struct node *before;
    const struct node *wanted;
    const char *end;
    size_t indent;
};

struct rewriting {
    struct tree *tree;
    struct text *out;
    struct level levels[TREE_DEPTH_MAX + 1];
    size_t depth;
};

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return *line == '\0' ? line : line + 1;
}

static bool has_content(const char *line)
{
    return strchr("#\r\n", line[strspn(line, " \t")]) == NULL && !text_starts_with(line, "---");
}

/* The end of the last line that belongs to the key in `line`. */
static const char *find_end(const char *line)
{
    const size_t indent = strspn(line, " ");
    const char *end = next_line(line);

    for (const char *at = end; *at != '\0'; at = next_line(at)) {
        if (!has_content(at)) {
            continue;
        }
        if (strspn(at, " ") < indent || (at[indent] != ' ' && at[indent] != '-')) {
            break;
        }
        end = next_line(at);
    }
    return end;
}

static void add_lines(struct text *out, size_t indent, const char *line, const char *end)
{
    for (; line < end; line = next_line(line)) {
        text_addf(out, "%*s%.*s\n", (int)indent, "", (int)strcspn(line, "\n"), line);
    }
}

static void add_comments(struct text *out, size_t indent, const char *at, const char *end)
{
    char quote = '\0';

    for (char previous = '\n'; at < end; previous = *at++) {
        if (quote != '\0') {
            quote = (char)(*at == '\n' || (*at == quote && previous != '\\') ? '\0' : quote);
        } else if (strchr("'\"", *at) != NULL && strchr(" [{,'", previous) != NULL) {
            quote = *at;
        } else if (*at == '#' && strchr(" \t\n", previous) != NULL) {
            add_lines(out, indent, at, next_line(at));
            at = next_line(at) - 1;
        }
    }
}

/* After a failure the key is missing, which rewrite_yaml() notices. */
static void add_key(struct rewriting *rewriting, size_t indent, const struct node *value)
{
    struct node *map = tree_map(rewriting->tree);
    struct text rest = *rewriting->out; /* The free end of the output serves as a buffer. */
    const char *lines = NULL;
    struct err err;

    if (map != NULL) {
        tree_put(rewriting->tree, map, value->key, tree_copy(rewriting->tree, value));
        if (tree_yaml_print(map, &rest, &err) == STATUS_OK) {
            lines = tree_text(rewriting->tree, rest.data + rewriting->out->length);
        }
    }
    if (lines != NULL) {
        add_lines(rewriting->out, indent, lines, strchr(lines, '\0'));
    }
}

static bool is_filled_map(const struct node *node)
{
    return node != NULL && node->kind == NODE_MAP && node->count > 0;
}

/* Returns the line at which reading goes on. */
static const char *take_key(struct rewriting *rewriting, struct level *level, const char *line)
{
    const char *name = line + strspn(line, " '\"");
    const size_t length = strcspn(name, "'\":\n");
    const char *key = tree_text_n(rewriting->tree, name, length);
    const struct node *before = key == NULL ? NULL : tree_child(level->before, key);
    const struct node *wanted = key == NULL ? NULL : tree_child(level->wanted, key);
    const char *end = find_end(line);

    level->indent = strspn(line, " ");
    if (before == NULL || (wanted != NULL && tree_equal(before, wanted))) {
        add_lines(rewriting->out, 0, line, end);
    } else if (
        is_filled_map(before) && is_filled_map(wanted) &&
        !has_content(name + length + strspn(name + length, "'\":"))) {
        rewriting->levels[rewriting->depth++] = (struct level){before, wanted, end, 0};
        end = next_line(line);
        add_lines(rewriting->out, 0, line, end);
    } else {
        add_comments(rewriting->out, level->indent, line, end);
        if (wanted != NULL) {
            add_key(rewriting, level->indent, wanted);
        }
    }
    return end;
}

enum status rewrite_yaml(
    struct tree *tree, const char *text, const struct node *wanted, struct text *out,
    struct err *err)
{
    struct rewriting rewriting = {.tree = tree, .out = out, .depth = 1};
    struct node *parsed = NULL;

    text = text_after_bom(text);
    if (tree_yaml_parse(tree, text, strlen(text), NULL, &parsed, err) != STATUS_OK) {
        return err->status;
    }
    rewriting.levels[0] = (struct level){parsed, wanted, strchr(text, '\0'), 0};
    for (const char *line = text; rewriting.depth > 0;) {
        struct level *level = &rewriting.levels[rewriting.depth - 1];

        if (line >= level->end) {
            for (const struct node *at = level->wanted->first; at != NULL; at = at->next) {
                if (tree_child(level->before, at->key) == NULL) {
                    add_key(&rewriting, level->indent, at);
                }
            }
            rewriting.depth--;
        } else if (has_content(line)) {
            line = take_key(&rewriting, level, line);
        } else {
            add_lines(out, 0, line, next_line(line));
            line = next_line(line);
        }
    }
    if (!text_overflowed(out) &&
        tree_yaml_parse(tree, out->data, out->length, NULL, &parsed, err) == STATUS_OK &&
        tree_equal(parsed, wanted)) {
        return STATUS_OK;
    }
    text_init(out, out->data, out->size);
    add_comments(out, 0, text, strchr(text, '\0'));
    return tree_yaml_print(wanted, out, err);
}

/*
 * Works on libyaml's events, not on its documents: an event knows its line and comes
 * before anything is allocated for it. The open map or list is the one `into` points
 * at; its parent pointers are the stack.
 */
#include "conf/tree_yaml.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "base/assert.h"
#include "base/text.h"
#include "conf/plain.h"

/* More than any file needs, and few enough to be looked through. */
#define ANCHORS_MAX 1000

/* "&name" before a value; "*name" stands for a copy of it. */
struct anchor {
    const char *name;
    const struct node *node;
};

static const char plain_key[] =
    "a key must be plain text; if this is a template with {{ variables }}, render it first";

/* The key that brings the values of other maps into its own. */
static const char merge_key[] = "<<";

struct reader {
    struct tree *tree;
    struct problems *problems; /* NULL: a mistake is refused. */
    struct node *root;
    struct node *into;
    const char *file;
    const char *key; /* Read and waiting for its value; NULL if a key comes next. */
    uint32_t depth;
    uint32_t documents;
    uint32_t anchor_count;
    struct anchor anchors[ANCHORS_MAX];
    bool done;
    bool has_joined; /* The text is that of join_pairs(). */
};

static unsigned line_of(const yaml_event_t *event)
{
    return (unsigned)event->start_mark.line + 1;
}

static enum status refuse(
    const struct reader *reader, const yaml_event_t *event, const char *why, struct err *err)
{
    return ERR(
        err, INVALID, "%s:%u: %s", reader->file == NULL ? "YAML" : reader->file, line_of(event),
        why);
}

static enum status full(const struct reader *reader, struct err *err)
{
    return ERR(
        err, FULL, "%s: the settings are larger than %zu bytes; shorten them",
        reader->file == NULL ? "YAML" : reader->file, reader->tree->size);
}

/* Hangs a finished scalar, or a map or list just begun, where the text has it. */
static enum status place(
    struct reader *reader, const yaml_event_t *event, struct node *node, struct err *err)
{
    if (node == NULL) {
        return full(reader, err);
    }
    node->line = line_of(event);
    node->file = reader->file;
    if (reader->into == NULL) {
        reader->root = node;
    } else if (reader->into->kind == NODE_LIST) {
        tree_append(reader->into, node);
    } else {
        node->key = reader->key;
        tree_append(reader->into, node);
        reader->key = NULL;
    }
    return STATUS_OK;
}

static bool wants_key(const struct reader *reader)
{
    return reader->into != NULL && reader->into->kind == NODE_MAP && reader->key == NULL;
}

/* --- Anchors. --- */

static enum status add_anchor(
    struct reader *reader, const yaml_event_t *event, const yaml_char_t *name,
    const struct node *node, struct err *err)
{
    struct anchor *anchor = &reader->anchors[reader->anchor_count];

    if (name == NULL) {
        return STATUS_OK;
    }
    if (reader->anchor_count == ANCHORS_MAX) {
        return refuse(reader, event, "more than 1000 anchors", err);
    }
    anchor->name = tree_text(reader->tree, (const char *)name);
    anchor->node = node;
    if (anchor->name == NULL || node == NULL) {
        return full(reader, err);
    }
    reader->anchor_count++;
    return STATUS_OK;
}

/* The latest one counts: a name may be used again. */
static const struct node *find_anchor(const struct reader *reader, const char *name)
{
    for (uint32_t i = reader->anchor_count; i > 0; i--) {
        if (strcmp(reader->anchors[i - 1].name, name) == 0) {
            return reader->anchors[i - 1].node;
        }
    }
    return NULL;
}

static bool is_open(const struct reader *reader, const struct node *node)
{
    for (const struct node *at = reader->into; at != NULL; at = at->parent) {
        if (at == node) {
            return true;
        }
    }
    return false;
}

/* How many maps and lists are nested in it, itself included. */
static uint32_t height_of(const struct node *node)
{
    uint32_t depth = 0;
    uint32_t height = 0;
    struct tree_walk walk;

    tree_walk_init(&walk, node);
    while (tree_walk_next(&walk)) {
        if (walk.leaving) {
            depth--;
        } else if (walk.node->kind == NODE_MAP || walk.node->kind == NODE_LIST) {
            depth++;
            height = depth > height ? depth : height;
        }
    }
    return height;
}

/* --- Merge keys. --- */

/* What the map says itself, or has from an earlier source, stays. */
static bool merge_from(struct reader *reader, struct node *map, const struct node *source)
{
    if (source->kind != NODE_MAP) {
        return false;
    }
    for (const struct node *at = source->first; at != NULL; at = at->next) {
        if (tree_child(map, at->key) == NULL) {
            tree_put(reader->tree, map, at->key, tree_copy(reader->tree, at));
        }
    }
    return true;
}

static bool merge_all(struct reader *reader, struct node *map, const struct node *sources)
{
    if (sources->kind != NODE_LIST) {
        return merge_from(reader, map, sources);
    }
    for (const struct node *at = sources->first; at != NULL; at = at->next) {
        if (!merge_from(reader, map, at)) {
            return false;
        }
    }
    return true;
}

/* At the end of a map: its merge keys go, and what they stand for comes. */
static enum status resolve_merges(struct reader *reader, struct node *map, struct err *err)
{
    struct node *at = map->first;

    while (at != NULL) {
        struct node *sources = at;

        at = at->next;
        if (sources->key != merge_key) {
            continue;
        }
        tree_detach(sources);
        if (!merge_all(reader, map, sources)) {
            return ERR(
                err, INVALID, "%s:%u: \"<<\" requires a map, or a list of maps",
                reader->file == NULL ? "YAML" : reader->file, (unsigned)sources->line);
        }
    }
    return STATUS_OK;
}

/* --- Events. --- */

static enum status take_key(
    struct reader *reader, const yaml_event_t *event, const char *text, struct err *err)
{
    const struct node *before = tree_child(reader->into, text);

    if (strcmp(text, merge_key) == 0 && event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE) {
        reader->key = merge_key;
        return STATUS_OK;
    }
    if (before != NULL) {
        return ERR(
            err, INVALID, "%s:%u: \"%s\" appears twice in one map, first in line %u; merge the two",
            reader->file == NULL ? "YAML" : reader->file, line_of(event), text,
            (unsigned)before->line);
    }
    reader->key = tree_text(reader->tree, text);
    return reader->key == NULL ? full(reader, err) : STATUS_OK;
}

/* What word processors and web pages put in the place of a quote or a space; NULL: none of it. */
static const char *typographic(const char *text)
{
    static const struct {
        const char *bytes;
        const char *why;
    } signs[] = {
        {"\xe2\x80\x9c", "begins with the typographic quote \xe2\x80\x9c; use \""      },
        {"\xe2\x80\x9d", "begins with the typographic quote \xe2\x80\x9d; use \""      },
        {"\xe2\x80\x9e", "begins with the typographic quote \xe2\x80\x9e; use \""      },
        {"\xe2\x80\x98", "begins with the typographic quote \xe2\x80\x98; use '"       },
        {"\xe2\x80\x99", "begins with the typographic quote \xe2\x80\x99; use '"       },
        {"\xc2\xa0",     "begins with a special space character; use an ordinary space"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(signs); i++) {
        if (strncmp(text, signs[i].bytes, strlen(signs[i].bytes)) == 0) {
            return signs[i].why;
        }
    }
    return NULL;
}

static enum status take_scalar(struct reader *reader, const yaml_event_t *event, struct err *err)
{
    const char *text = (const char *)event->data.scalar.value;
    enum node_kind kind = NODE_STRING;
    struct node *node = NULL;
    enum status status = STATUS_OK;

    if (event->data.scalar.tag != NULL && strcmp((const char *)event->data.scalar.tag, "!") != 0 &&
        strcmp((const char *)event->data.scalar.tag, YAML_STR_TAG) != 0) {
        return refuse(
            reader, event, "tags are not supported; quote a value that begins with !", err);
    }
    if (event->data.scalar.anchor != NULL && event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
        text[0] == '\0') {
        return refuse(
            reader, event, "an anchor without a value; quote a value that begins with &", err);
    }
    if (reader->has_joined && event->data.scalar.style != YAML_DOUBLE_QUOTED_SCALAR_STYLE &&
        strstr(text, "\\U00") != NULL) {
        return refuse(
            reader, event,
            "this value has a Unicode escape outside double quotes, but the file has escapes such "
            "as \\ud83d\\udc68 inside them; put this value in \"double quotes\" too",
            err);
    }
    if (strlen(text) != event->data.scalar.length) {
        return refuse(reader, event, "the text contains a zero byte", err);
    }
    if (event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && typographic(text) != NULL) {
        const struct node where = {.file = reader->file, .line = line_of(event)};

        if (reader->problems == NULL) {
            return refuse(reader, event, typographic(text), err);
        }
        problem_mistake(reader->problems, &where, "%s", typographic(text));
    }
    if (wants_key(reader)) {
        if (event->data.scalar.anchor != NULL) {
            return refuse(reader, event, "a key cannot have an anchor", err);
        }
        return take_key(reader, event, text, err);
    }
    if (event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && event->data.scalar.tag == NULL) {
        kind = tree_plain_kind(text);
    }
    node = tree_scalar(reader->tree, kind, kind == NODE_NULL ? "" : text);
    status = place(reader, event, node, err);
    return status == STATUS_OK ? add_anchor(reader, event, event->data.scalar.anchor, node, err)
                               : status;
}

static enum status take_alias(struct reader *reader, const yaml_event_t *event, struct err *err)
{
    const struct node *node = find_anchor(reader, (const char *)event->data.alias.anchor);

    if (node == NULL) {
        return refuse(
            reader, event, "an alias of an undefined anchor; quote a value that begins with *",
            err);
    }
    if (wants_key(reader)) {
        return refuse(reader, event, plain_key, err);
    }
    if (is_open(reader, node)) {
        return refuse(reader, event, "an alias of a value that contains the alias", err);
    }
    if (reader->depth + height_of(node) > TREE_DEPTH_MAX) {
        return refuse(reader, event, "nested too deeply; the limit is 24 levels", err);
    }
    /* The size of the tree is what keeps a small file from becoming a large one. */
    return place(reader, event, tree_copy(reader->tree, node), err);
}

static enum status take_begin(
    struct reader *reader, const yaml_event_t *event, bool is_map, struct err *err)
{
    const yaml_char_t *anchor =
        is_map ? event->data.mapping_start.anchor : event->data.sequence_start.anchor;
    struct node *node = NULL;
    enum status status = STATUS_OK;

    if (wants_key(reader)) {
        return refuse(reader, event, plain_key, err);
    }
    if (reader->depth == TREE_DEPTH_MAX) {
        return refuse(reader, event, "nested too deeply; the limit is 24 levels", err);
    }
    node = is_map ? tree_map(reader->tree) : tree_list(reader->tree);
    status = place(reader, event, node, err);
    if (status == STATUS_OK) {
        reader->into = node;
        reader->depth++;
        status = add_anchor(reader, event, anchor, node, err);
    }
    return status;
}

static enum status take_end(struct reader *reader, struct err *err)
{
    struct node *node = reader->into;

    ASSERT(node != NULL); /* The parser refuses an end without a beginning. */
    reader->into = node->parent;
    reader->depth--;
    return node->kind == NODE_MAP ? resolve_merges(reader, node, err) : STATUS_OK;
}

static enum status take_event(struct reader *reader, const yaml_event_t *event, struct err *err)
{
    switch (event->type) {
    case YAML_NO_EVENT:
    case YAML_STREAM_START_EVENT:
    case YAML_DOCUMENT_END_EVENT:
        return STATUS_OK;
    case YAML_DOCUMENT_START_EVENT:
        if (reader->documents++ > 0) {
            return refuse(reader, event, "more than one document", err);
        }
        return STATUS_OK;
    case YAML_STREAM_END_EVENT:
        reader->done = true;
        return STATUS_OK;
    case YAML_ALIAS_EVENT:
        return take_alias(reader, event, err);
    case YAML_SCALAR_EVENT:
        return take_scalar(reader, event, err);
    case YAML_SEQUENCE_START_EVENT:
        return take_begin(reader, event, false, err);
    case YAML_MAPPING_START_EVENT:
        return take_begin(reader, event, true, err);
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
        return take_end(reader, err);
    }
    return refuse(reader, event, "unknown YAML parser event", err);
}

/* The byte at which the parser stopped, if the line up to there is ASCII. `is_first` says whether
 * only spaces are before it. */
static char byte_at(const char *text, size_t length, const yaml_mark_t *mark, bool *is_first)
{
    const char *end = &text[length];
    const char *at = text;

    for (size_t line = 0; line < mark->line && at < end; at++) {
        line += *at == '\n' ? 1 : 0;
    }
    *is_first = true;
    if (mark->column >= (size_t)(end - at)) {
        return '\0';
    }
    for (size_t column = 0; column < mark->column; column++) {
        *is_first = *is_first && at[column] == ' ';
    }
    return at[mark->column];
}

/* What libyaml says, and what people have to change most often. */
struct meaning {
    const char *problem;
    bool is_before; /* The mistake is in the line that the parser had begun with. */
    const char *why;
};

static const struct meaning meanings[] = {
    {"found invalid Unicode character escape",   false,
     "this escape is not a valid character, or is half of a surrogate pair; write the character "
     "itself"                                                                                                       },
    {"mapping values are not allowed",           false,
     "unexpected ':'; quote a value that contains \": \", or fix the indentation"                                   },
    {"could not find expected ':'",              true,
     "this line should be \"key: value\", with a space after the ':'"                                               },
    {"found unexpected end of stream",           true,  "the quote that begins here is not closed"                  },
    {"did not find expected ',' or '}'",         true,
     "the { in this line is not closed, or a value after it needs quotes"                                           },
    {"did not find expected ',' or ']'",         true,
     "the [ in this line is not closed, or a value after it needs quotes"                                           },
    {"did not find expected '-' indicator",      false,
     "this line is not indented like the items of the list above it"                                                },
    {"did not find expected node content",       false, "a value or a closing bracket is missing here"              },
    {"found character that cannot start any to", false,
     "a value that begins with this character must be quoted"                                                       },
    {"did not find expected alphabetic or num",  false, /* A password that is hidden by stars. */
     "a value that begins with this character must be quoted"},
    {"did not find expected comment or line br", false,
     "a value that begins with this character must be quoted"                                                       },
    {"block sequence entries are not allowed",   false,
     "a list must begin on a new line below its key; quote a value that begins with -"                              },
};

static const struct meaning badly_indented = {
    .why = "this line is not indented like the others in its section"};
static const struct meaning goes_on = {
    .why = "unexpected text after the end of a value; quote the whole value"};

static const struct meaning *find_meaning(const char *problem, bool is_first)
{
    if (text_starts_with(problem, "did not find expected key")) {
        return is_first ? &badly_indented : &goes_on;
    }
    for (size_t i = 0; i < ARRAY_SIZE(meanings); i++) {
        if (text_starts_with(problem, meanings[i].problem)) {
            return &meanings[i];
        }
    }
    return NULL;
}

/* The line of the first key whose ':' is followed by the space of a web page; 0: there is none.
 * libyaml then sees no key, and complains some lines later. */
static unsigned line_of_hard_space(const char *text, size_t length)
{
    unsigned line = 1;

    for (size_t i = 0; i + 2 < length; i++) {
        line += text[i] == '\n' ? 1 : 0;
        if (memcmp(&text[i], ":\xc2\xa0", 3) == 0) {
            return line;
        }
    }
    return 0;
}

/* The first line with a statement or a remark of Jinja, which Ansible uses; 0: there is none. */
static unsigned line_of_template(const char *text, size_t length)
{
    unsigned line = 1;
    bool is_remark = false;

    for (size_t i = 0; i + 2 < length; i++) {
        is_remark = text[i] == '#' || (is_remark && text[i] != '\n');
        line += text[i] == '\n' ? 1 : 0;
        if (!is_remark && text[i] == '{' && (text[i + 1] == '%' || text[i + 1] == '#') &&
            strchr(" -+", text[i + 2]) != NULL) {
            return line;
        }
    }
    return 0;
}

/* libyaml decodes the bytes ahead of the parser, and tells only the offset of a wrong one. */
static enum status encoding_err(
    const struct reader *reader, const yaml_parser_t *parser, const char *text, size_t length,
    struct err *err)
{
    const char *file = reader->file == NULL ? "YAML" : reader->file;
    const size_t offset = parser->problem_offset < length ? parser->problem_offset : length;
    unsigned line = 1;

    for (size_t i = 0; i < offset; i++) {
        line += text[i] == '\n' ||
                (text[i] == '\r' && i + 1 < length && text[i + 1] != '\n' && text[i + 1] != '\0');
    }
    if (parser->problem != NULL && text_starts_with(parser->problem, "control characters")) {
        return ERR(
            err, INVALID,
            "%s:%u: unexpected control character 0x%02x; remove it, or save the file as UTF-8",
            file, line, (unsigned)parser->problem_value);
    }
    return ERR(
        err, INVALID,
        "%s:%u: this line has a character that is not valid UTF-8, perhaps Windows-1252; save the "
        "file as UTF-8",
        file, line);
}

static enum status parser_err(
    const struct reader *reader, const yaml_parser_t *parser, const char *text, size_t length,
    struct err *err)
{
    const unsigned hard_space = line_of_hard_space(text, length);
    const unsigned template = line_of_template(text, length);
    const struct meaning *meaning;
    bool is_first;

    if (parser->error == YAML_READER_ERROR) {
        return encoding_err(reader, parser, text, length, err);
    }
    if (template != 0) {
        return ERR(
            err, INVALID,
            "%s:%u: this file is a template, for example for Ansible; render it first, and use the "
            "result",
            reader->file == NULL ? "YAML" : reader->file, template);
    }
    if (hard_space != 0) {
        return ERR(
            err, INVALID,
            "%s:%u: ':' is followed by a special space character; use an ordinary space",
            reader->file == NULL ? "YAML" : reader->file, hard_space);
    }
    if (byte_at(text, length, &parser->problem_mark, &is_first) == '\t') {
        return ERR(
            err, INVALID, "%s:%u: this line contains a tab; YAML must be indented with spaces",
            reader->file == NULL ? "YAML" : reader->file, (unsigned)parser->problem_mark.line + 1);
    }
    if (byte_at(text, length, &parser->problem_mark, &is_first) == '`' && is_first) {
        return ERR(
            err, INVALID,
            "%s:%u: this line is left over from the page that the text was copied from; remove it",
            reader->file == NULL ? "YAML" : reader->file, (unsigned)parser->problem_mark.line + 1);
    }
    meaning = parser->problem == NULL ? NULL : find_meaning(parser->problem, is_first);
    if (meaning != NULL) {
        return ERR(
            err, INVALID, "%s:%u: not valid YAML: %s", reader->file == NULL ? "YAML" : reader->file,
            (unsigned)(meaning->is_before ? parser->context_mark : parser->problem_mark).line + 1,
            meaning->why);
    }
    return ERR(
        err, INVALID, "%s:%u: not valid YAML: %s%s%s", reader->file == NULL ? "YAML" : reader->file,
        (unsigned)parser->problem_mark.line + 1,
        parser->problem == NULL ? "unreadable" : parser->problem,
        parser->context == NULL ? "" : ", ", parser->context == NULL ? "" : parser->context);
}

/* --- JSON writes a letter above U+FFFF as a pair, "\ud83d\udc68". libyaml refuses that. --- */

#define HALF_BYTES 6 /* Of "\ud83d". */

/* The ten bits of the half at `at`, if its range begins at `first`; else -1. */
static long read_half(const char *at, long first)
{
    char digits[5] = {at[2], at[3], at[4], at[5], '\0'};
    const long bits = strtol(digits, NULL, 16) - first;

    return at[0] == '\\' && at[1] == 'u' && bits >= 0 && bits < 0x400 ? bits : -1;
}

/* Copies the text, and writes each pair as YAML does: "\U0001F468". Returns the new length. */
static size_t join_pairs(const char *text, size_t length, char *joined)
{
    size_t used = 0;

    for (size_t i = 0; i < length;) {
        const bool has_room = text[i] == '\\' && length - i >= (size_t)2 * HALF_BYTES;
        const long high = has_room ? read_half(&text[i], 0xd800) : -1;
        const long low = high >= 0 ? read_half(&text[i + HALF_BYTES], 0xdc00) : -1;

        if (low >= 0) {
            used += (size_t)snprintf(
                &joined[used], length - used, "\\U%08lX",
                (unsigned long)(0x10000 + high * 0x400 + low));
            i += (size_t)2 * HALF_BYTES;
            continue;
        }
        if (has_room && text[i + 1] == '\\') {
            joined[used++] = text[i++]; /* The second one begins no escape. */
        }
        joined[used++] = text[i++];
    }
    return used;
}

/* Outside of double quotes a pair is plain text. So only libyaml knows whether there is one. */
static bool has_refused_escape(const char *text, size_t length)
{
    yaml_parser_t parser;
    yaml_token_t token;
    bool goes_further = true;
    bool is_so;

    if (memchr(text, '\\', length) == NULL || yaml_parser_initialize(&parser) == 0) {
        return false;
    }
    yaml_parser_set_input_string(&parser, (const unsigned char *)text, length);
    /* The scanner is slow in a text that is nested very deep. The parser will refuse that. */
    while (goes_further && yaml_parser_scan(&parser, &token) != 0) {
        goes_further = token.type != YAML_STREAM_END_TOKEN && parser.flow_level <= 2048;
        yaml_token_delete(&token);
    }
    is_so = parser.problem != NULL && text_starts_with(parser.problem, "found invalid Unicode");
    yaml_parser_delete(&parser);
    return is_so;
}

enum status tree_yaml_parse(
    struct tree *tree, const char *text, size_t length, const char *file, struct node **root,
    struct err *err)
{
    return tree_yaml_parse_settings(tree, text, length, file, root, NULL, err);
}

enum status tree_yaml_parse_settings(
    struct tree *tree, const char *text, size_t length, const char *file, struct node **root,
    struct problems *problems, struct err *err)
{
    struct reader reader = {.tree = tree, .problems = problems, .file = file};
    enum status status = STATUS_OK;
    char *joined = NULL;
    yaml_parser_t parser;

    *root = NULL;
    if (yaml_parser_initialize(&parser) == 0) {
        return ERR(err, FULL, "out of memory for the YAML parser");
    }
    if (has_refused_escape(text, length)) {
        joined = malloc(length);
        ASSERT(joined != NULL);
        length = join_pairs(text, length, joined);
        text = joined;
        reader.has_joined = true;
    }
    yaml_parser_set_input_string(&parser, (const unsigned char *)text, length);
    while (status == STATUS_OK && !reader.done) {
        yaml_event_t event;

        if (yaml_parser_parse(&parser, &event) == 0) {
            status = parser_err(&reader, &parser, text, length, err);
            break;
        }
        status = take_event(&reader, &event, err);
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&parser);
    free(joined);
    if (status == STATUS_OK && (reader.root == NULL || reader.root->kind == NODE_NULL)) {
        reader.root = tree_map(tree);
    }
    if (status == STATUS_OK && tree_full(tree)) {
        status = full(&reader, err);
    }
    if (status == STATUS_OK) {
        *root = reader.root;
    }
    return status;
}

static int write_text(void *data, unsigned char *buffer, size_t size)
{
    text_add_bytes(data, (const char *)buffer, size);
    return 1;
}

static bool emit_scalar(yaml_emitter_t *emitter, const char *text, yaml_scalar_style_t style)
{
    /* It copies the text, but says so with `const` only since version 0.2.3. */
    const union {
        const char *text;
        yaml_char_t *bytes;
    } value = {text};
    yaml_event_t event;

    return yaml_scalar_event_initialize(
               &event, NULL, NULL, value.bytes, (int)strlen(text), 1, 1, style) != 0 &&
           yaml_emitter_emit(emitter, &event) != 0;
}

/* Written plainly, some texts would be read back as a number or a truth value, or be refused. */
static bool emit_text(yaml_emitter_t *emitter, const char *text)
{
    const bool quote = plain_is_not_text(text) || typographic(text) != NULL;

    return emit_scalar(
        emitter, text, quote ? YAML_SINGLE_QUOTED_SCALAR_STYLE : YAML_ANY_SCALAR_STYLE);
}

static bool emit_value(yaml_emitter_t *emitter, const struct node *node)
{
    if (node->kind == NODE_STRING) {
        return emit_text(emitter, node->text);
    }
    return emit_scalar(
        emitter, node->kind == NODE_NULL ? "null" : node->text,
        node->kind == NODE_NULL ? YAML_PLAIN_SCALAR_STYLE : YAML_ANY_SCALAR_STYLE);
}

static bool emit_branch(yaml_emitter_t *emitter, const struct node *node, bool leaving)
{
    yaml_event_t event;
    int made = 0;

    if (node->kind == NODE_MAP) {
        made = leaving ? yaml_mapping_end_event_initialize(&event)
                       : yaml_mapping_start_event_initialize(
                             &event, NULL, NULL, 1, YAML_BLOCK_MAPPING_STYLE);
    } else {
        made = leaving ? yaml_sequence_end_event_initialize(&event)
                       : yaml_sequence_start_event_initialize(
                             &event, NULL, NULL, 1, YAML_BLOCK_SEQUENCE_STYLE);
    }
    return made != 0 && yaml_emitter_emit(emitter, &event) != 0;
}

static bool emit_document(yaml_emitter_t *emitter, bool begin)
{
    yaml_event_t event;

    if (begin) {
        return yaml_stream_start_event_initialize(&event, YAML_UTF8_ENCODING) != 0 &&
               yaml_emitter_emit(emitter, &event) != 0 &&
               yaml_document_start_event_initialize(&event, NULL, NULL, NULL, 1) != 0 &&
               yaml_emitter_emit(emitter, &event) != 0;
    }
    return yaml_document_end_event_initialize(&event, 1) != 0 &&
           yaml_emitter_emit(emitter, &event) != 0 &&
           yaml_stream_end_event_initialize(&event) != 0 && yaml_emitter_emit(emitter, &event) != 0;
}

static bool emit_tree(yaml_emitter_t *emitter, const struct node *root)
{
    bool ok = emit_document(emitter, true);
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (ok && tree_walk_next(&walk)) {
        const struct node *node = walk.node;

        if (node != root && node->key != NULL && !walk.leaving) {
            ok = emit_text(emitter, node->key);
        }
        if (node->kind == NODE_MAP || node->kind == NODE_LIST) {
            ok = ok && emit_branch(emitter, node, walk.leaving);
        } else {
            ok = ok && emit_value(emitter, node);
        }
    }
    return ok && emit_document(emitter, false);
}

enum status tree_yaml_print(const struct node *root, struct text *out, struct err *err)
{
    enum status status = STATUS_OK;
    yaml_emitter_t emitter;

    if (yaml_emitter_initialize(&emitter) == 0) {
        return ERR(err, FULL, "out of memory for the YAML writer");
    }
    yaml_emitter_set_output(&emitter, write_text, out);
    yaml_emitter_set_unicode(&emitter, 1);
    yaml_emitter_set_width(&emitter, -1);
    if (!emit_tree(&emitter, root)) {
        status =
            ERR(err, INVALID, "could not write YAML: %s",
                emitter.problem == NULL ? "unknown reason" : emitter.problem);
    } else if (text_overflowed(out)) {
        status = ERR(err, FULL, "the YAML text is longer than %zu bytes", out->size);
    }
    yaml_emitter_delete(&emitter);
    return status;
}

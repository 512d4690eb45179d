#include "conf/sample.h"

#include <string.h>

#include "base/assert.h"
#include "base/name.h"
#include "conf/table.h"
#include "conf/tree.h"

struct writer {
    struct text *out;
    const struct sample_value *values; /* NULL: every key is written. */
    size_t value_count;
    char section[TREE_PATH_MAX]; /* The one that is open, as a dotted path. */
};

/* What a node cannot do without, and what hardly anybody does without. */
static bool is_set(const char *path)
{
    static const char *const paths[] = {
        "scope",
        "name",
        "restapi.listen",
        "restapi.connect_address",
        "raft.self_addr",
        "raft.partner_addrs",
        "raft.data_dir",
        "raft.password",
        "bootstrap.dcs.ttl",
        "bootstrap.initdb",
        "bootstrap.pg_hba",
        "postgresql.listen",
        "postgresql.connect_address",
        "postgresql.data_dir",
        "postgresql.authentication.superuser.username",
        "postgresql.authentication.superuser.password",
        "postgresql.authentication.replication.username",
        "postgresql.authentication.replication.password",
    };

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        if (text_equal(paths[i], path)) {
            return true;
        }
    }
    return false;
}

static void indent(struct text *out, size_t depth)
{
    for (size_t i = 0; i < depth; i++) {
        text_add(out, "  ");
    }
}

/* How much of `path` is a section that is open already; 0 if none of it. */
static size_t shared_length(const char *section, const char *path)
{
    size_t shared = 0;

    for (size_t i = 0;; i++) {
        const bool section_ends = section[i] == '\0' || section[i] == '.';

        if (section_ends && path[i] == '.') {
            shared = i + 1;
        }
        if (section[i] == '\0' || section[i] != path[i]) {
            return shared;
        }
    }
}

static size_t depth_of(const char *path, size_t length)
{
    size_t depth = 0;

    for (size_t i = 0; i < length; i++) {
        depth += path[i] == '.';
    }
    return depth;
}

/* Opens the sections that lead to `path`; returns the depth of its last part. */
static size_t open_sections(struct writer *writer, const char *path)
{
    size_t at = shared_length(writer->section, path);
    const char *dot = strchr(path + at, '.');

    while (dot != NULL) {
        const size_t depth = depth_of(path, at);

        if (depth == 0) {
            text_add(writer->out, "\n");
        }
        indent(writer->out, depth);
        text_add_bytes(writer->out, path + at, (size_t)(dot - path) - at);
        text_add(writer->out, ":\n");
        at = (size_t)(dot - path) + 1;
        dot = strchr(path + at, '.');
    }
    text_copy_cut(writer->section, sizeof writer->section, path);
    writer->section[at == 0 ? 0 : at - 1] = '\0';
    return depth_of(path, at);
}

/* An example needs quotes if it begins with what begins something else than plain text in YAML. */
static bool wants_quotes(const struct conf_key *key, const char *value, const char *example)
{
    if (value != NULL) {
        return !conf_type_is_open(key->type);
    }
    return strchr("%@`&*!|>'\"{[#-", example[0]) != NULL &&
           (key->type == CONF_TYPE_TEXT || key->type == CONF_TYPE_SECRET ||
            key->type == CONF_TYPE_COMMAND || key->type == CONF_TYPE_FIELDS);
}

static void describe(struct writer *writer, const struct conf_key *key, size_t depth)
{
    const bool is_read = key->when != CONF_WHEN_IGNORED;
    const bool is_port = key->type == CONF_TYPE_ADDRESS || key->type == CONF_TYPE_LISTEN ||
                         key->type == CONF_TYPE_ADDRESSES;
    const char *between = "(";

    indent(writer->out, depth);
    text_addf(writer->out, "# %s ", key->sentence);
    if (key->range[0] != '\0') {
        text_addf(writer->out, "%s%s%s", between, is_port ? "default port " : "", key->range);
        between = "; ";
    }
    if (is_read && key->fallback != NULL) {
        text_addf(writer->out, "%sdefault %s", between, key->fallback);
        between = "; ";
    }
    text_addf(writer->out, "%s%s)\n", between, conf_when_text(key->when));
}

static const char *find_value(const struct writer *writer, const char *path)
{
    for (size_t i = 0; i < writer->value_count; i++) {
        if (text_equal(writer->values[i].path, path)) {
            return writer->values[i].value;
        }
    }
    return NULL;
}

/* A text that somebody has chosen may have any character. */
static void add_quoted(struct text *out, const char *value)
{
    text_add(out, "\"");
    for (; *value != '\0'; value++) {
        text_add(out, *value == '"' || *value == '\\' ? "\\" : "");
        text_add_bytes(out, value, 1);
    }
    text_add(out, "\"");
}

static void write_key(struct writer *writer, const struct conf_key *key, const char *prefix)
{
    const char *example = key->example != NULL ? key->example : key->fallback;
    const char *value;
    char path[TREE_PATH_MAX];
    struct text full;
    const char *name = NULL;
    size_t depth = 0;

    text_init(&full, path, sizeof path);
    text_addf(&full, "%s%s", prefix, key->path);
    value = find_value(writer, path);
    if (value == NULL && (example == NULL || (writer->values != NULL && !is_set(path)))) {
        return; /* A section, described by the keys in it; or a key that nobody wants here. */
    }
    depth = open_sections(writer, path);
    name = strrchr(path, '.') == NULL ? path : strrchr(path, '.') + 1;
    describe(writer, key, depth);
    indent(writer->out, depth);
    text_addf(writer->out, "%s%s: ", value != NULL || is_set(path) ? "" : "#", name);
    if (wants_quotes(key, value, example)) {
        add_quoted(writer->out, value != NULL ? value : example);
    } else {
        text_add(writer->out, value != NULL ? value : example);
    }
    text_add(writer->out, "\n");
}

static void write_table(struct writer *writer, enum conf_table_id id, const char *prefix)
{
    const struct conf_table table = conf_table(id);

    for (size_t i = 0; i < table.count; i++) {
        write_key(writer, &table.keys[i], prefix);
    }
}

/* The cluster-wide settings stand where a file has them: inside of bootstrap. */
static void write_local(struct writer *writer)
{
    const struct conf_table table = conf_table(CONF_TABLE_LOCAL);

    for (size_t i = 0; i < table.count; i++) {
        write_key(writer, &table.keys[i], "");
        if (text_equal(table.keys[i].path, "bootstrap.dcs")) {
            write_table(writer, CONF_TABLE_DYNAMIC, "bootstrap.dcs.");
        }
    }
}

static void write_all(struct writer *writer)
{
    write_local(writer);
    write_table(writer, CONF_TABLE_POSTGRESQL_LOCAL, "postgresql.");
    write_table(writer, CONF_TABLE_POSTGRESQL_BOTH, "postgresql.");
}

void sample_add_all(struct text *out)
{
    struct writer writer = {.out = out};

    text_add(
        out,
        "# All settings of a " PRODUCT_NAME
        " node. A setting that is commented out shows its default or\n"
        "# an example. The parentheses show the allowed values, the default, and when a change "
        "takes\n"
        "# effect: after a reload, after a restart of the daemon, or only in a new cluster.\n"
        "# Settings marked \"no effect\" are accepted for compatibility with Patroni; the comment\n"
        "# explains why they do nothing. " PRODUCT_NAME
        " --generate-sample-config prints this file.\n"
        "# Any password can be read from a file: specify password_file: PATH instead of password.\n"
        "\n");
    write_all(&writer);
}

void sample_add_filled(const struct sample_value values[], size_t count, struct text *out)
{
    struct writer writer = {.out = out, .values = values, .value_count = count};

    write_all(&writer);
}

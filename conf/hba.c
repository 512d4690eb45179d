#include "conf/hba.h"

#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/text.h"
#include "conf/value.h"

#define SPACES     " \t\r\n"
#define WORD_SIZE  256
#define LINE_SIZE  2048 /* What follows an access method does not matter. */
#define V4_BYTES   4
#define BITS_MAX   32u
#define BASE       10
#define BYTE_LIMIT 256ul

enum match {
    MATCH_NO,
    MATCH_YES,
    MATCH_PERHAPS,
};

struct word {
    char text[WORD_SIZE];
    bool is_quoted; /* Then it is a name, whatever it says. */
};

/* Takes the next word of a field, which is a list with commas. False at the end of the field. */
static bool take_word(const char **at, struct word *word)
{
    bool in_quotes = false;
    size_t length = 0;

    *word = (struct word){.is_quoted = **at == '"'};
    while (**at != '\0' && (in_quotes || strchr(SPACES ",#", **at) == NULL)) {
        if (**at == '"') {
            in_quotes = !in_quotes;
        } else if (length < WORD_SIZE - 1) {
            word->text[length++] = **at;
        }
        (*at)++;
    }
    if (**at == ',') {
        (*at)++;
        *at += strspn(*at, SPACES);
    }
    return length > 0 || word->is_quoted;
}

static bool is_end_of_field(const char *at)
{
    return *at == '\0' || strchr(SPACES "#", *at) != NULL;
}

typedef enum match word_match(const struct word *word, const char *wanted);

/* Goes through one field, and on to the next one. */
static enum match match_field(const char **at, word_match *matches, const char *wanted)
{
    enum match found = MATCH_NO;
    struct word word;

    while (!is_end_of_field(*at) && take_word(at, &word)) {
        const enum match match = matches(&word, wanted);

        found = found == MATCH_YES || match == MATCH_NO ? found : match;
    }
    *at += strspn(*at, SPACES);
    return found;
}

/* "all" does not mean replication. */
static enum match match_database(const struct word *word, const char *wanted)
{
    (void)wanted;
    if (!word->is_quoted && word->text[0] == '@') {
        return MATCH_PERHAPS;
    }
    return !word->is_quoted && text_equal(word->text, "replication") ? MATCH_YES : MATCH_NO;
}

static enum match match_user(const struct word *word, const char *wanted)
{
    if (!word->is_quoted && strchr("@+/", word->text[0]) != NULL) {
        return MATCH_PERHAPS;
    }
    return text_equal(word->text, wanted) || (!word->is_quoted && text_equal(word->text, "all"))
               ? MATCH_YES
               : MATCH_NO;
}

/* "10.0.0.1" and what may follow it; NULL if it is no such address. */
static const char *read_v4(const char *text, uint32_t *address)
{
    *address = 0;
    for (int i = 0; i < V4_BYTES; i++) {
        char *rest;
        const unsigned long byte = strtoul(text, &rest, BASE);

        if (rest == text || byte >= BYTE_LIMIT || (i < V4_BYTES - 1 && *rest != '.')) {
            return NULL;
        }
        *address = *address << 8 | (uint32_t)byte;
        text = i < V4_BYTES - 1 ? &rest[1] : rest;
    }
    return text;
}

static enum match match_range(uint32_t range, uint32_t mask, const char *host)
{
    uint32_t address;
    const char *rest;

    if (host == NULL) {
        const bool is_loopback = range >> 24 == 127 && mask != 0;

        return mask == 0 ? MATCH_YES : is_loopback ? MATCH_NO : MATCH_PERHAPS;
    }
    rest = read_v4(text_equal(host, "localhost") ? "127.0.0.1" : host, &address);
    if (rest == NULL || *rest != '\0') {
        return strchr(host, ':') != NULL ? MATCH_NO : MATCH_PERHAPS; /* IPv6, or a name. */
    }
    return (address & mask) == (range & mask) ? MATCH_YES : MATCH_NO;
}

static enum match match_word_of_address(const char *word, const char *host)
{
    if (text_equal(word, "all")) {
        return MATCH_YES;
    }
    if (text_equal(word, "samehost")) {
        return host != NULL && value_is_loopback(host) ? MATCH_YES : MATCH_NO;
    }
    if (text_equal(word, "::1") || text_starts_with(word, "::1/")) {
        return host != NULL && value_is_loopback(host) ? MATCH_PERHAPS : MATCH_NO;
    }
    if (strchr(word, ':') != NULL && host != NULL && strchr(host, ':') == NULL) {
        uint32_t address;

        return read_v4(host, &address) != NULL ? MATCH_NO : MATCH_PERHAPS;
    }
    return MATCH_PERHAPS; /* samenet, a name, IPv6. */
}

/* The address stands in one field, or in two: "10.0.0.0/24" or "10.0.0.0 255.255.255.0". */
static enum match match_address(const char **at, const char *host)
{
    uint32_t mask = UINT32_MAX;
    uint32_t range;
    struct word word;
    const char *rest;

    (void)take_word(at, &word);
    *at += strspn(*at, SPACES);
    rest = read_v4(word.text, &range);
    if (rest == NULL) {
        return match_word_of_address(word.text, host);
    }
    if (*rest == '/') {
        const unsigned long bits = strtoul(&rest[1], NULL, BASE);

        mask = bits == 0 ? 0 : UINT32_MAX << (BITS_MAX - (bits < BITS_MAX ? bits : BITS_MAX));
    } else if (read_v4(*at, &mask) != NULL) {
        (void)take_word(at, &word);
        *at += strspn(*at, SPACES);
    } else {
        mask = UINT32_MAX;
    }
    return match_range(range, mask, host);
}

static enum match least(enum match a, enum match b)
{
    if (a == MATCH_NO || b == MATCH_NO) {
        return MATCH_NO;
    }
    return a == MATCH_YES && b == MATCH_YES ? MATCH_YES : MATCH_PERHAPS;
}

/* "host" and its kin. Those of encryption depend on what the server offers. */
static enum match match_type(const struct word *type)
{
    if (text_equal(type->text, "host")) {
        return MATCH_YES;
    }
    return text_starts_with(type->text, "host") || text_starts_with(type->text, "include")
               ? MATCH_PERHAPS
               : MATCH_NO;
}

/* Whether the line is about this login, and if so, which method it has. */
static enum match match_line(
    const char *at, word_match *database, const char *user, const char *host, struct word *method)
{
    struct word word;
    enum match match;

    method->text[0] = '\0';
    at += strspn(at, SPACES);
    (void)take_word(&at, &word);
    at += strspn(at, SPACES);
    match = match_type(&word);
    if (match == MATCH_NO || text_starts_with(word.text, "include")) {
        return match;
    }
    match = least(match, match_field(&at, database, NULL));
    match = least(match, match_field(&at, match_user, user));
    match = least(match, match_address(&at, host));
    (void)take_word(&at, method);
    return match;
}

/* What the lines say up to now. */
struct hearing {
    const char *user;
    const char *host;
    bool is_unsure; /* A line before may have decided. */
    enum hba_answer answer;
};

/* The first line that matches decides: then it returns false. */
static bool hear(struct hearing *hearing, const char *line)
{
    struct word method;
    const enum match match =
        match_line(line, match_database, hearing->user, hearing->host, &method);
    const bool rejects = text_equal(method.text, "reject");

    if (match == MATCH_YES) {
        hearing->answer = !rejects ? HBA_LET_IN : hearing->is_unsure ? HBA_UNKNOWN : HBA_REFUSED;
    } else if (match == MATCH_PERHAPS && !rejects) {
        hearing->is_unsure = true;
        hearing->answer = HBA_UNKNOWN;
    }
    return match != MATCH_YES;
}

enum hba_answer hba_ask(const struct node *lines, const char *user, const char *host)
{
    struct hearing hearing = {.user = user, .host = host, .answer = HBA_REFUSED};

    for (const struct node *at = lines == NULL ? NULL : lines->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL && !hear(&hearing, at->text)) {
            break;
        }
    }
    return hearing.answer;
}

enum hba_answer hba_ask_file(const char *text, const char *user, const char *host)
{
    struct hearing hearing = {.user = user, .host = host, .answer = HBA_REFUSED};
    bool goes_on = true;

    while (goes_on && *text != '\0') {
        const size_t length = strcspn(text, "\n");
        char line[LINE_SIZE];
        struct text copy;

        text_init(&copy, line, sizeof line);
        text_add_bytes(&copy, text, length);
        goes_on = hear(&hearing, line);
        text += length + (text[length] == '\n' ? 1 : 0);
    }
    return hearing.answer;
}

static enum match match_all(const struct word *word, const char *wanted)
{
    (void)wanted;
    return !word->is_quoted && text_equal(word->text, "all") ? MATCH_YES : MATCH_NO;
}

const struct node *hba_find_method(
    const struct node *lines, const char *user, bool replicates, const char *host,
    const char *method)
{
    for (const struct node *line = lines == NULL ? NULL : lines->first; line != NULL;
         line = line->next) {
        struct word found;
        const enum match match =
            node_text(line) == NULL
                ? MATCH_NO
                : match_line(
                      line->text, replicates ? match_database : match_all, user, host, &found);

        if (match != MATCH_NO) {
            return text_equal(found.text, method) && match == MATCH_YES ? line : NULL;
        }
    }
    return NULL;
}

const char *hba_address(const char *host, char text[HBA_ADDRESS_SIZE])
{
    const bool is_v6 = strchr(host, ':') != NULL;
    const bool is_v4 = host[strspn(host, "0123456789.")] == '\0';
    struct text out;

    text_init(&out, text, HBA_ADDRESS_SIZE);
    text_add(&out, host);
    text_add(&out, is_v6 ? "/128" : is_v4 ? "/32" : "");
    return text;
}

/* --- The form of a line. --- */

static bool is_one_of(const char *word, const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (text_equal(word, words[i])) {
            return true;
        }
    }
    return false;
}

static void skip_field(const char **at)
{
    struct word word;

    while (!is_end_of_field(*at) && take_word(at, &word)) {
    }
    *at += strspn(*at, SPACES);
}

/* False if the address has no mask, or a mask too many. */
static bool check_address(const char **at, struct text *why)
{
    const char *slash;
    uint32_t ignored;
    struct word word;

    (void)take_word(at, &word);
    *at += strspn(*at, SPACES);
    slash = strchr(word.text, '/');
    if (slash != NULL && strchr(word.text, ':') == NULL && read_v4(word.text, &ignored) != slash) {
        text_addf(why, "\"%s\" is no address; only a number can have a mask", word.text);
        return false;
    }
    if (slash == NULL && read_v4(word.text, &ignored) != NULL) {
        if (read_v4(*at, &ignored) == NULL) {
            text_addf(why, "\"%s\" needs a mask, such as %s/32", word.text, word.text);
            return false;
        }
        skip_field(at);
    }
    return true;
}

static void check_method(const char *at, struct text *why)
{
    static const char *const methods[] = {
        "trust", "reject", "scram-sha-256", "md5",  "password", "gss", "sspi",  "ident",
        "peer",  "ldap",   "radius",        "cert", "pam",      "bsd", "oauth",
    };
    struct word word;

    (void)take_word(&at, &word);
    if (!is_one_of(word.text, methods, ARRAY_SIZE(methods))) {
        text_addf(why, "\"%s\" is no method; give one such as scram-sha-256", word.text);
        return;
    }
    for (at += strspn(at, SPACES); !is_end_of_field(at); at += strspn(at, SPACES)) {
        const char *option = at;
        const size_t length = strcspn(at, SPACES);

        skip_field(&at);
        if (memchr(option, '=', length) == NULL) {
            text_addf(why, "nothing can follow the method but options such as map=x");
            return;
        }
    }
}

static bool has_several_lines(const char *text)
{
    const char *end = text + strcspn(text, "\n");

    return end[strspn(end, SPACES)] != '\0';
}

/* What is wrong with a line, and what would be right; nothing if it looks good. */
static void find_fault(const char *at, struct text *why)
{
    static const char *const types[] = {"local",     "host",       "hostssl",
                                        "hostnossl", "hostgssenc", "hostnogssenc"};
    struct word type;

    at += strspn(at, SPACES);
    if (*at == '\0' || *at == '#' || strchr(at, '\\') != NULL || has_several_lines(at) ||
        text_starts_with(at, "include")) {
        return;
    }
    (void)take_word(&at, &type);
    at += strspn(at, SPACES);
    if (!is_one_of(type.text, types, ARRAY_SIZE(types))) {
        text_addf(why, "\"%s\" is no kind of connection; begin with local or host", type.text);
        return;
    }
    skip_field(&at); /* The databases. */
    skip_field(&at); /* The users. */
    if (text_equal(type.text, "local") || check_address(&at, why)) {
        check_method(at, why);
    }
}

void hba_check_form(const struct node *root, bool is_new, struct problems *problems)
{
    static const char *const paths[] = {
        "bootstrap.pg_hba",          "bootstrap.dcs.postgresql.pg_hba",
        "postgresql.pg_hba",         "postgresql.pg_hba_primary",
        "postgresql.pg_hba_replica", "postgresql.pg_hba_standby_leader",
    };

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        const struct node *lines = tree_get(root, paths[i]);
        const struct node *at = lines == NULL ? NULL : lines->first;

        for (; at != NULL; at = at->next) {
            char fault[200];
            struct text why;

            text_init(&why, fault, sizeof fault);
            if (node_text(at) != NULL) {
                find_fault(at->text, &why);
            }
            if (why.length > 0) {
                (is_new ? problem_mistake
                        : problem_warning)(problems, at, "PostgreSQL refuses this line: %s", fault);
            }
        }
    }
}

/* --- The settings of a node. --- */

const struct node *hba_lines(const struct conf_postgresql *postgresql)
{
    return postgresql->pg_hba_primary != NULL ? postgresql->pg_hba_primary : postgresql->pg_hba;
}

/* Those with which a new cluster begins. */
static const struct node *first_lines(const struct conf *conf)
{
    const struct node *lines = tree_get(conf->root, "bootstrap.dcs.postgresql.pg_hba");

    return lines != NULL ? lines : conf->bootstrap.pg_hba;
}

/* The addresses of the partners are those of their PostgreSQL, too, if this node has only one. */
static void find_refused(
    const struct conf *conf, const struct node *lines, const char *user, struct text *hosts)
{
    const struct conf_addresses *partners = &conf->raft.partner_addrs;

    if (!text_equal(conf->raft.self_addr.host, conf->postgresql.connect_address.host)) {
        text_add(hosts, hba_ask(lines, user, NULL) == HBA_REFUSED ? "another machine" : "");
        return;
    }
    for (uint32_t i = 0; i < partners->count; i++) {
        const char *host = partners->items[i].host;
        const bool is_again = i > 0 && text_equal(host, partners->items[i - 1].host);

        if (!is_again && hba_ask(lines, user, host) == HBA_REFUSED) {
            text_addf(hosts, "%s%s", hosts->length == 0 ? "" : ", ", host);
        }
    }
}

/* False for a line that may let somebody in from another machine without a password. */
static bool wants_password(const char *at)
{
    static const char *const methods[] = {"scram-sha-256", "md5", "password", "reject"};
    struct word word;

    at += strspn(at, SPACES);
    (void)take_word(&at, &word);
    at += strspn(at, SPACES);
    if (match_type(&word) == MATCH_NO) {
        return true;
    }
    skip_field(&at); /* The databases. */
    skip_field(&at); /* The users. */
    return match_address(&at, NULL) == MATCH_NO ||
           (take_word(&at, &word) && is_one_of(word.text, methods, ARRAY_SIZE(methods)));
}

/* Nothing else shows this before the first failover. Without a password for replication, people see
 * at once that there are no replicas. */
static void check_rewind_user(
    const struct conf *conf, const struct node *lines, struct problems *problems)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const char *password = postgresql->rewind_user.password;

    if (lines == NULL || postgresql->replication.password == NULL ||
        (password != NULL && password[0] != '\0')) {
        return;
    }
    for (const struct node *at = lines->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL && !wants_password(at->text)) {
            return;
        }
    }
    problem_warning(
        problems, tree_get(conf->root, "postgresql.authentication"),
        "\"%s\" has no password, and pg_hba wants one from other nodes, so an old primary cannot "
        "be rewound; give it a password",
        postgresql->rewind_user.username);
}

void hba_check(const struct conf *conf, bool is_new, struct problems *problems)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const char *user = postgresql->replication.username;
    const struct node *lines = hba_lines(postgresql);
    char refused[200];
    struct text hosts;

    if (lines == NULL && is_new && conf->bootstrap.present &&
        text_equal(conf->bootstrap.method, "initdb") &&
        !value_is_loopback(postgresql->connect_address.host)) {
        lines = first_lines(conf); /* What initdb adds is for this machine alone. */
    } else if (lines == NULL) {
        return; /* A file that is there already has them. */
    }
    if (user == NULL || conf->raft.partner_addrs.count == 0 ||
        tree_child_nocase(postgresql->parameters, "hba_file") != NULL) {
        return;
    }
    check_rewind_user(conf, lines, problems);
    text_init(&hosts, refused, sizeof refused);
    find_refused(conf, lines, user, &hosts);
    if (hosts.length == 0) {
        return;
    }
    if (lines == NULL) {
        problem_notice(
            problems, NULL,
            "bootstrap.pg_hba: missing, so a new cluster lets no replica in from %s; " HBA_EXAMPLE,
            refused, user, "ADDRESS/32");
    } else {
        problem_warning(
            problems, lines, "lets no replica in from %s; " HBA_EXAMPLE, refused, user,
            "ADDRESS/32");
    }
}

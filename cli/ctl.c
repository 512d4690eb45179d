#include "cli/ctl.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/name.h"
#include "base/url.h"
#include "cli/kit/place_sys.h"
#include "cli/member.h"
#include "cli/output/visible.h"
#include "cli/prompt_sys.h"
#include "conf/secrets.h"
#include "conf/tree_json.h"
#include "findings/older.h"

#define TREE_BYTES  ((size_t)96 << 20) /* Touched only as far as it is used. */
#define ERROR_BYTES ((size_t)64 << 10)
#define TEXT_BYTES  ((size_t)8 << 20)

/* Every address that is learnt names its scheme and port. */
#define NO_SCHEME "http"
#define NO_PORT   "8008"

/* How long the node on this machine may need to learn of a change. */
#define LAG_TRIES   20
#define LAG_PAUSE_S 0.05

#define URL_SIZE ((size_t)2 * NODES_URL_SIZE)

enum status ctl_create(struct ctl **ctl, struct err *err)
{
    struct ctl *made = calloc(1, sizeof *made);

    *ctl = made;
    if (made == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    made->tree_memory = malloc(TREE_BYTES);
    made->text_memory = malloc(TEXT_BYTES);
    if (made->tree_memory == NULL || made->text_memory == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    tree_init(&made->tree, made->tree_memory, TREE_BYTES);
    text_init(&made->text, made->text_memory, TEXT_BYTES);
    return STATUS_OK;
}

void ctl_destroy(struct ctl *ctl)
{
    if (ctl == NULL) {
        return;
    }
    client_destroy(ctl->client);
    free(ctl->text_memory);
    free(ctl->tree_memory);
    free(ctl);
}

enum status ctl_configure(
    struct ctl *ctl, const char *path, const char *hosts, bool insecure, struct err *err)
{
    const struct settings *settings = &ctl->settings;
    struct client_settings client;
    enum status status = settings_read(&ctl->tree, path, hosts, &ctl->settings, &ctl->nodes, err);

    if (status != STATUS_OK) {
        return status;
    }
    ctl->scope = settings->scope;
    client = settings_of_client(settings);
    client.insecure = client.insecure || insecure;
    return client_create(&client, &ctl->client, err);
}

const char *ctl_answer_text(struct client_answer *answer)
{
    while (answer->length > 0 && strchr("\r\n ", answer->body[answer->length - 1]) != NULL) {
        answer->body[--answer->length] = '\0';
    }
    return answer->body;
}

enum answer_code ctl_answer_code(struct client_answer *answer)
{
    return answer->meaning[0] != '\0' ? answer_code_find(answer->meaning)
                                      : older_answer_code(ctl_answer_text(answer));
}

static enum status join_url(const char *base, const char *path, char url[URL_SIZE], struct err *err)
{
    struct text text;

    text_init(&text, url, URL_SIZE);
    text_addf(&text, "%s%s", base, path);
    return text_overflowed(&text) ? ERR(err, INVALID, "%s: the address is too long", base)
                                  : STATUS_OK;
}

static bool is_on_this_machine(const char *url)
{
    char host[NODES_URL_SIZE];
    char address[NODES_URL_SIZE];

    return nodes_bare_host(url, host, sizeof host) &&
           place_find_address(host, address, sizeof address) && place_is_here(address);
}

/* What a GET has brought. */
struct reading {
    struct node *root;
    char etag[CLIENT_ETAG_SIZE];
    long code;
    bool is_masked;
};

static enum status get(
    struct ctl *ctl, const char *base, const char *path, bool with_login, struct reading *reading,
    struct err *err)
{
    char url[URL_SIZE];
    const struct client_request request = {
        .method = "GET", .url = url, .with_login = with_login, .timeout_ms = CTL_QUERY_MS};
    struct client_answer answer = {0};
    enum status status = join_url(base, path, url, err);

    *reading = (struct reading){.root = NULL};
    if (status != STATUS_OK) {
        return status;
    }
    status = client_call(ctl->client, &request, &answer, err);
    if (status != STATUS_OK) {
        goto out;
    }
    reading->code = answer.code;
    if (answer.code != 200) {
        status = ERR(err, REFUSED, "%s: %ld %s", url, answer.code, ctl_answer_text(&answer));
        goto out;
    }
    memcpy(reading->etag, answer.etag, sizeof answer.etag);
    reading->is_masked = answer_code_find(answer.meaning) == ANSWER_MASKED;
    status = tree_json_parse(&ctl->tree, answer.body, answer.length, &reading->root, err);
    if (status != STATUS_OK) {
        err_add_context(err, "%s", url);
    }

out:
    client_answer_deinit(&answer);
    return status;
}

/* False if no node on this machine, other than `base`, answers without masks. */
static bool get_here(struct ctl *ctl, const char *base, const char *path, struct reading *reading)
{
    struct err ignored; /* The masked answer stays. */

    for (uint32_t i = 0; i < ctl->nodes.count; i++) {
        const char *url = ctl->nodes.urls[i];

        if (!text_equal(url, base) && is_on_this_machine(url) &&
            get(ctl, url, path, false, reading, &ignored) == STATUS_OK && !reading->is_masked) {
            return true;
        }
    }
    return false;
}

/* The node on this machine comes before the login, so that no secret crosses the network. It may be
 * a moment behind `base`, or cut off, so its answer counts only if it has the same version. */
static enum status get_unmasked(
    struct ctl *ctl, const char *base, const char *path, struct reading *reading, struct err *err)
{
    const char *username = ctl->settings.username;
    enum status status = get(ctl, base, path, false, reading, err);

    for (int tries = 0;
         status == STATUS_OK && reading->is_masked && !ctl->accepts_masks && tries < LAG_TRIES;
         tries++) {
        struct reading own;
        const bool has_own = get_here(ctl, base, path, &own);

        if (has_own && text_equal(own.etag, reading->etag)) {
            *reading = own;
            break;
        }
        if (username != NULL && username[0] != '\0') {
            return get(ctl, base, path, true, reading, err);
        }
        if (!has_own || !prompt_pause(LAG_PAUSE_S)) {
            break;
        }
        status = get(ctl, base, path, false, reading, err);
    }
    return status;
}

/* `root` and `etag` stay as they are after a failure. */
static enum status hand_out(
    enum status status, const struct reading *reading, struct node **root, char *etag)
{
    if (status == STATUS_OK) {
        *root = reading->root;
        if (etag != NULL) {
            memcpy(etag, reading->etag, sizeof reading->etag);
        }
    }
    return status;
}

enum status ctl_get_at(
    struct ctl *ctl, const char *base, const char *path, struct node **root, char *etag,
    struct err *err)
{
    struct reading reading;

    return hand_out(get_unmasked(ctl, base, path, &reading, err), &reading, root, etag);
}

enum status ctl_get_guarded(
    struct ctl *ctl, const char *base, const char *path, struct node **root, bool *is_forbidden,
    struct err *err)
{
    struct reading reading;
    const enum status status = get(ctl, base, path, false, &reading, err);

    *is_forbidden = reading.code == 403;
    return hand_out(status, &reading, root, NULL);
}

long ctl_health(struct ctl *ctl, const char *base, const char *path)
{
    char url[URL_SIZE];
    const struct client_request request = {
        .method = "OPTIONS", .url = url, .timeout_ms = CTL_QUERY_MS};
    struct client_answer answer = {0};
    struct err err;
    long code = 0;

    if (join_url(base, path, url, &err) == STATUS_OK &&
        client_call(ctl->client, &request, &answer, &err) == STATUS_OK) {
        code = answer.code;
    }
    client_answer_deinit(&answer);
    return code;
}

static enum status get_from_any(
    struct ctl *ctl, const char *path, struct reading *reading, struct err *err)
{
    enum status status = ERR(err, NOT_FOUND, "no node address is known");
    bool was_answered = false;

    for (uint32_t i = 0; status != STATUS_OK && i < ctl->nodes.count; i++) {
        struct err one;
        const enum status result = get_unmasked(ctl, ctl->nodes.urls[i], path, reading, &one);

        /* A node that says why it cannot answer tells more than one that is down. */
        if (result != STATUS_IO || !was_answered) {
            status = result;
            *err = one;
        }
        was_answered = was_answered || result != STATUS_IO;
    }
    if (status != STATUS_OK && ctl->settings.no_nodes && ctl->settings.path != NULL) {
        err_add_context(
            err,
            "%s lists no nodes (set ctl.hosts there, or use -d HOST), and none was found on this "
            "machine",
            ctl->settings.path);
    } else if (status != STATUS_OK && ctl->settings.no_nodes) {
        err_add_context(
            err, "no settings file lists the nodes (use -c FILE or -d HOST), and none was found on "
                 "this machine");
    }
    if (status != STATUS_OK && ctl->nodes.count > 1 && !was_answered) {
        err_add_context(err, "none of the %u nodes responded; last error", ctl->nodes.count);
    }
    return status;
}

enum status ctl_get(
    struct ctl *ctl, const char *path, struct node **root, char *etag, struct err *err)
{
    struct reading reading = {.root = NULL};

    return hand_out(get_from_any(ctl, path, &reading, err), &reading, root, etag);
}

enum status ctl_get_config(struct ctl *ctl, struct node **config, bool *is_masked, struct err *err)
{
    struct reading reading = {.root = NULL};
    const enum status status = get_from_any(ctl, "/config", &reading, err);

    if (is_masked != NULL) {
        *is_masked = reading.is_masked;
    } else if (status == STATUS_OK && reading.is_masked) {
        return ERR(
            err, REFUSED,
            "this command requires the whole configuration, but its secrets are "
            "masked; " CTL_UNMASK);
    }
    return hand_out(status, &reading, config, NULL);
}

/* NULL if several nodes can be meant. */
static const char *find_own_url(const struct ctl *ctl)
{
    const char *found = NULL;
    uint32_t count = 0;

    if (ctl->settings.own_url[0] != '\0') {
        return ctl->settings.own_url;
    }
    for (uint32_t i = 0; i < ctl->nodes.count; i++) {
        if (is_on_this_machine(ctl->nodes.urls[i])) {
            found = ctl->nodes.urls[i];
            count++;
        }
    }
    return count == 1 ? found : NULL;
}

enum status ctl_choose_own_node(struct ctl *ctl, struct node **state, struct err *err)
{
    const char *wanted = ctl->settings.own_name;
    const char *url = find_own_url(ctl);
    const char *name;
    enum status status;

    if (url == NULL) {
        return ERR(
            err, INVALID,
            "this command acts on one node, and the settings do not identify one; specify -d HOST "
            "before the command, or that node's settings file with -c FILE");
    }
    memmove(ctl->nodes.urls[0], url, strlen(url) + 1);
    ctl->nodes.count = 1;
    status = ctl_get(ctl, "/state", state, NULL, err);
    if (status != STATUS_OK) {
        return status;
    }
    name = member_field(*state, "name");
    if (wanted[0] != '\0' && !text_equal(wanted, name)) {
        return ERR(
            err, INVALID,
            "the settings belong to \"%s\", but \"%s\" responds at %s; correct "
            "restapi.connect_address, or specify the node with -d HOST",
            wanted, name, ctl->nodes.urls[0]);
    }
    ctl->only_node = name;
    return STATUS_OK;
}

/* The base of the member's own API. */
static enum status member_base(
    const struct node *member, char base[NODES_URL_SIZE], struct err *err)
{
    const char *api_url = member_field(member, "api_url");

    if (!nodes_base(api_url, NO_SCHEME, NO_PORT, base)) {
        return ERR(
            err, NOT_FOUND, "the API address of member \"%s\" is not known",
            member_field(member, "name"));
    }
    return STATUS_OK;
}

enum status ctl_get_from(
    struct ctl *ctl, const struct node *member, const char *path, struct node **root,
    struct err *err)
{
    char base[NODES_URL_SIZE];
    enum status status = member_base(member, base, err);

    return status != STATUS_OK ? status : ctl_get_at(ctl, base, path, root, NULL, err);
}

static void learn_nodes(struct ctl *ctl, const struct node *cluster)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *leader = member_find_leader(cluster);
    const struct node *member = members == NULL ? NULL : members->first;

    for (; member != NULL; member = member->next) {
        nodes_add(&ctl->nodes, member_field(member, "api_url"), NO_SCHEME, NO_PORT);
    }
    /* One that the others do not hear may answer us, and can decide nothing. */
    if (leader != NULL && !text_equal(member_field(leader, "state"), "unknown")) {
        nodes_prefer(&ctl->nodes, member_field(leader, "api_url"), NO_SCHEME, NO_PORT);
    }
}

/* Most often the name of the cluster was left out, or stands in another place. */
static enum status refuse_name(
    const struct node *cluster, const char *name, const char *scope, struct err *err)
{
    if (member_find(cluster, name) != NULL) {
        return ERR(
            err, INVALID, "\"%s\" is a member, but this argument must be the cluster name \"%s\"",
            name, scope);
    }
    if (strchr(name, '=') != NULL) {
        return ERR(err, INVALID, "\"%s\" is not a cluster; use -s %s", name, name);
    }
    return ERR(err, INVALID, "the nodes belong to cluster \"%s\", not \"%s\"", scope, name);
}

static bool has_leader(const struct node *cluster)
{
    const struct node *leader = member_find_leader(cluster);

    return leader != NULL && !text_equal(member_field(leader, "state"), "unknown");
}

/* A node that is cut off, or that the others have not let in yet, knows less than they do. */
static void find_better(struct ctl *ctl, struct node **cluster)
{
    for (uint32_t i = 0; i < ctl->nodes.count && !has_leader(*cluster); i++) {
        struct node *other = NULL;
        struct err err;

        if (ctl_get_at(ctl, ctl->nodes.urls[i], "/cluster", &other, NULL, &err) == STATUS_OK &&
            has_leader(other) &&
            text_equal(member_field(other, "scope"), member_field(*cluster, "scope"))) {
            *cluster = other;
        }
    }
}

enum status ctl_cluster(struct ctl *ctl, const char *name, struct node **cluster, struct err *err)
{
    enum status status = ctl_get(ctl, "/cluster", cluster, NULL, err);
    const char *scope;

    if (status != STATUS_OK) {
        return status;
    }
    find_better(ctl, cluster);
    scope = member_field(*cluster, "scope");
    name = name == NULL || name[0] == '\0' ? ctl->settings.scope : name;
    if (name[0] != '\0' && !text_equal(name, scope)) {
        return refuse_name(*cluster, name, scope, err);
    }
    ctl->scope = scope;
    learn_nodes(ctl, *cluster);
    return STATUS_OK;
}

static enum status send_one(
    struct ctl *ctl, const char *base, const char *member, const struct ctl_request *request,
    const char *body, struct client_answer *answer, struct err *err)
{
    char url[URL_SIZE];
    const struct client_request call = {
        .method = request->method,
        .url = url,
        .body = body,
        .if_match = request->if_match,
        .cluster = ctl->scope,
        .member = member,
        .timeout_ms = request->timeout_ms,
        .waiting = request->waiting,
        .owner = request->owner,
    };
    enum status status = join_url(base, request->path, url, err);

    status = status != STATUS_OK ? status : client_call(ctl->client, &call, answer, err);
    if (request->waited != NULL) {
        request->waited(request->owner);
    }
    return status;
}

/* The body as JSON, in memory that the caller frees; NULL if there is no body. */
static enum status body_text(const struct node *body, char **data, struct err *err)
{
    struct text text;

    *data = NULL;
    if (body == NULL) {
        return STATUS_OK;
    }
    *data = malloc(TEXT_BYTES);
    if (*data == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    text_init(&text, *data, TEXT_BYTES);
    return tree_json_print(body, 0, &text, err);
}

/* The node takes changes only from elsewhere, or it is not the one that was meant. */
static bool is_turned_away(enum status status, const struct client_answer *answer)
{
    return status == STATUS_OK && (answer->code == 403 || answer->code == 421);
}

/* A node that nobody reaches has done nothing either. */
static bool is_untouched(enum status status, const struct client_answer *answer)
{
    return status == STATUS_IO || is_turned_away(status, answer);
}

/* Without TLS a secret would cross the network, often only to be turned away there. */
static struct nodes order_nodes(struct ctl *ctl, const struct ctl_request *request)
{
    struct nodes nodes = ctl->nodes;

    if (text_equal(request->path, "/config") && request->body != NULL &&
        secrets_mask(&ctl->tree, tree_copy(&ctl->tree, request->body), NULL)) {
        for (uint32_t i = ctl->nodes.count; i-- > 0;) {
            if (is_on_this_machine(ctl->nodes.urls[i])) {
                nodes_prefer(&nodes, ctl->nodes.urls[i], NO_SCHEME, NO_PORT);
            }
        }
    }
    return nodes;
}

enum status ctl_send(
    struct ctl *ctl, const struct ctl_request *request, struct client_answer *answer,
    struct err *err)
{
    const struct nodes nodes = order_nodes(ctl, request);
    char *body = NULL;
    enum status status = body_text(request->body, &body, err);

    *answer = (struct client_answer){0};
    if (status != STATUS_OK) {
        goto out;
    }
    status = ERR(err, IO, "no node address is known");
    for (uint32_t i = 0; is_untouched(status, answer) && i < nodes.count; i++) {
        client_answer_deinit(answer);
        status = send_one(ctl, nodes.urls[i], ctl->only_node, request, body, answer, err);
    }

out:
    free(body);
    return status;
}

/* "/members/n2/restart" for "/restart". */
static bool member_path(const struct node *member, const char *path, char *out, size_t size)
{
    struct text text;

    text_init(&text, out, size);
    text_add(&text, "/members/");
    url_add_escaped(&text, member_field(member, "name"));
    text_add(&text, path);
    return !text_overflowed(&text);
}

enum status ctl_send_to(
    struct ctl *ctl, const struct node *member, const struct ctl_request *request,
    struct client_answer *answer, struct err *err)
{
    char base[NODES_URL_SIZE];
    char path[URL_SIZE];
    char *body = NULL;
    enum status status = member_base(member, base, err);

    *answer = (struct client_answer){0};
    if (status != STATUS_OK) {
        goto out;
    }
    status = body_text(request->body, &body, err);
    if (status != STATUS_OK) {
        goto out;
    }
    status = send_one(ctl, base, member_field(member, "name"), request, body, answer, err);
    if (is_turned_away(status, answer) && member_path(member, request->path, path, sizeof path)) {
        struct ctl_request passed = *request;

        passed.path = path;
        client_answer_deinit(answer);
        status = ctl_send(ctl, &passed, answer, err);
    }

out:
    free(body);
    return status;
}

void ctl_put_text(struct ctl *ctl, struct node *body, const char *key, const char *text)
{
    tree_put(&ctl->tree, body, key, tree_string(&ctl->tree, text));
}

void ctl_put_true(struct ctl *ctl, struct node *body, const char *key)
{
    tree_put(&ctl->tree, body, key, tree_scalar(&ctl->tree, NODE_BOOL, "true"));
}

int ctl_print(struct ctl *ctl)
{
    const bool overflowed = text_overflowed(&ctl->text);
    const size_t length = ctl->text.length;
    const bool written = fwrite(ctl->text.data, 1, length, stdout) == length;

    text_init(&ctl->text, ctl->text_memory, TEXT_BYTES);
    if (overflowed || tree_full(&ctl->tree)) {
        return ctl_error("the output is too large to fit in memory");
    }
    return written ? CTL_OK : ctl_error("could not write to standard output");
}

int ctl_error(const char *format, ...)
{
    static char said[ERROR_BYTES];
    static char shown[4 * ERROR_BYTES];
    struct text text;
    va_list args;

    /* What was printed before must not come after the reason why nothing follows. */
    (void)fflush(stdout);
    text_init(&text, said, sizeof said);
    va_start(args, format);
    text_addv(&text, format, args);
    va_end(args);
    text_init(&text, shown, sizeof shown);
    visible_add_lines(&text, said);
    (void)fprintf(stderr, "Error: %s%s\n", shown, strlen(said) == sizeof said - 1 ? "..." : "");
    return CTL_FAILED;
}

int ctl_fail(const struct err *err)
{
    return ctl_error("%s", err->text);
}

int ctl_no_leader(const struct node *cluster, const char *for_what)
{
    const char *problem = member_field(cluster, "problem");

    return ctl_error(
        "the cluster has no leader %s%s%s", for_what, problem[0] == '\0' ? "" : ": ", problem);
}

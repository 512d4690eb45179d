/*
 * The way of a request: the server answers a read from memory. For a change it first checks whether
 * the caller may make it. Then it gives the change to the daemon, and answers when the reply comes.
 * The reply may come at any moment, even from inside the function that asks for it.
 */
#include "api/server_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "api/auth.h"
#include "api/caller_sys.h"
#include "api/health.h"
#include "api/http/conn_sys.h"
#include "api/http/kept_sys.h"
#include "api/passed_json.h"
#include "api/route.h"
#include "api/ui.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "base/url.h"
#include "base/words.h"
#include "conf/tls.h"

#define VIEW_MS      50
#define ALLOW_MS     1000  /* How old the addresses of members in the allowlist may be. */
#define AGAIN_MS     20    /* Until a change is handled again that came too early. */
#define REPEAT_MS    10000 /* For how long it is: each try may take a second. */
#define BACKLOG_MIN  1024
#define LOGIN_SIZE   2048
#define MEANING_SIZE 64
#define HEADERS_SIZE 4096u

#define NOT_NOW "this is not possible now, because the daemon is stopping"
#define STATUS_UNKNOWN \
    WORDS_UNKNOWN ": timed out waiting for a response; the request may still be carried out"
#define NOT_CONNECTED "this node has no connection to that member now"

/* The receiver of an answer: a caller, or another node that has passed a request on. */
struct asker {
    struct conn *conn;
    uint64_t node;
    uint64_t id; /* The node's, to know the answer by. */
};

/*
 * A change of the configuration, which can be handled again: another change may be decided while
 * PostgreSQL judges this one, or may not be applied here yet. Nothing was changed then, and both
 * callers can have what they want.
 */
struct repeat {
    struct api_call call; /* Its texts are in `caller` and `texts`. */
    uint64_t until_ms;
    char caller[CALLER_TEXT_SIZE];
    char texts[];
};

/* A request whose answer is to come. */
struct call {
    struct asker asker;
    struct api_answer answer;
    uint64_t deadline_ms;  /* TIME_NEVER while it waits to be handled again. */
    uint64_t again_ms;     /* When that is; else TIME_NEVER. */
    struct repeat *repeat; /* NULL: it is handled once. */
    struct call *next;
};

/* The facts that have to show at once; positions may be 50 ms old. */
struct face {
    bool lease;
    bool primary;
    bool running;
    bool replica;
    bool paused;
    bool unlocked;
    uint64_t decided; /* Entries of the log. */
};

struct view {
    struct conn_text *body; /* NULL: to be made. */
    uint32_t code;
    enum answer_code meaning;
    const char *type;
    char etag[API_ETAG_SIZE];
    struct face face;
    uint64_t made_ms;
};

#define VIEW_WITH_SECRETS ROUTE_KINDS /* The place of the whole configuration among the views. */

struct server {
    struct api *api;
    const struct conf *conf;
    struct conns *conns;
    bool tls;
    bool has_own_certificate; /* restapi.certfile */
    bool has_waiting;
    uint16_t port;
    char headers[HEADERS_SIZE]; /* Of every answer. */
    struct view views[VIEW_WITH_SECRETS + 1];

    struct allow allow;
    uint64_t allow_ms;

    uint32_t call_count;
    struct call *calls;
};

/* Headers. */

static const char *server_token(int tokens)
{
    return tokens == CONF_TOKENS_PRODUCT_ONLY ? PRODUCT_NAME : PRODUCT_NAME "/" PRODUCT_VERSION;
}

/* False for what would end the line, or the headers. */
static bool is_header(const char *name, const char *value)
{
    return name[0] != '\0' && name[strcspn(name, ": \t\r\n")] == '\0' &&
           value[strcspn(value, "\r\n")] == '\0';
}

static void add_headers(struct text *out, const struct node *headers)
{
    for (const struct node *item = headers == NULL ? NULL : headers->first; item != NULL;
         item = item->next) {
        const char *value = node_text(item);

        if (value != NULL && is_header(item->key, value)) {
            text_addf(out, "%s: %s\r\n", item->key, value);
        }
    }
}

/* "Thu, 17 Dec 2026 17:31:38 GMT" */
static void add_date(struct text *out)
{
    static const char days[][4] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    static const char months[][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                     "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    const time_t now = (time_t)(clock_wall_ms() / 1000);
    struct tm at;

    if (gmtime_r(&now, &at) != NULL) {
        text_addf(
            out, "Date: %s, %02d %s %d %02d:%02d:%02d GMT\r\n", days[at.tm_wday], at.tm_mday,
            months[at.tm_mon], at.tm_year + 1900, at.tm_hour, at.tm_min, at.tm_sec);
    }
}

static void make_headers(struct server *server)
{
    const struct conf_restapi *settings = &server->conf->restapi;
    struct text text;

    text_init(&text, server->headers, HEADERS_SIZE);
    text_addf(&text, "Server: %s\r\n", server_token(settings->server_tokens));
    /* A text may repeat what a caller sent: no browser shall take it for a page. */
    text_add(&text, "X-Content-Type-Options: nosniff\r\n");
    add_headers(&text, settings->http_extra_headers);
    if (server->tls) {
        add_headers(&text, settings->https_extra_headers);
    }
    if (text_overflowed(&text)) {
        log_warning(
            "restapi.http_extra_headers: longer than %u bytes, so no extra header is sent",
            HEADERS_SIZE);
        text_init(&text, server->headers, HEADERS_SIZE);
    }
}

/* `body` and `type` may be NULL, `etag` may be empty. `more` are whole lines of headers. */
static void answer_with(
    const struct server *server, struct conn *conn, uint32_t code, struct conn_text *body,
    const char *type, const char *etag, const char *more)
{
    char headers[HEADERS_SIZE + 512 + sizeof UI_HEADERS + ANSWER_KEPT_SIZE];
    struct text text;

    text_init(&text, headers, sizeof headers);
    add_date(&text);
    if (type != NULL) {
        text_addf(&text, "Content-Type: %s\r\n", type);
    }
    if (etag[0] != '\0') {
        text_addf(&text, "ETag: %s\r\n", etag);
    }
    if (code == 401) {
        text_add(&text, "WWW-Authenticate: Basic realm=\"" PRODUCT_NAME "\"\r\n");
    }
    text_add(&text, more);
    text_add(&text, server->headers);
    ASSERT(!text_overflowed(&text));
    conn_answer(conn, &(struct conn_answer){.code = code, .headers = headers, .body = body});
}

static void answer(
    const struct server *server, struct conn *conn, uint32_t code, struct conn_text *body,
    const char *type, const char *etag)
{
    answer_with(server, conn, code, body, type, etag, "");
}

static void print_meaning(enum answer_code meaning, char header[MEANING_SIZE])
{
    (void)snprintf(header, MEANING_SIZE, ANSWER_HEADER ": %s\r\n", answer_code_name(meaning));
}

/* Takes the body out of `from`. */
static void answer_from(const struct server *server, struct conn *conn, struct api_answer *from)
{
    struct conn_text *body = from->body == NULL ? NULL : conn_text_new(from->body);
    char header[MEANING_SIZE + sizeof ANSWER_KEPT_HEADER ": \r\n" + ANSWER_KEPT_SIZE];

    print_meaning(from->meaning, header);
    if (from->kept[0] != '\0') {
        (void)snprintf(
            &header[strlen(header)], sizeof header - MEANING_SIZE, ANSWER_KEPT_HEADER ": %s\r\n",
            from->kept);
    }
    from->body = NULL;
    answer_with(server, conn, from->code, body, from->type, from->etag, header);
    conn_text_drop(body);
}

static void answer_sentence(
    const struct server *server, struct conn *conn, uint32_t code, const char *text)
{
    struct api_answer sentence = {0};

    api_answer_text(&sentence, code, text);
    answer_from(server, conn, &sentence);
}

/* To another node: the body and the codes are all there is. */
static void tell_node(
    struct server *server, const struct asker *asker, const struct api_answer *made)
{
    const struct passed passed = {
        .id = asker->id, .code = made->code, .meaning = made->meaning, .text = made->body};
    char *message = passed_print(&passed);

    if (message == NULL || !api_send(server->api, asker->node, message)) {
        log_info(
            "could not send a response to the node that forwarded the request: %u %s", made->code,
            made->body);
    }
    free(message);
}

static void drop_views(struct server *server)
{
    for (size_t i = 0; i < ARRAY_SIZE(server->views); i++) {
        conn_text_drop(server->views[i].body);
        server->views[i].body = NULL;
    }
}

/* Answers a request for a change, and takes the body. The caller sees the change in the next view.
 */
static void tell_made(struct server *server, const struct asker *asker, struct api_answer *made)
{
    drop_views(server);
    if (asker->conn == NULL) {
        tell_node(server, asker, made);
        free(made->body);
        made->body = NULL;
    } else {
        answer_from(server, asker->conn, made);
    }
}

static void tell(
    struct server *server, const struct asker *asker, uint32_t code, enum answer_code meaning,
    const char *text)
{
    struct api_answer made = {.meaning = meaning};

    api_answer_text(&made, code, text);
    tell_made(server, asker, &made);
}

/* Views. */

static struct face face_of(const struct server *server, const struct ha_health *health)
{
    return (struct face){
        .lease = health->lease,
        .primary = health->primary,
        .running = health->running,
        .replica = health->replica,
        .paused = health->paused,
        .unlocked = health->unlocked,
        .decided = api_decided(server->api),
    };
}

static bool same_face(const struct face *a, const struct face *b)
{
    return a->lease == b->lease && a->primary == b->primary && a->running == b->running &&
           a->replica == b->replica && a->paused == b->paused && a->unlocked == b->unlocked &&
           a->decided == b->decided;
}

/* What a call that only reads is answered; made anew if what is there is too old. */
static const struct view *look(
    struct server *server, const struct route *route, bool sees_secrets,
    const struct ha_health *health)
{
    const struct face face = face_of(server, health);
    const uint64_t now_ms = clock_boot_ms();
    const struct api_call call = {
        .route = route, .path = "", .body = "", .sees_secrets = sees_secrets};
    struct view *view = &server->views[sees_secrets ? VIEW_WITH_SECRETS : route->kind];
    struct api_answer made;
    struct api_action nothing;

    if (view->body != NULL && now_ms - view->made_ms < VIEW_MS && same_face(&face, &view->face)) {
        return view;
    }
    api_handle(server->api, &call, &made, &nothing);
    ASSERT(nothing.kind == API_ACTION_NONE && made.body != NULL);
    conn_text_drop(view->body);
    *view = (struct view){
        .body = conn_text_new(made.body),
        .code = made.code,
        .meaning = made.meaning,
        .type = made.type,
        .face = face,
        .made_ms = now_ms,
    };
    memcpy(view->etag, made.etag, sizeof view->etag);
    return view;
}

/* `sees_secrets` is only for GET /config. */
static void answer_view(
    struct server *server, struct conn *conn, const struct route *route, bool sees_secrets)
{
    char header[MEANING_SIZE] = "";
    struct ha_health health;
    const struct view *view;

    api_health(server->api, &health);
    view = look(server, route, sees_secrets, &health);
    if (view->meaning != ANSWER_PLAIN) {
        print_meaning(view->meaning, header);
    }
    answer_with(server, conn, view->code, view->body, view->type, view->etag, header);
}

static void answer_ui(const struct server *server, struct conn *conn, const char *path)
{
    const struct ui_file *file = ui_find(path);
    struct conn_text *body;
    char *text;

    if (file == NULL) {
        answer_sentence(server, conn, 404, "the status page has no such file; the page is at /ui");
        return;
    }
    text = strdup(file->text);
    ASSERT(text != NULL);
    body = conn_text_new(text);
    answer_with(server, conn, 200, body, file->type, "", UI_HEADERS);
    conn_text_drop(body);
}

static void answer_health(
    struct server *server, struct conn *conn, const struct route *route,
    struct http_request *request)
{
    struct health_query query;
    struct ha_health health;
    const struct view *view;
    const char *name;
    const char *value;

    api_health(server->api, &health);
    health_query_init(&query, request->path);
    while (http_argument(&request->query, &name, &value)) {
        health_query_add(&query, name, value);
    }
    if (query.new_sessions) {
        api_balancer_told(server->api, conn_from(conn), api_check(&query, &health) == 200);
    }
    if (route->kind == ROUTE_LIVENESS) { /* The loop works, because it answers. */
        answer(server, conn, 200, NULL, NULL, "");
    } else if (route->kind == ROUTE_READINESS) {
        answer(server, conn, health_readiness(&query, &health), NULL, NULL, "");
    } else if (text_equal(request->method, "GET")) {
        view = look(server, route_find("GET", "/patroni"), false, &health);
        answer(server, conn, api_check(&query, &health), view->body, view->type, "");
    } else {
        answer(server, conn, api_check(&query, &health), NULL, NULL, "");
    }
}

/* Changes: which callers may make them. */

static struct auth_rules rules_of(const struct server *server)
{
    const struct conf_restapi *settings = &server->conf->restapi;

    return (struct auth_rules){
        .check_address = (settings->allowlist != NULL && settings->allowlist->count > 0) ||
                         settings->allowlist_include_members,
        .check_certificate =
            server->has_own_certificate && settings->verify_client != CONF_VERIFY_NONE,
        .username = settings->authentication.username,
        .password = settings->authentication.password,
        .next_password = settings->authentication.next_password,
    };
}

/* Operators read the log, so it says this before the first change is refused. */
static void tell_if_open(const struct server *server)
{
    const struct auth_rules rules = rules_of(server);

    if (auth_has_no_rule(&rules)) {
        log_info(
            "restapi: this node accepts changes only from its own machine, from root or "
            "PostgreSQL's user; to allow others, set restapi.authentication or restapi.allowlist");
    }
}

static bool is_trusted_user(const struct server *server, const struct conn *conn)
{
    uint32_t uid;

    return conn_user(conn, &uid) && api_trusts_user(server->api, uid);
}

/*
 * An authority may sign the certificates of many servers, and those must not change this cluster.
 * But a member may call with its own: whoever has that key can already pass for the member.
 */
static bool is_misused(struct server *server, struct https_session *session)
{
    const enum https_certificate certificate = https_certificate(session);
    const struct ha_view *view;

    if (certificate != HTTPS_CERTIFICATE_SERVER) {
        return certificate == HTTPS_CERTIFICATE_OTHER;
    }
    view = api_view(server->api);
    for (uint32_t i = 0; i < view->member_count; i++) {
        char host[CONF_HOST_MAX];

        if (auth_url_host(view->members[i].member.api_url, host, sizeof host) &&
            https_names_host(session, host)) {
            return false;
        }
    }
    return true;
}

/* What does not leave the machine needs no TLS, and a health check has no secret. */
static bool lacks_tls(
    const struct server *server, const struct conn *conn, const struct route *route)
{
    const int allowed = server->conf->tls.plain_http;
    const bool is_check = route->kind == ROUTE_HEALTH || route->kind == ROUTE_LIVENESS ||
                          route->kind == ROUTE_READINESS || route->kind == ROUTE_PATRONI;
    struct ip to;
    uint16_t port;

    return conn_https(conn) == NULL && conf_tls_serves_api(server->conf) &&
           allowed != CONF_PLAIN_ALL && !(allowed == CONF_PLAIN_HEALTH && is_check) &&
           !ip_is_loopback(conn_from(conn)) &&
           !(conn_to(conn, &to, &port) && ip_equal(conn_from(conn), &to));
}

/* The name and the password of the result are in `login`. */
static struct auth_caller identify(
    struct server *server, struct conn *conn, const struct http_request *request,
    char login[LOGIN_SIZE])
{
    const struct auth_rules rules = rules_of(server);
    const char *authorization = request->headers[HTTP_AUTHORIZATION];
    struct caller from = {
        .from = *conn_from(conn),
        .host = request->headers[HTTP_HOST],
        .origin = request->headers[HTTP_ORIGIN],
        .fetch_site = request->headers[HTTP_SEC_FETCH_SITE],
        .forwarded = request->headers[HTTP_FORWARDED] != NULL,
    };
    struct auth_caller caller = {
        .local = conn_to(conn, &from.to, &from.to_port) &&
                 caller_is_local(&from, server->conf->restapi.connect_address.host) &&
                 is_trusted_user(server, conn),
        .page = caller_page(&from),
        .address_allowed = !rules.check_address || allow_contains(server_allow(server), &from.from),
    };

    if (rules.check_certificate && https_certificate(conn_https(conn)) != HTTPS_CERTIFICATE_NONE) {
        caller.certificate_is_misused = is_misused(server, conn_https(conn));
        caller.certificate_ok = !caller.certificate_is_misused;
    }
    caller.has_login =
        authorization != NULL &&
        http_login(authorization, login, LOGIN_SIZE, &caller.username, &caller.password);
    return caller;
}

static enum auth_verdict judge(
    struct server *server, struct conn *conn, const struct http_request *request)
{
    const struct auth_rules rules = rules_of(server);
    char login[LOGIN_SIZE];
    const struct auth_caller caller = identify(server, conn, request, login);

    return auth_judge(&rules, &caller);
}

static bool sees_secrets(
    struct server *server, struct conn *conn, const struct http_request *request)
{
    const struct auth_rules rules = rules_of(server);
    char login[LOGIN_SIZE];
    const struct auth_caller caller = identify(server, conn, request, login);

    return auth_sees_secrets(&rules, &caller);
}

/* Changes that are handled again. */

static struct repeat *repeat_new(const struct api_call *call)
{
    const size_t tag_size = call->if_match == NULL ? 0 : strlen(call->if_match) + 1;
    struct repeat *repeat;

    if (call->route->kind != ROUTE_CONFIG_PATCH && call->route->kind != ROUTE_CONFIG_PUT) {
        return NULL;
    }
    repeat = calloc(1, sizeof *repeat + call->body_bytes + 1 + tag_size);
    ASSERT(repeat != NULL);
    repeat->until_ms = time_add(clock_boot_ms(), REPEAT_MS);
    repeat->call = *call;
    repeat->call.path = "";
    text_copy_cut(repeat->caller, sizeof repeat->caller, call->caller);
    repeat->call.caller = repeat->caller;
    repeat->call.body = memcpy(repeat->texts, call->body, call->body_bytes);
    if (call->if_match != NULL) {
        repeat->call.if_match =
            memcpy(&repeat->texts[call->body_bytes + 1], call->if_match, tag_size);
    }
    return repeat;
}

static bool may_repeat(const struct repeat *repeat)
{
    return repeat != NULL && clock_boot_ms() < repeat->until_ms;
}

/* A caller that names the version which it has read wants to hear of another change. */
static bool bears_conflict(const struct repeat *repeat)
{
    const char *if_match = repeat->call.if_match;

    return if_match == NULL || text_equal(if_match, "*");
}

/* Calls that wait for a reply, or to be handled again. */

static void add_call(
    struct server *server, const struct asker *asker, const struct api_answer *answer,
    struct repeat *repeat)
{
    const uint64_t now_ms = clock_boot_ms();
    struct call *call = calloc(1, sizeof *call);

    ASSERT(call != NULL);
    call->asker = *asker;
    call->answer = *answer;
    call->repeat = repeat;
    call->deadline_ms = answer->wait_id == 0 ? TIME_NEVER : time_add(now_ms, answer->wait_ms);
    call->again_ms = answer->wait_id == 0 ? time_add(now_ms, AGAIN_MS) : TIME_NEVER;
    call->next = server->calls;
    server->calls = call;
    server->call_count++;
}

/* Takes the call out of the list; its memory is the caller's. */
static struct call *take_call(struct server *server, const struct call *wanted)
{
    struct call **at = &server->calls;
    struct call *call;

    while (*at != wanted) {
        at = &(*at)->next;
    }
    call = *at;
    *at = call->next;
    server->call_count--;
    return call;
}

static void free_call(struct call *call)
{
    free(call->answer.body);
    free(call->repeat);
    free(call);
}

/* The reply is the answer, unless a better one is ready. */
static void settle(
    struct server *server, struct call *call, uint32_t code, enum answer_code meaning,
    const char *text)
{
    if (code == 409 && may_repeat(call->repeat) && bears_conflict(call->repeat)) {
        call->answer.wait_id = 0;
        call->deadline_ms = TIME_NEVER;
        call->again_ms = clock_boot_ms();
        return;
    }
    (void)take_call(server, call);
    if (call->answer.may_improve ? code != call->answer.code || meaning == ANSWER_UNKNOWN
                                 : code == 200 && call->answer.keep_body) {
        tell_made(server, &call->asker, &call->answer);
    } else {
        tell(server, &call->asker, code, meaning, text);
    }
    free_call(call);
}

static struct call *find_call(const struct server *server, uint64_t id)
{
    struct call *call = server->calls;

    while (call != NULL && call->answer.wait_id != id) {
        call = call->next;
    }
    return call;
}

void server_reply(
    struct server *server, uint64_t id, uint32_t code, enum answer_code meaning, const char *text)
{
    struct call *call = find_call(server, id);

    if (call != NULL) {
        settle(server, call, code, meaning, text);
    }
}

static void on_gone(void *owner, struct conn *conn)
{
    struct server *server = owner;

    for (struct call *call = server->calls; call != NULL; call = call->next) {
        if (call->asker.conn == conn) {
            free_call(take_call(server, call));
            return;
        }
    }
}

/* Changes. */

/* PostgreSQL may have more to say. If it cannot be asked, the answer is good as it is. */
static void improve(
    struct server *server, const struct asker *asker, struct api_answer *made,
    const struct api_action *action)
{
    if (!api_start(server->api, action)) {
        tell(server, asker, 503, ANSWER_PLAIN, NOT_NOW);
    } else if (server->call_count == SERVER_PENDING_MAX) {
        tell_made(server, asker, made);
    } else {
        add_call(server, asker, made, NULL);
        if (!api_examine(server->api, made, action)) {
            server_reply(server, made->wait_id, 0, ANSWER_PLAIN, "");
        }
        return;
    }
    free(made->body);
}

static void begin(
    struct server *server, const struct asker *asker, struct api_answer *made,
    const struct api_action *action, struct repeat *repeat)
{
    const uint64_t id = made->wait_id;
    const bool is_early = made->is_early && may_repeat(repeat);

    if (made->may_improve) {
        free(repeat);
        improve(server, asker, made, action);
        return;
    }
    if ((id != 0 || is_early) && server->call_count < SERVER_PENDING_MAX) {
        add_call(server, asker, made, repeat);
        if (!is_early && !api_start(server->api, action)) {
            server_reply(
                server, id, 503, ANSWER_PLAIN,
                action->kind == API_ACTION_SEND ? NOT_CONNECTED : NOT_NOW);
        }
        return;
    }
    free(repeat);
    if (id != 0) {
        tell(server, asker, 503, ANSWER_PLAIN, "too many requests are pending: try again later");
    } else if (!api_start(server->api, action)) {
        tell(server, asker, 503, ANSWER_PLAIN, NOT_NOW);
    } else {
        tell_made(server, asker, made);
    }
    free(made->body);
}

static void handle_again(struct server *server, struct call *call)
{
    struct api_answer made;
    struct api_action action;

    (void)take_call(server, call);
    api_handle(server->api, &call->repeat->call, &made, &action);
    begin(server, &call->asker, &made, &action, call->repeat);
    call->repeat = NULL;
    free_call(call);
}

void server_passed(struct server *server, uint64_t from, const char *bytes, size_t size)
{
    const struct ha_view *view = api_view(server->api);
    struct asker asker = {.node = from};
    struct api_answer made;
    struct api_action action;
    struct api_call call;
    struct passed passed;
    void *memory;

    if (!passed_parse(bytes, size, &passed, &memory) || cluster_find(view->cluster, from) == NULL) {
        log_warning("ignored a request from another node: this node does not understand it, or the "
                    "sender is not a member");
    } else if (passed.code != 0) {
        server_reply(server, passed.id, passed.code, passed.meaning, passed.text);
    } else {
        asker.id = passed.id;
        call = (struct api_call){
            .route = route_find(passed.method, passed.path),
            .path = passed.path,
            .body = passed.text,
            .has_body = true,
            .body_bytes = strlen(passed.text),
        };
        if (route_is_for_one_node(call.route)) {
            api_handle(server->api, &call, &made, &action);
            begin(server, &asker, &made, &action, NULL);
        } else {
            tell(
                server, &asker, 501, ANSWER_PLAIN,
                "the member does not accept this request through another node: send it directly to "
                "the member's API address");
        }
    }
    passed_free(memory);
}

/* True if the header is missing, or has this name. */
static bool names(const char *header, const char *name)
{
    char escaped[3 * CONF_NAME_MAX];
    struct text text;

    text_init(&text, escaped, sizeof escaped);
    url_add_escaped(&text, name);
    return header == NULL || text_equal(header, escaped);
}

/* An address may lead to another node than the caller thinks: it was given to another machine, or
 * it is that of a proxy. */
static bool is_meant(const struct server *server, const struct http_request *request)
{
    return names(request->headers[HTTP_MEANT_CLUSTER], server->conf->scope) &&
           names(request->headers[HTTP_MEANT_MEMBER], server->conf->name);
}

static void answer_misdirected(struct server *server, struct conn *conn)
{
    char sentence[2 * CONF_NAME_MAX + 128];

    (void)snprintf(
        sentence, sizeof sentence,
        "nothing was done, because this address leads to member \"%s\" of cluster \"%s\"",
        server->conf->name, server->conf->scope);
    answer_sentence(server, conn, 421, sentence);
}

static void change(
    struct server *server, struct conn *conn, const struct route *route,
    const struct http_request *request, const char *body, size_t body_bytes)
{
    const enum auth_verdict verdict = judge(server, conn, request);
    char caller[CALLER_TEXT_SIZE];
    uint32_t uid;
    const struct api_call call = {
        .route = route,
        .path = request->path,
        .body = body,
        .body_bytes = body_bytes,
        .has_body = request->has_body,
        .if_match = request->headers[HTTP_IF_MATCH],
        .caller = caller,
    };
    struct api_answer made;
    struct api_action action;

    if (verdict != AUTH_OK) {
        answer_sentence(server, conn, auth_code(verdict), auth_text(verdict));
    } else if (request->body_bytes > SERVER_BODY_MAX) {
        answer_sentence(server, conn, 413, "the body is larger than 1 MiB");
    } else if (!is_meant(server, request)) {
        answer_misdirected(server, conn);
    } else {
        caller_describe(
            conn_from(conn), conn_user(conn, &uid) ? &uid : NULL, request->headers[HTTP_SUDO_USER],
            caller);
        api_handle(server->api, &call, &made, &action);
        begin(server, &(struct asker){.conn = conn}, &made, &action, repeat_new(&call));
    }
}

static size_t on_body_limit(void *owner, struct conn *conn, const struct http_request *request)
{
    const struct route *route = route_find(request->method, request->path);

    /* Only a caller that may make the change gets memory for a body. */
    return !route->safe && judge(owner, conn, request) == AUTH_OK ? SERVER_BODY_MAX : 0;
}

static void on_request(
    void *owner, struct conn *conn, struct http_request *request, const char *body,
    size_t body_bytes)
{
    struct server *server = owner;
    const struct route *route = route_find(request->method, request->path);

    if (lacks_tls(server, conn, route)) {
        answer_sentence(
            server, conn, 403,
            "this request requires TLS (tls.plain_http); use https:// on the same port, with the "
            "CA certificate that `" CTL_NAME " tls authority` prints");
        return;
    }
    /* The handshake has refused all other callers that may not even read. */
    if (server->has_own_certificate &&
        server->conf->restapi.verify_client == CONF_VERIFY_REQUIRED &&
        is_misused(server, conn_https(conn))) {
        answer_sentence(server, conn, auth_code(AUTH_PURPOSE), auth_text(AUTH_PURPOSE));
        return;
    }
    switch (route->kind) {
    case ROUTE_HEALTH:
    case ROUTE_LIVENESS:
    case ROUTE_READINESS:
        answer_health(server, conn, route, request);
        return;
    case ROUTE_UI:
        answer_ui(server, conn, request->path);
        return;
    case ROUTE_CONFIG:
        answer_view(server, conn, route, sees_secrets(server, conn, request));
        return;
    default:
        if (route->safe) {
            answer_view(server, conn, route, false);
        } else {
            change(server, conn, route, request, body, body_bytes);
        }
    }
}

static const struct conn_events conn_events = {
    .body_limit = on_body_limit,
    .request = on_request,
    .gone = on_gone,
};

/* Opening. */

static enum status open_conns(struct server *server, struct err *err)
{
    const struct conf_restapi *settings = &server->conf->restapi;
    const int backlog = (int)u64_max((uint64_t)settings->request_queue_size, BACKLOG_MIN);
    struct https *https = NULL;
    struct listen_sockets sockets;
    enum status status = STATUS_OK;

    if (settings->certfile != NULL) {
        status = https_open(server->conf, &https, err);
    }
    if (status == STATUS_OK) {
        status = listen_open(settings->listen.host, settings->listen.port, backlog, &sockets, err);
        if (status != STATUS_OK) {
            err_add_context(err, "restapi.listen");
        }
    }
    if (status != STATUS_OK) {
        https_close(https);
        return status;
    }
    server->tls = server->has_own_certificate = https != NULL;
    server->port = listen_port(sockets.fds[0]);
    server->has_waiting = sockets.kept;
    server->conns = conns_open(&sockets, https, &conn_events, server);
    return STATUS_OK;
}

/* A certificate is renewed in its file, and a reload is how we hear of it. That of the cluster's
 * own authority may also come and go, because its port takes plain HTTP too. */
static void renew_certificate(struct server *server)
{
    const bool is_issued = conf_tls_serves_api(server->conf);
    struct https *https = NULL;
    struct err err;

    if ((is_issued || server->conf->restapi.certfile != NULL) &&
        https_open(server->conf, &https, &err) != STATUS_OK) {
        log_error(
            "the API %s: %s", server->tls ? "keeps its current certificate" : "has no HTTPS",
            err.text);
        return;
    }
    server->tls = https != NULL;
    conns_set_https(server->conns, https, is_issued);
}

enum status server_open(
    const struct api_ops *ops, void *owner, const struct conf *conf, struct server **out,
    struct err *err)
{
    struct server *server = calloc(1, sizeof *server);
    enum status status;

    ASSERT(server != NULL);
    server->conf = conf;
    status = open_conns(server, err);
    if (status != STATUS_OK) {
        free(server);
        return status;
    }
    if (conf_tls_serves_api(conf)) {
        renew_certificate(server);
    }
    server->api = api_create(ops, owner, conf);
    make_headers(server);
    tell_if_open(server);
    *out = server;
    return STATUS_OK;
}

void server_set_conf(struct server *server, const struct conf *conf)
{
    server->conf = conf;
    if (server->has_own_certificate == (conf->restapi.certfile != NULL)) {
        renew_certificate(server); /* To get or lose restapi.certfile takes a restart. */
    }
    server->allow_ms = 0;
    api_set_conf(server->api, conf);
    drop_views(server);
    make_headers(server);
    tell_if_open(server);
}

/* Running. */

bool server_has_waiting(const struct server *server)
{
    return server->has_waiting;
}

int server_fd(const struct server *server)
{
    return conns_fd(server->conns);
}

uint16_t server_port(const struct server *server)
{
    return server->port;
}

struct allow *server_allow(struct server *server)
{
    const uint64_t now_ms = clock_boot_ms();

    if (server->allow_ms == 0 || now_ms - server->allow_ms >= ALLOW_MS) {
        server->allow_ms = now_ms;
        if (!allow_set(&server->allow, &server->conf->restapi, api_view(server->api))) {
            log_warning("restapi.allowlist has too many entries; the last ones are ignored");
        }
    }
    allow_find_hosts(&server->allow);
    return &server->allow;
}

void server_note_lag(struct server *server)
{
    api_note_lag(server->api);
}

uint64_t server_timeout_ms(const struct server *server)
{
    const uint64_t now_ms = clock_boot_ms();
    uint64_t timeout_ms = conns_timeout_ms(server->conns);

    for (const struct call *call = server->calls; call != NULL; call = call->next) {
        timeout_ms =
            u64_min(timeout_ms, time_since(u64_min(call->deadline_ms, call->again_ms), now_ms));
    }
    return timeout_ms;
}

void server_run(struct server *server)
{
    const uint64_t now_ms = clock_boot_ms();
    struct call *next;

    for (struct call *call = server->calls; call != NULL; call = next) {
        next = call->next;
        if (now_ms >= call->deadline_ms) {
            settle(server, call, 503, ANSWER_UNKNOWN, STATUS_UNKNOWN);
        } else if (now_ms >= call->again_ms) {
            handle_again(server, call);
        }
    }
    conns_run(server->conns);
}

void server_close(struct server *server)
{
    while (server->calls != NULL) {
        settle(
            server, server->calls, 503, ANSWER_UNKNOWN,
            WORDS_UNKNOWN ": the daemon is stopping before the request has finished");
    }
    conns_run(server->conns); /* Sends what they are told. */
    conns_close(server->conns);
    kept_drop();
    drop_views(server);
    api_destroy(server->api);
    free(server);
}

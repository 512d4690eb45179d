/*
 * A request: reset the handle, set what never changes, set what this request asks for, perform.
 * It fails when the node cannot be reached or its certificate is refused (nothing sent), when
 * the time is over or the connection breaks (possibly sent), and when the answer is larger than
 * any node would send.
 */
#include "cli/client_curl.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/answer.h"
#include "base/assert.h"
#include "base/hosts_sys.h"
#include "base/name.h"
#include "base/text.h"
#include "base/url.h"
#include "cli/nodes.h"

#define CONNECT_TIMEOUT_MS 2000L
#define URL_SIZE           (4 * NODES_URL_SIZE) /* No command makes a URL of half this size. */
#define BODY_BYTES_MAX     ((size_t)8 << 20)

struct client {
    struct client_settings settings;
    CURL *curl;
    bool busy; /* A request is under way, and `waiting` sends another one. */
    /* On Debian libcurl also trusts the system's directory of authorities, and reads all of it for
     * each connection. On a slow machine that outlasts CONNECT_TIMEOUT_MS. So it is left out until
     * a certificate is refused without it. */
    bool needs_directory;
    bool lacks_tls; /* See client_lacks_tls(). */
};

/* What a running request collects. */
struct exchange {
    struct client_answer *answer;
    bool too_large;
    bool is_unverified; /* The certificate of the server was refused, so nothing was sent. */
};

enum status client_create(
    const struct client_settings *settings, struct client **client, struct err *err)
{
    struct client *made = NULL;

    *client = NULL;
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        return ERR(err, IO, "could not initialize the HTTP library");
    }
    made = calloc(1, sizeof *made);
    if (made == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    made->settings = *settings;
    made->curl = curl_easy_init();
    if (made->curl == NULL) {
        free(made);
        return ERR(err, FULL, "out of memory");
    }
    *client = made;
    return STATUS_OK;
}

void client_destroy(struct client *client)
{
    if (client == NULL) {
        return;
    }
    curl_easy_cleanup(client->curl);
    curl_global_cleanup();
    free(client);
}

static size_t on_body(char *data, size_t unit, size_t count, void *user)
{
    struct exchange *exchange = user;
    struct client_answer *answer = exchange->answer;
    const size_t size = unit * count; /* `unit` is always 1. */
    char *body;

    if (size > BODY_BYTES_MAX - answer->length) {
        exchange->too_large = true;
        return 0;
    }
    body = realloc(answer->body, answer->length + size + 1);
    if (body == NULL) {
        return 0;
    }
    memcpy(body + answer->length, data, size);
    answer->body = body;
    answer->length += size;
    body[answer->length] = '\0';
    return size;
}

/* `line` is one header with its line end and without NUL. */
static void take_header(const char *line, size_t size, const char *name, char *to, size_t room)
{
    const char *end = line + size;
    const char *value;

    if (size <= strlen(name) || !curl_strnequal(line, name, strlen(name))) {
        return;
    }
    value = line + strlen(name);
    while (value < end && (*value == ' ' || *value == '\t')) {
        value++;
    }
    while (end > value && (end[-1] == '\r' || end[-1] == '\n' || end[-1] == ' ')) {
        end--;
    }
    /* A tag that does not fit could not be sent back as it was: then there is none. */
    if ((size_t)(end - value) < room) {
        memcpy(to, value, (size_t)(end - value));
        to[end - value] = '\0';
    }
}

static size_t on_header(char *line, size_t unit, size_t count, void *user)
{
    const size_t size = unit * count;
    struct client_answer *answer = ((struct exchange *)user)->answer;

    take_header(line, size, "etag:", answer->etag, sizeof answer->etag);
    take_header(line, size, ANSWER_HEADER ":", answer->meaning, sizeof answer->meaning);
    take_header(line, size, ANSWER_KEPT_HEADER ":", answer->kept, sizeof answer->kept);
    return size;
}

static bool is_set(const char *string)
{
    return string != NULL && string[0] != '\0';
}

static CURLcode set_text(CURL *curl, CURLoption option, const char *value)
{
    return is_set(value) ? curl_easy_setopt(curl, option, value) : CURLE_OK;
}

/*
 * Only secrets need a login to be shown. While a node is down, another user of its machine may
 * listen in its place. Without TLS that user must not get the password with each question.
 */
static bool needs_login(const struct client_request *request)
{
    return request->with_login || text_starts_with(request->url, "https:") ||
           !text_equal(request->method, "GET");
}

static CURLcode set_login(CURL *curl, const struct client_settings *settings)
{
    CURLcode code = CURLE_OK;

    if (is_set(settings->username)) {
        code = curl_easy_setopt(curl, CURLOPT_HTTPAUTH, (long)CURLAUTH_BASIC);
    }
    code = code != CURLE_OK ? code : set_text(curl, CURLOPT_USERNAME, settings->username);
    return code != CURLE_OK ? code : set_text(curl, CURLOPT_PASSWORD, settings->password);
}

static CURLcode set_security(CURL *curl, const struct client_settings *settings)
{
    CURLcode code = set_text(curl, CURLOPT_CAINFO, settings->cacert);

    code = code != CURLE_OK
               ? code
               : curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    code = code != CURLE_OK ? code : set_text(curl, CURLOPT_SSLCERT, settings->certfile);
    code = code != CURLE_OK ? code : set_text(curl, CURLOPT_SSLKEY, settings->keyfile);
    code = code != CURLE_OK ? code : set_text(curl, CURLOPT_KEYPASSWD, settings->keyfile_password);
    if (code == CURLE_OK && settings->insecure) {
        code = curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
        code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    }
    return code;
}

static CURLcode allow_only_http(CURL *curl)
{
#if CURL_AT_LEAST_VERSION(7, 85, 0)
    return curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
#else
    return curl_easy_setopt(curl, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
#endif
}

static CURLcode set_transfer(CURL *curl, struct exchange *exchange, char *message)
{
    CURLcode code = curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, message);

    code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    /* Nodes are asked directly: a proxy meant for the web does not know them. */
    code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_PROXY, "");
    code = code != CURLE_OK ? code : allow_only_http(curl);
    code = code != CURLE_OK
               ? code
               : curl_easy_setopt(curl, CURLOPT_USERAGENT, CTL_NAME "/" PRODUCT_VERSION);
    code = code != CURLE_OK ? code
                            : curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_TIMEOUT_MS);
    code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
    code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_WRITEDATA, exchange);
    code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
    return code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_HEADERDATA, exchange);
}

static bool only_asks(const struct client_request *request)
{
    return text_equal(request->method, "GET") || text_equal(request->method, "OPTIONS");
}

static CURLcode set_request(
    CURL *curl, const struct client_request *request, const struct curl_slist *headers)
{
    CURLcode code = curl_easy_setopt(curl, CURLOPT_URL, request->url);

    if (code == CURLE_OK && request->body != NULL) {
        code = curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body);
    }
    /* If a connection that was used before ends without an answer, libcurl sends the request again.
     * It never does so on a new connection. */
    if (code == CURLE_OK && !only_asks(request)) {
        code = curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, 1L);
    }
    code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    return code != CURLE_OK ? code
                            : curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)request->timeout_ms);
}

static int on_progress(
    void *user, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up)
{
    const struct client_request *request = user;

    (void)down_total;
    (void)down;
    (void)up_total;
    (void)up;
    request->waiting(request->owner);
    return 0;
}

static CURLcode set_waiting(CURL *curl, const struct client_request *request)
{
    CURLcode code = curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);

    code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_XFERINFODATA, request);
    return code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
}

/* Adds a line to the list, which stays as it is, and must still be freed, on failure. */
static bool add_line(struct curl_slist **headers, const char *header)
{
    struct curl_slist *longer = curl_slist_append(*headers, header);

    if (longer == NULL) {
        return false;
    }
    *headers = longer;
    return true;
}

static bool add_name(struct curl_slist **headers, const char *header, const char *name)
{
    char line[1024];
    struct text text;

    if (!is_set(name)) {
        return true;
    }
    text_init(&text, line, sizeof line);
    text_addf(&text, "%s: ", header);
    url_add_escaped(&text, name);
    return !text_overflowed(&text) && add_line(headers, line);
}

/* The events name the person, where the daemon would see only root. */
static bool add_sudo_user(struct curl_slist **headers)
{
    const char *user = getenv("SUDO_USER");
    char line[sizeof URL_HEADER_SUDO ": " + URL_USER_MAX];

    if (!url_is_user(user)) {
        return true;
    }
    text_print(line, sizeof line, URL_HEADER_SUDO ": %s", user);
    return add_line(headers, line);
}

static bool make_headers(const struct client_request *request, struct curl_slist **headers)
{
    char if_match[CLIENT_ETAG_SIZE + 16];
    struct text text;

    if (request->body != NULL && !add_line(headers, "Content-Type: application/json")) {
        return false;
    }
    if (!add_name(headers, URL_HEADER_CLUSTER, request->cluster) ||
        !add_name(headers, URL_HEADER_MEMBER, request->member) ||
        (!only_asks(request) && !add_sudo_user(headers))) {
        return false;
    }
    if (!is_set(request->if_match)) {
        return true;
    }
    text_init(&text, if_match, sizeof if_match);
    text_addf(&text, "If-Match: %s", request->if_match);
    return !text_overflowed(&text) && add_line(headers, if_match);
}

/* libcurl gets the addresses of a name from us, because we know them without a name server. If the
 * name server says that there are none, libcurl tells it in its own words. */
static enum status find_host(const char *url, struct curl_slist **known, struct err *err)
{
    char line[HOSTS_NAME_SIZE + 8 + HOSTS_ADDRESSES_MAX * (HOSTS_ADDRESS_SIZE + 3)];
    const char *port = nodes_port(url, "");
    char host[HOSTS_NAME_SIZE];
    struct hosts_found found;
    struct text text;

    if (!nodes_bare_host(url, host, sizeof host) || !hosts_is_name(host) || port[0] == '\0') {
        return STATUS_OK;
    }
    hosts_wait(host, CONNECT_TIMEOUT_MS, &found);
    if (found.count == 0) {
        return found.is_pending
                   ? ERR(err, IO, "%s: could not look up \"%s\": %s", url, host, found.why)
                   : STATUS_OK;
    }
    text_init(&text, line, sizeof line);
    text_addf(&text, "%s:%.*s", host, (int)strcspn(port, "/"), port);
    for (uint32_t i = 0; i < found.count; i++) {
        const bool is_v6 = strchr(found.addresses[i], ':') != NULL;

        text_addf(&text, is_v6 ? "%s[%s]" : "%s%s", i == 0 ? ":" : ",", found.addresses[i]);
    }
    return add_line(known, line) ? STATUS_OK : ERR(err, FULL, "out of memory");
}

/* What helps, where the message of the library does not say it. */
static const char *hint(CURLcode code, const char *url)
{
    const bool is_tls = text_starts_with(url, "https:");

    if (code == CURLE_UNSUPPORTED_PROTOCOL && !text_starts_with(url, "http")) {
        return "; there is no separate DCS, so specify the address of a node, such as "
               "http://10.0.0.1:8008";
    }
    switch ((int)code) {
    case CURLE_PEER_FAILED_VERIFICATION:
        return "; specify the CA that signed it with --cacert or ctl.cacert, or use -k";
    case CURLE_SSL_CONNECT_ERROR:
    case CURLE_OPERATION_TIMEDOUT:
        return is_tls ? "; if the node uses plain HTTP, specify http://" : "";
    case CURLE_GOT_NOTHING:
    case CURLE_RECV_ERROR:
    case CURLE_UNSUPPORTED_PROTOCOL:
        return is_tls ? "" : "; if the node uses TLS, specify https://";
    default:
        return "";
    }
}

/* Runs what was set up; tells whether a failure came before or after the request was sent. */
static enum status perform(
    CURL *curl, const struct client_request *request, struct exchange *exchange,
    const char *message, struct err *err)
{
    const char *url = request->url;
    const CURLcode code = curl_easy_perform(curl);
    long sent_bytes = 0;

    if (code == CURLE_OK) {
        (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &exchange->answer->code);
        return STATUS_OK;
    }
    exchange->is_unverified = code == CURLE_PEER_FAILED_VERIFICATION;
    if (exchange->too_large) {
        return ERR(err, INVALID, "%s: the response is too large to come from a node", url);
    }
    if (curl_easy_getinfo(curl, CURLINFO_REQUEST_SIZE, &sent_bytes) == CURLE_OK && sent_bytes > 0) {
        return ERR(
            err, TIMEOUT, "%s: no answer: %s%s", url,
            message[0] != '\0' ? message : curl_easy_strerror(code),
            text_equal(request->method, "GET")
                ? hint(code, url)
                : "; the request may have been carried out, so check `" CTL_NAME " list`");
    }
    return ERR(
        err, IO, "%s: %s%s", url, message[0] != '\0' ? message : curl_easy_strerror(code),
        hint(code, url));
}

static enum status call(
    struct client *client, CURL *curl, const struct client_request *request,
    struct client_answer *answer, struct err *err)
{
    enum status status = STATUS_OK;
    struct exchange exchange = {.answer = answer};
    struct curl_slist *headers = NULL;
    struct curl_slist *known = NULL;
    char message[CURL_ERROR_SIZE] = "";
    CURLcode code;

    *answer = (struct client_answer){.body = calloc(1, 1)};
    if (answer->body == NULL || !make_headers(request, &headers)) {
        status = ERR(err, FULL, "out of memory");
        goto out;
    }
    status = find_host(request->url, &known, err);
    if (status != STATUS_OK) {
        goto out;
    }
    curl_easy_reset(curl); /* Keeps the open connections. */
    if (!client->needs_directory) {
        (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL); /* It fails only if there is none. */
    }
    code = set_transfer(curl, &exchange, message);
    code = code != CURLE_OK ? code : curl_easy_setopt(curl, CURLOPT_RESOLVE, known);
    code = code != CURLE_OK ? code : set_security(curl, &client->settings);
    if (code == CURLE_OK && needs_login(request)) {
        code = set_login(curl, &client->settings);
    }
    if (code == CURLE_OK && request->waiting != NULL) {
        code = set_waiting(curl, request);
    }
    code = code != CURLE_OK ? code : set_request(curl, request, headers);
    if (code != CURLE_OK) {
        status = ERR(err, IO, "%s: %s", request->url, curl_easy_strerror(code));
        goto out;
    }
    status = perform(curl, request, &exchange, message, err);
    client->needs_directory = client->needs_directory || exchange.is_unverified;
    if (exchange.is_unverified) {
        client->lacks_tls = true;
    } else if (status == STATUS_OK) {
        client->lacks_tls = answer->code == 403 && strstr(answer->body, "tls.plain_http") != NULL;
    }

out:
    curl_slist_free_all(known);
    curl_slist_free_all(headers);
    return status;
}

enum status client_call(
    struct client *client, const struct client_request *request, struct client_answer *answer,
    struct err *err)
{
    CURL *curl = client->busy ? curl_easy_init() : client->curl;
    const bool was_busy = client->busy;
    const bool had_directory = client->needs_directory;
    struct client_request secured = *request;
    char url[URL_SIZE];
    enum status status;

    if (client->settings.only_https && text_starts_with(request->url, "http://")) {
        (void)snprintf(url, sizeof url, "https%s", request->url + strlen("http"));
        secured.url = url;
        request = &secured;
    }
    *answer = (struct client_answer){0};
    if (curl == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    client->busy = true;
    status = call(client, curl, request, answer, err);
    if (status == STATUS_IO && client->needs_directory != had_directory) {
        client_answer_deinit(answer);
        status = call(client, curl, request, answer, err);
    }
    client->busy = was_busy;
    if (client->settings.verbose) {
        char code[16];

        (void)snprintf(code, sizeof code, "%ld", answer->code);
        (void)fprintf(
            stderr, "DEBUG: %s %s: %s\n", request->method, request->url,
            status == STATUS_OK ? code : err->text);
    }
    if (was_busy) {
        curl_easy_cleanup(curl);
    }
    return status;
}

bool client_lacks_tls(const struct client *client)
{
    return client->lacks_tls;
}

void client_answer_deinit(struct client_answer *answer)
{
    free(answer->body);
    *answer = (struct client_answer){0};
}

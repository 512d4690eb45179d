/*
 * The conversation, after the handshake:
 *
 *     the giver   "ok LENGTH\n" and the settings, or "no REASON\n"
 *     the taker   "done\n", when the settings are on its disk
 *
 * If it breaks off before "done", the machine may come again.
 */
#include "cli/kit/meet/handout_sys.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "base/number.h"
#include "base/text.h"
#include "cli/kit/firewall/firewall.h"
#include "cli/kit/place_sys.h"
#include "peer/tls_gnutls.h"

/* It names the key in the handshake. No cluster has such a name. */
#define SCOPE "'join'"

#define VISITORS_MAX 64
#define TALK_MS      20000 /* A visit may take this long until it gets settings, as may the fetch. */
#define LINE_SIZE    512
#define REFUSALS_MAX 20 /* So many are told. Strangers must not fill the screen. */
#define DONE         "done\n"

/* --- Codes --- */

/* Without letters and digits that look alike. */
static const char letters[] = "abcdefghjkmnpqrstuvwxyz023456789";

void handout_make_password(char *password, size_t size)
{
    uint8_t bytes[64];

    ASSERT(size - 1 <= sizeof bytes);
    ASSERT(getrandom(bytes, size - 1, 0) == (ssize_t)(size - 1));
    for (size_t i = 0; i < size - 1; i++) {
        password[i] = letters[bytes[i] % 32];
    }
    password[size - 1] = '\0';
}

void handout_make_code(char code[HANDOUT_CODE_SIZE])
{
    handout_make_password(code, HANDOUT_CODE_SIZE);
    code[4] = code[9] = code[14] = '-';
}

/* People leave out dashes, or type capital letters. Editors add blanks and a byte order mark. */
static void clean_code(const char *typed, char code[HANDOUT_CODE_MAX + 1])
{
    struct text text;

    text_init(&text, code, HANDOUT_CODE_MAX + 1);
    for (const char *at = text_after_bom(typed); *at != '\0'; at++) {
        const char letter = *at >= 'A' && *at <= 'Z' ? (char)(*at - 'A' + 'a') : *at;

        if (letter != '-' && letter != ' ' && letter != '\t') {
            text_add_bytes(&text, &letter, 1);
        }
    }
}

enum status handout_read_code(const char *path, char code[HANDOUT_CODE_MAX + 1], struct err *err)
{
    char line[HANDOUT_CODE_MAX + sizeof "\r\n"];
    size_t length = 0;
    const enum status status = file_read(path, line, sizeof line, &length, err);

    if (status != STATUS_OK && status != STATUS_INVALID) {
        return status;
    }
    while (status == STATUS_OK && length > 0 &&
           (line[length - 1] == '\n' || line[length - 1] == '\r')) {
        line[--length] = '\0';
    }
    if (status == STATUS_OK && length <= HANDOUT_CODE_MAX && strcspn(line, "\r\n") == length) {
        clean_code(line, code);
        if (strlen(code) >= HANDOUT_CODE_MIN) {
            return STATUS_OK;
        }
    }
    return ERR(
        err, INVALID,
        "\"%s\" does not contain a valid code: one line of %d to %d random letters and digits. "
        "Generate one with `openssl rand -hex 16`",
        path, HANDOUT_CODE_MIN, HANDOUT_CODE_MAX);
}

static enum status make_keys(const char *typed, struct tls_keys **keys, struct err *err)
{
    char code[HANDOUT_CODE_MAX + 1];
    const struct tls_settings settings = {.password = code, .scope = SCOPE};

    clean_code(typed, code);
    return tls_keys_create(&settings, keys, err);
}

/* --- One connection --- */

struct channel {
    int fd; /* -1: none. */
    struct tls *tls;
};

static void channel_close(struct channel *channel)
{
    if (channel->fd != -1) {
        (void)close(channel->fd);
    }
    tls_destroy(channel->tls);
    *channel = (struct channel){.fd = -1};
}

/* Sends what the socket takes. */
static enum status channel_send(struct channel *channel, struct err *err)
{
    struct buffer *output = tls_output(channel->tls);

    while (output->length > 0) {
        const ssize_t count =
            send(channel->fd, buffer_bytes(output), output->length, MSG_DONTWAIT | MSG_NOSIGNAL);

        if (count > 0) {
            buffer_consume(output, (size_t)count);
        } else if (errno == EAGAIN) {
            break;
        } else if (errno != EINTR) {
            return ERR(err, IO, "the connection was lost: %s", strerror(errno));
        }
    }
    return STATUS_OK;
}

/* Takes in one piece of what has come, and sends. IO: the connection is over. REFUSED: TLS is. */
static enum status channel_move(struct channel *channel, struct err *err)
{
    uint8_t bytes[4096];
    struct err ignored;
    enum status status = STATUS_OK;
    const ssize_t count = recv(channel->fd, bytes, sizeof bytes, MSG_DONTWAIT);

    if (count > 0) {
        status = tls_feed(channel->tls, bytes, (size_t)count, err);
    } else if (count == 0) {
        return ERR(err, IO, "the other side closed the connection");
    } else if (errno != EAGAIN && errno != EINTR) {
        return ERR(err, IO, "the connection was lost: %s", strerror(errno));
    }
    if (status != STATUS_OK) {
        (void)channel_send(channel, &ignored); /* An alert may tell the other side why. */
        return status;
    }
    return channel_send(channel, err);
}

static enum status channel_write(struct channel *channel, const char *text, struct err *err)
{
    const uint8_t *bytes = (const uint8_t *)text;
    enum status status = tls_write(channel->tls, bytes, strlen(text), bytes, 0, err);

    return status == STATUS_OK ? channel_send(channel, err) : status;
}

static short wanted(const struct channel *channel)
{
    return (short)(POLLIN | (tls_output(channel->tls)->length > 0 ? POLLOUT : 0));
}

/* --- The one that gives --- */

struct visitor {
    struct channel channel;
    uint64_t end_ms;
    char address[IP_TEXT_SIZE];
    struct handout_item *item; /* What it was sent. */
    bool is_answered;
};

struct giver {
    struct handout *handout;
    struct tls_keys *keys;
    int fd;
    uint32_t refusals;
    struct visitor visitors[VISITORS_MAX];
};

static void print_peer(int fd, char text[IP_TEXT_SIZE])
{
    struct sockaddr_storage address;
    socklen_t size = sizeof address;
    struct ip ip;

    if (getpeername(fd, (struct sockaddr *)&address, &size) == 0 &&
        ip_of_socket_address(&address, &ip)) {
        ip_print(&ip, text, IP_TEXT_SIZE);
    } else {
        text_copy_cut(text, IP_TEXT_SIZE, "an unknown address");
    }
}

static enum status open_port(const struct handout *handout, int *fd, struct err *err)
{
    const int on = 1;
    struct sockaddr_storage address;
    const socklen_t size = ip_socket_address(handout->address, handout->port, &address);

    if (size == 0) {
        return ERR(err, INVALID, "\"%s\" is not a valid address", handout->address);
    }
    *fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (*fd == -1 || setsockopt(*fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        bind(*fd, (struct sockaddr *)&address, size) != 0 || listen(*fd, VISITORS_MAX) != 0) {
        const int why = errno;

        return ERR(
            err, IO, "could not listen on %s, port %u: %s%s", handout->address,
            (unsigned)handout->port, strerror(why),
            why == EADDRINUSE ? "; is the same command running in another terminal?" : "");
    }
    return STATUS_OK;
}

/* A free place. If there is none, whoever has been here for the longest and has not shown the code
 * has to go. So strangers that only hold connections keep nobody out. */
static struct visitor *find_place(struct giver *giver)
{
    struct visitor *oldest = NULL;

    for (size_t i = 0; i < VISITORS_MAX; i++) {
        struct visitor *visitor = &giver->visitors[i];

        if (visitor->channel.fd == -1) {
            return visitor;
        }
        if (!tls_ready(visitor->channel.tls) &&
            (oldest == NULL || visitor->end_ms < oldest->end_ms)) {
            oldest = visitor;
        }
    }
    if (oldest != NULL) {
        channel_close(&oldest->channel);
    }
    return oldest;
}

static void welcome(struct giver *giver)
{
    const int fd = accept4(giver->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    struct visitor *visitor = fd == -1 ? NULL : find_place(giver);
    struct err err;

    if (visitor == NULL) {
        if (fd != -1) {
            (void)close(fd);
        }
        return;
    }
    *visitor = (struct visitor){.channel.fd = fd, .end_ms = clock_boot_ms() + TALK_MS};
    print_peer(fd, visitor->address);
    if (tls_create(giver->keys, TLS_SERVER, &visitor->channel.tls, &err) != STATUS_OK) {
        channel_close(&visitor->channel);
    }
}

static void expect(const struct handout *handout, struct text *text)
{
    const char *between = "";

    for (uint32_t i = 0; i < handout->item_count; i++) {
        const struct handout_item *item = &handout->items[i];

        if (!item->is_taken) {
            text_addf(text, "%s%s at %s", between, item->name, item->address);
            between = ", ";
        }
    }
}

static void tell_refusal(struct giver *giver, const struct visitor *visitor, const char *why)
{
    if (giver->refusals++ < REFUSALS_MAX) {
        giver->handout->told(giver->handout->owner, NULL, visitor->address, why);
    }
}

/* Which node is it? */
static enum status answer(struct giver *giver, struct visitor *visitor, struct err *err)
{
    struct handout *handout = giver->handout;
    char line[LINE_SIZE];
    struct text text;

    visitor->is_answered = true;
    text_init(&text, line, sizeof line - 1);
    for (uint32_t i = 0; i < handout->item_count; i++) {
        if (!text_equal(handout->items[i].address, visitor->address)) {
            continue;
        }
        if (!handout->items[i].is_taken) {
            enum status status;

            visitor->item = &handout->items[i];
            visitor->end_ms = UINT64_MAX; /* It may be slow to set itself up, and comes no more. */
            text_addf(&text, "ok %zu\n", strlen(visitor->item->text));
            status = channel_write(&visitor->channel, line, err);
            return status != STATUS_OK ? status
                                       : channel_write(&visitor->channel, visitor->item->text, err);
        }
        text_addf(
            &text,
            "no %s has already fetched its settings. If that was not you, someone else has all "
            "passwords of this cluster: start again with new ones",
            handout->items[i].name);
    }
    if (text.length == 0) {
        text_addf(
            &text, "no this machine connected from %s, but the expected nodes are ",
            visitor->address);
        expect(handout, &text);
    }
    tell_refusal(giver, visitor, line + strlen("no "));
    line[text.length] = '\n';
    line[text.length + 1] = '\0';
    return channel_write(&visitor->channel, line, err);
}

static bool has_line(struct channel *channel, const char *line)
{
    const struct buffer *input = tls_input(channel->tls);

    return input->length >= strlen(line) && memcmp(buffer_bytes(input), line, strlen(line)) == 0;
}

static void talk(struct giver *giver, struct visitor *visitor)
{
    struct channel *channel = &visitor->channel;
    struct err err;
    enum status status = channel_move(channel, &err);

    if (status == STATUS_REFUSED && !tls_ready(channel->tls) && !visitor->is_answered) {
        tell_refusal(giver, visitor, "wrong code");
    }
    if (status == STATUS_OK && tls_ready(channel->tls) && !visitor->is_answered) {
        status = answer(giver, visitor, &err);
    }
    if (status == STATUS_OK && visitor->item != NULL && has_line(channel, DONE)) {
        if (!visitor->item->is_taken) {
            visitor->item->is_taken = true;
            giver->handout->told(giver->handout->owner, visitor->item, visitor->address, NULL);
        }
        channel_close(channel);
    } else if (status != STATUS_OK || tls_input(channel->tls)->length > strlen(DONE)) {
        channel_close(channel);
    }
}

void handout_serve(struct giver *giver, uint64_t end_ms)
{
    struct pollfd fds[VISITORS_MAX + 1] = {
        {.fd = giver->fd, .events = POLLIN}
    };
    const uint64_t now_ms = clock_boot_ms();
    uint64_t wake_ms = end_ms;

    for (size_t i = 0; i < VISITORS_MAX; i++) {
        struct visitor *visitor = &giver->visitors[i];

        if (visitor->channel.fd != -1 && visitor->end_ms <= now_ms) {
            channel_close(&visitor->channel);
        }
        fds[i + 1].fd = visitor->channel.fd; /* poll() leaves out what is negative. */
        if (visitor->channel.fd != -1) {
            fds[i + 1].events = wanted(&visitor->channel);
            wake_ms = u64_min(wake_ms, visitor->end_ms);
        }
    }
    if (poll(fds, VISITORS_MAX + 1, (int)(wake_ms > now_ms ? wake_ms - now_ms : 0)) <= 0) {
        return;
    }
    for (size_t i = 0; i < VISITORS_MAX; i++) {
        if (fds[i + 1].revents != 0) {
            talk(giver, &giver->visitors[i]);
        }
    }
    if (fds[0].revents != 0) {
        welcome(giver);
    }
}

enum status handout_open(struct handout *handout, struct giver **opened, struct err *err)
{
    struct giver *giver = malloc(sizeof *giver);

    ASSERT(giver != NULL);
    *giver = (struct giver){.handout = handout, .fd = -1};
    for (size_t i = 0; i < VISITORS_MAX; i++) {
        giver->visitors[i].channel.fd = -1;
    }
    *opened = giver;
    return make_keys(handout->code, &giver->keys, err) == STATUS_OK
               ? open_port(handout, &giver->fd, err)
               : err->status;
}

void handout_close(struct giver *giver)
{
    if (giver->fd != -1) {
        (void)close(giver->fd);
    }
    for (size_t i = 0; i < VISITORS_MAX; i++) {
        channel_close(&giver->visitors[i].channel);
    }
    tls_keys_destroy(giver->keys);
    free(giver);
}

/* --- The one that takes --- */

static enum status wait_for(struct channel *channel, short events, uint64_t end_ms, struct err *err)
{
    struct pollfd one = {.fd = channel->fd, .events = events};
    const uint64_t now_ms = clock_boot_ms();
    const int count = now_ms >= end_ms ? 0 : poll(&one, 1, (int)(end_ms - now_ms));

    if (count == 0) {
        return ERR(err, TIMEOUT, "no response; open this port in the firewalls");
    }
    return count > 0 || errno == EINTR ? STATUS_OK : ERR(err, IO, "%s", strerror(errno));
}

static enum status fail_to_connect(int error, struct err *err)
{
    if (firewall_of_error(error) == FIREWALL_FIREWALLD) {
        return ERR(err, IO, "%s; " HANDOUT_REJECTED, strerror(error));
    }
    return ERR(
        err, IO, "%s%s", strerror(error),
        error == ECONNREFUSED
            ? "; \"setup\" or \"member add\" must be running there, and waiting for this machine"
            : "");
}

static enum status reach(
    const char *text, uint16_t port, uint64_t end_ms, struct channel *channel, struct err *err)
{
    struct sockaddr_storage address;
    char found[IP_TEXT_SIZE];
    const socklen_t size = place_find_address(text, found, sizeof found)
                               ? ip_socket_address(found, port, &address)
                               : 0;
    socklen_t error_size = sizeof(int);
    enum status status;
    int error = 0;

    if (size == 0) {
        return ERR(
            err, INVALID,
            "this is not an IP address or a known host name; specify the address of the first "
            "machine");
    }
    channel->fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (channel->fd == -1 ||
        (connect(channel->fd, (struct sockaddr *)&address, size) != 0 && errno != EINPROGRESS)) {
        return ERR(err, IO, "could not connect: %s", strerror(errno));
    }
    status = wait_for(channel, POLLOUT, end_ms, err);
    if (status != STATUS_OK) {
        return status == STATUS_TIMEOUT ? ERR(err, TIMEOUT, HANDOUT_DROPPED) : status;
    }
    (void)getsockopt(channel->fd, SOL_SOCKET, SO_ERROR, &error, &error_size);
    return error == 0 ? STATUS_OK : fail_to_connect(error, err);
}

/* Waits for a line, or for the settings after it. */
static enum status receive(struct channel *channel, size_t length, uint64_t end_ms, struct err *err)
{
    const struct buffer *input = tls_input(channel->tls);
    enum status status = STATUS_OK;

    while (status == STATUS_OK &&
           (length > 0
                ? input->length < length
                : input->length == 0 || memchr(buffer_bytes(input), '\n', input->length) == NULL)) {
        if (input->length > HANDOUT_BYTES_MAX) {
            return ERR(
                err, INVALID, "the response is too long; do both machines run the same version?");
        }
        status = wait_for(channel, wanted(channel), end_ms, err);
        if (status == STATUS_OK) {
            status = channel_move(channel, err);
        }
    }
    return status;
}

static enum status read_answer(
    struct channel *channel, uint64_t end_ms, char **text, struct err *err)
{
    struct buffer *input = tls_input(channel->tls);
    enum status status = receive(channel, 0, end_ms, err);
    char line[LINE_SIZE];
    size_t length = 0;
    const char *end;

    if (status != STATUS_OK) {
        return status;
    }
    end = memchr(buffer_bytes(input), '\n', input->length);
    length = (size_t)(end - (const char *)buffer_bytes(input));
    if (length >= sizeof line) {
        return ERR(
            err, INVALID, "the response is too long; do both machines run the same version?");
    }
    memcpy(line, buffer_bytes(input), length);
    line[length] = '\0';
    buffer_consume(input, length + 1);
    if (text_starts_with(line, "no ")) {
        return ERR(err, REFUSED, "%s", line + strlen("no "));
    }
    length = text_starts_with(line, "ok ") ? strtoul(line + strlen("ok "), NULL, 10) : 0;
    if (length == 0 || length > HANDOUT_BYTES_MAX) {
        return ERR(err, INVALID, "unexpected response; do both machines run the same version?");
    }
    status = receive(channel, length, end_ms, err);
    if (status == STATUS_OK) {
        *text = strndup((const char *)buffer_bytes(input), length);
        ASSERT(*text != NULL);
    }
    return status;
}

static enum status shake_hands(struct channel *channel, uint64_t end_ms, struct err *err)
{
    enum status status = tls_start(channel->tls, err);

    if (status == STATUS_OK) {
        status = channel_send(channel, err);
    }
    while (status == STATUS_OK && !tls_ready(channel->tls)) {
        status = wait_for(channel, wanted(channel), end_ms, err);
        if (status == STATUS_OK) {
            status = channel_move(channel, err);
        }
    }
    return status == STATUS_REFUSED
               ? ERR(err, REFUSED, HANDOUT_WRONG_CODE ". The other machine shows the correct code")
               : status;
}

enum status handout_fetch(
    const char *address, uint16_t port, const char *code, handout_keep *keep, void *owner,
    struct err *err)
{
    const uint64_t end_ms = clock_boot_ms() + TALK_MS;
    struct channel channel = {.fd = -1};
    struct tls_keys *keys = NULL;
    char *text = NULL;
    enum status status = STATUS_OK;

    if (make_keys(code, &keys, err) != STATUS_OK ||
        tls_create(keys, TLS_CLIENT, &channel.tls, err) != STATUS_OK ||
        reach(address, port, end_ms, &channel, err) != STATUS_OK ||
        shake_hands(&channel, end_ms, err) != STATUS_OK ||
        read_answer(&channel, end_ms, &text, err) != STATUS_OK) {
        status = err->status;
        err_add_context(err, "%s, port %u", address, (unsigned)port);
    } else if (keep != NULL) {
        status = keep(owner, text, err);
        status = status == STATUS_OK ? channel_write(&channel, DONE, err) : status;
    }
    channel_close(&channel);
    tls_keys_destroy(keys);
    free(text);
    return status;
}

enum status handout_greet(const char *address, uint16_t port, const struct tls_settings *secret)
{
    const uint64_t end_ms = clock_boot_ms() + TALK_MS / 4;
    struct channel channel = {.fd = -1};
    struct tls_keys *keys = NULL;
    struct err err;
    const bool is_known = tls_keys_create(secret, &keys, &err) == STATUS_OK &&
                          tls_create(keys, TLS_CLIENT, &channel.tls, &err) == STATUS_OK &&
                          reach(address, port, end_ms, &channel, &err) == STATUS_OK &&
                          shake_hands(&channel, end_ms, &err) == STATUS_OK;

    channel_close(&channel);
    tls_keys_destroy(keys);
    return is_known ? STATUS_OK : err.status;
}

#include "api/auth.h"

#include <stddef.h>
#include <string.h>

#include "base/assert.h"
#include "base/text.h"
#include "conf/sample_passwords.h"

#define ADDRESS_BITS 128

bool auth_net_contains(const struct auth_net *net, const struct ip *address)
{
    ASSERT(net->prefix_bits <= ADDRESS_BITS);
    for (uint32_t bit = 0; bit < net->prefix_bits; bit += 8) {
        const uint32_t left = net->prefix_bits - bit;
        const uint32_t mask = left >= 8 ? 0xffu : 0xffu << (8 - left) & 0xffu;

        if (((net->address.bytes[bit / 8] ^ address->bytes[bit / 8]) & mask) != 0) {
            return false;
        }
    }
    return true;
}

bool auth_url_host(const char *url, char *host, size_t size)
{
    const char *start = strstr(url, "://");
    size_t length;

    if (start == NULL) {
        return false;
    }
    start += 3;
    if (*start == '[') {
        start++;
        length = strcspn(start, "]");
    } else {
        length = strcspn(start, ":/");
    }
    if (length == 0 || length >= size) {
        return false;
    }
    memcpy(host, start, length);
    host[length] = '\0';
    return true;
}

/* Every byte of what was given is looked at, and none more of what is right shows in the time. */
static bool same_secret(const char *given, const char *right)
{
    const size_t given_size = strlen(given) + 1;
    const size_t right_size = strlen(right) + 1;
    uint32_t difference = given_size == right_size ? 0 : 1;

    for (size_t i = 0; i < given_size; i++) {
        difference |= (uint8_t)given[i] ^ (uint32_t)(uint8_t)right[i % right_size];
    }
    return difference == 0;
}

static bool login_matches(const struct auth_rules *rules, const struct auth_caller *caller)
{
    const char *username = caller->username == NULL ? "" : caller->username;
    const char *password = caller->password == NULL ? "" : caller->password;
    const char *wanted = rules->password == NULL ? "" : rules->password;
    const bool username_ok = same_secret(username, rules->username);
    /* A script may send the file of the password as it is, with a byte order mark. */
    const bool password_ok = same_secret(text_after_bom(password), text_after_bom(wanted));
    const bool next_ok = rules->next_password != NULL && rules->next_password[0] != '\0' &&
                         same_secret(text_after_bom(password), rules->next_password);

    return username_ok && (password_ok || next_ok);
}

static bool is_sample(const char *password)
{
    return password != NULL && sample_passwords_have(text_after_bom(password));
}

/* Any wrong login gets AUTH_SAMPLE too, because after a 403 pgbatonctl asks its own node instead.
 */
static enum auth_verdict judge_login(
    const struct auth_rules *rules, const struct auth_caller *caller)
{
    const bool is_known =
        caller->page == AUTH_PAGE_NONE && (caller->local || rules->check_certificate);
    const bool matches = caller->has_login && login_matches(rules, caller);

    if (!is_known && (matches ? is_sample(caller->password) : is_sample(rules->password))) {
        return AUTH_SAMPLE;
    }
    if (!caller->has_login) {
        return AUTH_NO_LOGIN;
    }
    return matches ? AUTH_OK : AUTH_WRONG_LOGIN;
}

bool auth_has_no_rule(const struct auth_rules *rules)
{
    return !rules->check_address && !rules->check_certificate && rules->username == NULL;
}

enum auth_verdict auth_judge(const struct auth_rules *rules, const struct auth_caller *caller)
{
    if (rules->check_address && !caller->address_allowed) {
        return AUTH_ADDRESS;
    }
    if (rules->check_certificate && !caller->certificate_ok) {
        return caller->certificate_is_misused ? AUTH_PURPOSE : AUTH_CERTIFICATE;
    }
    if (caller->page == AUTH_PAGE_FOREIGN ||
        (caller->page == AUTH_PAGE_OWN && rules->username == NULL)) {
        return AUTH_PAGE;
    }
    if (rules->username == NULL) {
        return auth_has_no_rule(rules) && !caller->local ? AUTH_NOT_LOCAL : AUTH_OK;
    }
    return judge_login(rules, caller);
}

bool auth_sees_secrets(const struct auth_rules *rules, const struct auth_caller *caller)
{
    return (caller->local && caller->page == AUTH_PAGE_NONE) ||
           auth_judge(rules, caller) == AUTH_OK;
}

uint32_t auth_code(enum auth_verdict verdict)
{
    switch (verdict) {
    case AUTH_OK:
        return 200;
    case AUTH_ADDRESS:
    case AUTH_CERTIFICATE:
    case AUTH_PURPOSE:
    case AUTH_PAGE:
    case AUTH_NOT_LOCAL:
    case AUTH_SAMPLE:
        return 403;
    case AUTH_NO_LOGIN:
    case AUTH_WRONG_LOGIN:
        return 401;
    }
    UNREACHABLE();
}

const char *auth_text(enum auth_verdict verdict)
{
    switch (verdict) {
    case AUTH_OK:
        return "ok";
    case AUTH_ADDRESS:
        return "Access is denied: your address is not in restapi.allowlist";
    case AUTH_CERTIFICATE:
        return "client certificate required: this node accepts changes only from clients that "
               "present one";
    case AUTH_PURPOSE:
        return "client certificate required: yours does not allow clientAuth, and is not a "
               "member's server certificate; set ctl.certfile to one with clientAuth. A node also "
               "accepts its own ctl.certfile, so you may instead set ctl.certfile to your "
               "certificate on every node, and reload";
    case AUTH_PAGE:
        return "Access is denied: a web page can make changes only if it came from this node and "
               "is authenticated";
    case AUTH_NOT_LOCAL:
        return "Access is denied: changes are accepted only from programs that run on this node, "
               "as root or as PostgreSQL's user, until you set restapi.authentication (username "
               "and password) in the settings file of every node, or restapi.allowlist";
    case AUTH_SAMPLE:
        return "Access is denied: restapi.authentication has a publicly known sample password, so "
               "changes are accepted only from root or PostgreSQL's user on this node; to replace "
               "the password, run `sudo pgbatonctl secrets rotate api` on the primary";
    case AUTH_NO_LOGIN:
        return "no auth header received: a change requires the username and password of "
               "restapi.authentication";
    case AUTH_WRONG_LOGIN:
        return "not authenticated: the username or password is wrong";
    }
    UNREACHABLE();
}

#include "pgctl/sql/login.h"

#include "base/assert.h"
#include "base/text.h"

size_t login_add(struct sql_setting settings[], size_t count, const char *key, const char *value)
{
    if (value == NULL || value[0] == '\0') {
        return count;
    }
    ASSERT(count < SQL_SETTINGS_MAX);
    settings[count] = (struct sql_setting){key, value};
    return count + 1;
}

size_t login_add_tls(const struct conf_user *user, struct sql_setting settings[], size_t count)
{
    count = login_add(settings, count, "sslmode", user->sslmode);
    count = login_add(settings, count, "sslkey", user->sslkey);
    count = login_add(settings, count, "sslpassword", user->sslpassword);
    count = login_add(settings, count, "sslcert", user->sslcert);
    count = login_add(settings, count, "sslrootcert", user->sslrootcert);
    count = login_add(settings, count, "sslcrl", user->sslcrl);
    count = login_add(settings, count, "sslcrldir", user->sslcrldir);
    count = login_add(settings, count, "gssencmode", user->gssencmode);
    return login_add(settings, count, "channel_binding", user->channel_binding);
}

const char *login_require_auth(const struct conf_user *user)
{
    const bool is_verified = user->sslmode != NULL && text_starts_with(user->sslmode, "verify-");

    return is_verified ? NULL : LOGIN_NOT_CLEAR;
}

size_t login_pgbouncer(
    const struct conf_pgbouncer *conf, const char *host, const char *port,
    struct sql_setting settings[])
{
    size_t count = login_add(settings, 0, "host", host);

    count = login_add(settings, count, "port", port);
    count = login_add(settings, count, "dbname", "pgbouncer");
    count = login_add(settings, count, "user", conf->username);
    return login_add(settings, count, "password", conf->password);
}

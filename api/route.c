#include "api/route.h"

#include <stddef.h>
#include <string.h>

#include "base/attr.h"
#include "base/text.h"

static const struct route routes[] = {
    {"GET",    "liveness",     ROUTE_LIVENESS,          ROUTE_BODY_NONE,     true },
    {"GET",    "readiness",    ROUTE_READINESS,         ROUTE_BODY_NONE,     true },
    {"GET",    "patroni",      ROUTE_PATRONI,           ROUTE_BODY_NONE,     true },
    {"GET",    "cluster",      ROUTE_CLUSTER,           ROUTE_BODY_NONE,     true },
    {"GET",    "history",      ROUTE_HISTORY,           ROUTE_BODY_NONE,     true },
    {"GET",    "lost",         ROUTE_LOST,              ROUTE_BODY_NONE,     true },
    {"GET",    "lag",          ROUTE_LAG,               ROUTE_BODY_NONE,     true },
    {"GET",    "forecast",     ROUTE_FORECAST,          ROUTE_BODY_NONE,     true },
    {"GET",    "events",       ROUTE_EVENTS,            ROUTE_BODY_NONE,     true },
    {"GET",    "ui",           ROUTE_UI,                ROUTE_BODY_NONE,     true },
    {"GET",    "state",        ROUTE_STATE,             ROUTE_BODY_NONE,     true },
    {"GET",    "findings",     ROUTE_FINDINGS,          ROUTE_BODY_NONE,     false},
    {"GET",    "metrics",      ROUTE_METRICS,           ROUTE_BODY_NONE,     true },
    {"GET",    "failsafe",     ROUTE_FAILSAFE,          ROUTE_BODY_NONE,     true },
    {"GET",    "config",       ROUTE_CONFIG,            ROUTE_BODY_NONE,     true },
    {"PATCH",  "config",       ROUTE_CONFIG_PATCH,      ROUTE_BODY_REQUIRED, false},
    {"PUT",    "config",       ROUTE_CONFIG_PUT,        ROUTE_BODY_REQUIRED, false},
    {"POST",   "switchover",   ROUTE_SWITCHOVER,        ROUTE_BODY_REQUIRED, false},
    {"DELETE", "switchover",   ROUTE_SWITCHOVER_DELETE, ROUTE_BODY_NONE,     false},
    {"POST",   "failover",     ROUTE_FAILOVER,          ROUTE_BODY_REQUIRED, false},
    {"POST",   "restart",      ROUTE_RESTART,           ROUTE_BODY_OPTIONAL, false},
    {"DELETE", "restart",      ROUTE_RESTART_DELETE,    ROUTE_BODY_NONE,     false},
    {"POST",   "reload",       ROUTE_RELOAD,            ROUTE_BODY_LENIENT,  false},
    {"POST",   "reinitialize", ROUTE_REINITIALIZE,      ROUTE_BODY_OPTIONAL, false},
    {"POST",   "recover",      ROUTE_RECOVER,           ROUTE_BODY_OPTIONAL, false},
    {"POST",   "acknowledge",  ROUTE_ACKNOWLEDGE,       ROUTE_BODY_NONE,     false},
    {"DELETE", "members",      ROUTE_MEMBER_DELETE,     ROUTE_BODY_NONE,     false},
    {"POST",   "members",      ROUTE_MEMBER_CALL,       ROUTE_BODY_OPTIONAL, false},
 /* Patroni has these calls and checks their callers. */
    {"POST",   "failsafe",     ROUTE_UNKNOWN,           ROUTE_BODY_NONE,     false},
    {"POST",   "sigterm",      ROUTE_UNKNOWN,           ROUTE_BODY_NONE,     false},
    {"POST",   "citus",        ROUTE_UNKNOWN,           ROUTE_BODY_NONE,     false},
};

static const struct route health = {"GET", "", ROUTE_HEALTH, ROUTE_BODY_NONE, true};
static const struct route unknown = {"", "", ROUTE_UNKNOWN, ROUTE_BODY_NONE, true};

static bool has_segment(const char *path, const char *segment)
{
    const size_t length = strlen(segment);

    return path[0] == '/' && strncmp(path + 1, segment, length) == 0 &&
           (path[1 + length] == '\0' || path[1 + length] == '/');
}

const struct route *route_find(const char *method, const char *path)
{
    if (text_equal(method, "HEAD") || text_equal(method, "OPTIONS")) {
        return &health;
    }
    for (size_t i = 0; i < ARRAY_SIZE(routes); i++) {
        if (text_equal(method, routes[i].method) && has_segment(path, routes[i].segment)) {
            return &routes[i];
        }
    }
    return text_equal(method, "GET") ? &health : &unknown;
}

bool route_is_for_one_node(const struct route *route)
{
    return route->kind == ROUTE_RESTART || route->kind == ROUTE_RESTART_DELETE ||
           route->kind == ROUTE_RELOAD || route->kind == ROUTE_REINITIALIZE ||
           route->kind == ROUTE_FAILOVER;
}

const char *route_rest(const char *path)
{
    const char *slash = path[0] == '/' ? strchr(path + 1, '/') : NULL;

    return slash == NULL ? "" : slash + 1;
}

void route_methods(const char *path, struct text *out)
{
    const char *comma = "";

    for (size_t i = 0; i < ARRAY_SIZE(routes); i++) {
        if (routes[i].kind != ROUTE_UNKNOWN && has_segment(path, routes[i].segment)) {
            text_addf(out, "%s%s", comma, routes[i].method);
            comma = ", ";
        }
    }
}

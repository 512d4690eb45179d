#include "ha/rules/sites.h"

#include "base/text.h"

bool sites_are_same(const char *a, const char *b)
{
    return a[0] != '\0' && text_equal(a, b);
}

bool sites_prefer(enum sites_mode mode, const char *own, const char *site)
{
    if (own[0] == '\0' || mode == SITES_ANY || mode == SITES_BALANCED) {
        return true;
    }
    return site[0] != '\0' &&
           text_equal(own, site) == (mode == SITES_LOCAL_ONLY || mode == SITES_PREFER_LOCAL);
}

bool sites_allow(enum sites_mode mode, const char *own, const char *site)
{
    return (mode != SITES_LOCAL_ONLY && mode != SITES_REMOTE_ONLY) || sites_prefer(mode, own, site);
}

uint32_t sites_turn(enum sites_mode mode, const char *own, const char *site, uint32_t place)
{
    if (mode != SITES_BALANCED || own[0] == '\0') {
        return sites_prefer(mode, own, site) ? 0 : 1;
    }
    return site[0] == '\0' ? UINT32_MAX : 2 * place + (text_equal(own, site) ? 1 : 0);
}

#include "ha/state/status_fields.h"

#include "base/text.h"

#define DIFFERS_UINT(a, b)     ((a) != (b))
#define DIFFERS_INT(a, b)      ((a) != (b))
#define DIFFERS_BOOL(a, b)     ((a) != (b))
#define DIFFERS_TEXT(a, b)     (!text_equal(a, b))
#define DIFFERS_SENTENCE(a, b) DIFFERS_TEXT(a, b)
#define DIFFERS_POSITION(a, b) ((a).timeline != (b).timeline || (a).lsn != (b).lsn)
#define DIFFERS_MEMBER(a, b)   (!cluster_same_member(&(a), &(b)))

#define IS_NEWS_AT_ONCE(kind, a, b)   DIFFERS_##kind(a, b)
#define IS_NEWS_IN_CHANGE(kind, a, b) (primary_changes && DIFFERS_##kind(a, b))
#define IS_NEWS_WHEN_OVER(kind, a, b) (((a) == 0) != ((b) == 0))
#define IS_NEWS_LATER(kind, a, b)     false

bool status_is_news(const struct ha_status *sent, const struct ha_status *now, bool primary_changes)
{
    bool is_news = false;

#define X(when, kind, key, member) \
    is_news = is_news || IS_NEWS_##when(kind, sent->member, now->member);
#define E(when, key, member, last, unknown) X(when, UINT, key, member)
    STATUS_FIELDS(X, E)
#undef E
#undef X
    return is_news;
}

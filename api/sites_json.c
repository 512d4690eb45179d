#include "api/sites_json.h"

#include "api/values_json.h"

static json_t *text_or_null(const char *text)
{
    return text[0] == '\0' ? json_null() : clean_string(text);
}

static json_t *make_site(const struct show *show, const struct forecast_site *site)
{
    const struct forecast *forecast = &site->forecast;
    json_t *item = json_object();

    put(item, "name", clean_string(site->name));
    put(item, "votes", integer(site->votes));
    put(item, "confirms_alone", json_boolean(site->confirms_alone));
    put(item, "state", clean_string(forecast_state_name(forecast->state)));
    put(item, "successor", text_or_null(show_name(show, forecast->successor)));
    put(item, "synchronous", json_boolean(forecast->synchronous));
    put(item, "bytes_at_risk", integer(forecast->bytes_at_risk));
    put(item, "commits_wait", json_boolean(forecast->commits_wait));
    put(item, "voters_left", integer(forecast->voters_left));
    put(item, "text", clean_string(forecast->text));
    put(item, "reason", text_or_null(forecast->reason));
    put(item, "help", text_or_null(forecast->help));
    return item;
}

void sites_put_forecasts(json_t *forecast, const struct show *show)
{
    const struct forecast_sites *all = &show->view->sites;
    json_t *list;

    if (all->count == 0) {
        return;
    }
    list = json_array();
    for (uint32_t i = 0; i < all->count; i++) {
        append(list, make_site(show, &all->sites[i]));
    }
    put(forecast, "votes", integer(all->votes));
    put(forecast, "sites", list);
}

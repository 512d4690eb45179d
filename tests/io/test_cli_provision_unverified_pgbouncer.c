/* The pgbouncer.ini of nodes that demand TLS, and have certificates from another authority. */
#include <string.h>

#include "cli/provision/proxies.h"
#include "tests/lib/settings.h"

TEST(test_pgbouncer_encrypts_without_verifying_if_the_nodes_do)
{
    static struct plan plan = {.demands_tls = true, .has_pgbouncers = true, .databases_file = "f"};
    static char bytes[PROXIES_BYTES];
    struct text text;

    plan.tls = settings_parse(settings_new(), "{authority_secret: s, verify: false}");
    text_init(&text, bytes, sizeof bytes);
    proxies_add_pgbouncer(&plan, &text);
    assert_non_null(strstr(bytes, "\nserver_tls_sslmode = require\n"));
    assert_non_null(strstr(bytes, "\nclient_tls_sslmode = require\n"));
}

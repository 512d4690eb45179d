#include "tests/lib/test.h"

#include <stdio.h>
#include <string.h>

#include "api/http/http.h"

static char bytes[4096];

static uint32_t parse(const char *head, struct http_request *request)
{
    const size_t size = strlen(head);

    assert_true(size < sizeof bytes);
    memcpy(bytes, head, size + 1);
    assert_int_equal(http_head_size(bytes, size, 0), size);
    return http_parse(bytes, size, request);
}

TEST(test_a_request_is_taken_apart)
{
    struct http_request request;

    assert_int_equal(
        parse(
            "PATCH /my%20config?a=1&b HTTP/1.1\r\n"
            "host:  n1:8008 \r\n"
            "Content-Length: 12\r\n"
            "X-Other: x\r\n"
            "If-Match: \"7\"\r\n\r\n",
            &request),
        0);
    assert_string_equal(request.method, "PATCH");
    assert_string_equal(request.path, "/my config");
    assert_string_equal(request.query, "a=1&b");
    assert_string_equal(request.headers[HTTP_HOST], "n1:8008");
    assert_string_equal(request.headers[HTTP_IF_MATCH], "\"7\"");
    assert_null(request.headers[HTTP_ORIGIN]);
    assert_true(request.keep_alive);
    assert_true(request.has_body);
    assert_int_equal(request.body_bytes, 12);
}

TEST(test_a_connection_ends_when_its_caller_wants_that)
{
    static const struct {
        const char *head;
        bool want;
    } cases[] = {
        {"GET / HTTP/1.1\r\n\r\n",                                                true },
        {"GET / HTTP/1.0\r\n\r\n",                                                false},
        {"GET / HTTP/1.1\r\nConnection: Close\r\n\r\n",                           false},
        {"GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",                      true },
        {"GET / HTTP/1.1\r\nConnection: TE, close\r\n\r\n",                       false},
        {"GET / HTTP/1.1\r\nConnection: ,close ,TE\r\n\r\n",                      false},
        {"GET / HTTP/1.1\r\nConnection: close\r\nConnection: keep-alive\r\n\r\n", false},
        {"GET / HTTP/1.1\r\nConnection: closed, close x\r\n\r\n",                 true },
        {"GET / HTTP/1.0\r\nConnection: TE,Keep-Alive\r\n\r\n",                   true },
        {"GET / HTTP/1.2\r\n\r\n",                                                true },
    };
    struct http_request request;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(parse(cases[i].head, &request), 0);
        assert_int_equal(request.keep_alive, cases[i].want);
    }
}

TEST(test_what_can_be_read_in_two_ways_is_refused)
{
    static const struct {
        const char *head;
        uint32_t want;
    } cases[] = {
        {"GET\r\n\r\n",                                                         400},
        {"GET /\r\n\r\n",                                                       400},
        {" / HTTP/1.1\r\n\r\n",                                                 400},
        {"GET / http/1.1\r\n\r\n",                                              400},
        {"GET / HTTP/1.1 x\r\n\r\n",                                            400},
        {"GET / HTTP/2.0\r\n\r\n",                                              505},
        {"GET x HTTP/1.1\r\n\r\n",                                              400},
        {"GET /%zz HTTP/1.1\r\n\r\n",                                           400},
        {"GET /a%00b HTTP/1.1\r\n\r\n",                                         400},
        {"GET http:/// HTTP/1.1\r\n\r\n",                                       400},
        {"GET / HTTP/1.1\r\nHost\r\n\r\n",                                      400},
        {"GET / HTTP/1.1\r\nHost : n1\r\n\r\n",                                 400},
        {"GET / HTTP/1.1\r\n: n1\r\n\r\n",                                      400},
        {"GET / HTTP/1.1\r\nX: a\r\n b\r\n\r\n",                                400}, /* Goes on. */
        {"GET / HTTP/1.1\r\nX: a\rY: b\r\n\r\n",                                400},
        {"GET / HTTP/1.1\r\n\rX: a\r\n\r\n",                                    400},
        {"GET / HTTP/1.1\r\nX: a\x01\r\n\r\n",                                  400},
        {"GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n",                        400},
        {"GET / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",    400},
        {"GET / HTTP/1.1\r\nContent-Length: 1, 2\r\n\r\n",                      400},
        {"GET / HTTP/1.1\r\nContent-Length: +1\r\n\r\n",                        400},
        {"GET / HTTP/1.1\r\nContent-Length:\r\n\r\n",                           400},
        {"GET / HTTP/1.1\r\nContent-Length: 99999999999999999999\r\n\r\n",      413},
        {"GET / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n",                411},
        {"GET / HTTP/1.1\r\nTransfer-Encoding: x\r\nContent-Length: 1\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nTransfer-Encoding: chunked, gzip\r\n\r\n",          400},
        {"GET / HTTP/1.1\r\nTransfer-Encoding: gzip, Chunked\r\n\r\n",          411},
        {"GET / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n",                400},
        {"\r\rGET / HTTP/1.1\r\n\r\n",                                          400},
        {"GET http://u@n1/ HTTP/1.1\r\n\r\n",                                   400},
    };
    static const char with_nul[] = "GET /a\0b HTTP/1.1\r\n\r\n";
    struct http_request request;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const uint32_t code = parse(cases[i].head, &request);

        if (code != cases[i].want) {
            fail_msg("%u, not %u: %s", code, cases[i].want, cases[i].head);
        }
    }
    memcpy(bytes, with_nul, sizeof with_nul);
    assert_int_equal(http_parse(bytes, sizeof with_nul - 1, &request), 400);
}

TEST(test_proxies_send_whole_urls)
{
    struct http_request request;

    assert_int_equal(
        parse("GET http://n1:8008/primary?x HTTP/1.1\r\nVia: 1.1 p\r\n\r\n", &request), 0);
    assert_string_equal(request.path, "/primary");
    assert_string_equal(request.query, "x");
    assert_non_null(request.headers[HTTP_FORWARDED]);
    assert_int_equal(parse("OPTIONS * HTTP/1.1\n\n", &request), 0);
    assert_string_equal(request.path, "*");
}

/* Wherever the bytes of a head are parted, its end is found, and found once. */
TEST(test_a_head_may_come_in_pieces)
{
    static const char *const heads[] = {
        "GET / HTTP/1.1\r\nHost: x\r\n\r\nGET", "GET / HTTP/1.0\n\nGET", "GET / HTTP/1.0\r\n\nGET",
        "\r\n\n\r\nGET / HTTP/1.0\r\n\r\nGET"};

    for (size_t i = 0; i < ARRAY_SIZE(heads); i++) {
        const size_t want = strlen(heads[i]) - 3;

        for (size_t part = 0; part <= want; part++) {
            const size_t size = http_head_size(heads[i], part, 0);

            assert_int_equal(size, part == want ? want : 0);
            assert_int_equal(http_head_size(heads[i], want + 3, part == want ? 0 : part), want);
        }
    }
}

TEST(test_arguments_are_decoded_one_after_the_other)
{
    char query[] = "lag=1%4dB&&tag_dc=east+side&x&=y&z=%&n=%00";
    static const char *const want[][2] = {
        {"lag",    "1MB"      },
        {"tag_dc", "east side"},
        {"x",      ""         },
        {"z",      "%"        },
        {"n",      "%00"      }
    };
    char *at = query;
    const char *name;
    const char *value;

    for (size_t i = 0; i < ARRAY_SIZE(want); i++) {
        assert_true(http_argument(&at, &name, &value));
        assert_string_equal(name, want[i][0]);
        assert_string_equal(value, want[i][1]);
    }
    assert_false(http_argument(&at, &name, &value));
}

TEST(test_logins_are_read)
{
    static const struct {
        const char *header;
        const char *password; /* NULL: none. */
    } cases[] = {
        {"Basic dTpwOnE=",                             "p:q"}, /* u:p:q */
        {"basic dTpwOnE=",                             "p:q"},
        {"Basic dTpwOnE",                              "p:q"},
        {"Basic dTo=",                                 ""   },
        {"Basic dQ==",                                 NULL }, /* No colon. */
        {"Basic dTpw*nE=",                             NULL },
        {"Basic dTpwOnE=x",                            NULL },
        {"Basic dToAcA==",                             NULL }, /* A NUL in the password. */
        {"Bearer dTpwOnE=",                            NULL },
        {"Basic",                                      NULL },
        {"",                                           NULL },
        {"Basic dTpwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHA=", NULL }, /* Does not fit. */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char text[16];
        const char *username = NULL;
        const char *password = NULL;
        const bool ok = http_login(cases[i].header, text, sizeof text, &username, &password);

        assert_int_equal(ok, cases[i].password != NULL);
        if (ok) {
            assert_string_equal(username, "u");
            assert_string_equal(password, cases[i].password);
        }
    }
}

TEST(test_each_form_of_a_request_names_its_host_and_path)
{
    static const struct {
        const char *head;
        const char *host;
        const char *path;
        const char *query;
    } cases[] = {
        {"\r\nGET /a HTTP/1.1\r\nHost: h\r\n\r\n",             "h",       "/a", "" },
        {"\n\r\n\r\nGET /a HTTP/1.1\r\nHost: h\r\n\r\n",       "h",       "/a", "" },
        {"GET HTTP://n1:8008/a?b HTTP/1.1\r\nHost: h\r\n\r\n", "n1:8008", "/a", "b"},
        {"GET http://n1 HTTP/1.1\r\n\r\n",                     "n1",      "/",  "" },
        {"GET https://[::1]?b HTTP/1.1\r\n\r\n",               "[::1]",   "/",  "b"},
    };
    struct http_request request;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(parse(cases[i].head, &request), 0);
        assert_string_equal(request.method, "GET");
        assert_string_equal(request.headers[HTTP_HOST], cases[i].host);
        assert_string_equal(request.path, cases[i].path);
        assert_string_equal(request.query, cases[i].query);
    }
    assert_int_equal(http_head_size("\r\n\r\n", 4, 0), 0);
    assert_int_equal(http_refuse_long_head("\r\nGET /a", 8), 414);
    assert_int_equal(http_refuse_long_head("GET / HTTP/1.1\nX", 16), 431);
}

#include "cli/kit/meet/handout_sys.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock_sys.h"
#include "cli/kit/meet/meeting.h"
#include "tests/lib/test.h"

#define PORT 22230 /* Of 127.0.0.1, where no other test listens. */

/* In place of that of base/clock_sys.c: it stands still until a test moves it. */
static _Atomic uint64_t now_ms = 1000000;

uint64_t clock_boot_ms(void)
{
    return atomic_load(&now_ms);
}

static atomic_uint refusals;
static char refused_why[512];

static void told(void *owner, const struct handout_item *item, const char *address, const char *why)
{
    (void)owner;
    assert_string_equal(address, "127.0.0.1");
    if (item == NULL) {
        (void)strncpy(refused_why, why, sizeof refused_why - 1);
        atomic_fetch_add(&refusals, 1);
    }
}

struct world {
    struct handout_item items[2];
    struct handout handout;
    char code[HANDOUT_CODE_SIZE];
    struct giver *giver;
    atomic_bool ends;
    struct err err;
    pthread_t thread;
};

static void *give(void *argument)
{
    struct world *world = argument;

    while (!atomic_load(&world->ends) || !world->items[0].is_taken) { /* Or `timeout` ends us. */
        handout_serve(world->giver, clock_boot_ms() + 10);
    }
    return NULL;
}

/* The second node comes from an address that nobody here has. */
static void begin(struct world *world, const char *text, uint32_t items)
{
    *world = (struct world){
        .items =
            {{.name = "n1", .address = "127.0.0.1", .text = text},
                    {.name = "n2", .address = "10.9.9.9", .text = "other"}},
        .handout = { .address = "127.0.0.1", .port = PORT,                     .item_count = items, .told = told},
    };
    atomic_store(&refusals, 0);
    handout_make_code(world->code);
    world->handout.code = world->code;
    world->handout.items = world->items;
    test_ok(handout_open(&world->handout, &world->giver, &world->err), &world->err);
    assert_int_equal(pthread_create(&world->thread, NULL, give, world), 0);
}

static void end(struct world *world)
{
    atomic_store(&world->ends, true);
    assert_int_equal(pthread_join(world->thread, NULL), 0);
    handout_close(world->giver);
}

static enum status keep(void *owner, char *text, struct err *err)
{
    const char *expected = owner;

    (void)err;
    assert_string_equal(text, expected);
    return STATUS_OK;
}

static enum status keep_nothing(void *owner, char *text, struct err *err)
{
    (void)owner;
    (void)text;
    return ERR(err, IO, "the disk is full");
}

static enum status fetch(const char *code, handout_keep *keeper, const char *text, struct err *err)
{
    char *expected = strdup(text);
    const enum status status = handout_fetch("127.0.0.1", PORT, code, keeper, expected, err);

    free(expected);
    return status;
}

TEST(test_large_settings_arrive_whole)
{
    static char text[200 << 10];
    struct world world;
    struct err err;

    memset(text, 'x', sizeof text - 1);
    begin(&world, text, 1);
    test_ok(fetch(world.code, keep, text, &err), &err);
    end(&world);
}

TEST(test_dashes_and_capitals_do_not_matter)
{
    struct world world;
    char typed[HANDOUT_CODE_SIZE] = "";
    struct err err;

    begin(&world, "text", 1);
    for (size_t i = 0, j = 0; world.code[i] != '\0'; i++) {
        const char letter = world.code[i];

        if (letter != '-') {
            typed[j++] = letter >= 'a' && letter <= 'z' ? (char)(letter - 'a' + 'A') : letter;
        }
    }
    test_ok(fetch(typed, keep, "text", &err), &err);
    end(&world);
}

TEST(test_a_wrong_code_gets_nothing_and_does_no_harm)
{
    struct world world;
    char wrong[HANDOUT_CODE_SIZE];
    struct err err;

    begin(&world, "text", 1);
    memcpy(wrong, world.code, sizeof wrong);
    wrong[18] = wrong[18] == 'a' ? 'b' : 'a';
    assert_int_equal(fetch(wrong, keep, "text", &err), STATUS_REFUSED);
    assert_non_null(strstr(err.text, "the code is wrong"));
    test_ok(fetch(world.code, keep, "text", &err), &err);
    end(&world);
    assert_int_equal(atomic_load(&refusals), 1);
    assert_string_equal(refused_why, "wrong code");
}

TEST(test_a_machine_that_could_not_keep_them_comes_again)
{
    struct world world;
    struct err err;

    begin(&world, "text", 1);
    assert_int_equal(fetch(world.code, keep_nothing, "text", &err), STATUS_IO);
    assert_string_equal(err.text, "the disk is full");
    test_ok(fetch(world.code, keep, "text", &err), &err);
    end(&world);
}

/* The stranger wakes the other side, which then looks at its clock. */
static enum status keep_slowly(void *owner, char *text, struct err *err)
{
    atomic_fetch_add(&now_ms, 120000);
    assert_int_equal(fetch("wrong", keep, text, err), STATUS_REFUSED);
    return keep(owner, text, err);
}

TEST(test_a_machine_may_take_long_to_keep_them)
{
    struct world world;
    struct err err;

    begin(&world, "text", 1);
    test_ok(fetch(world.code, keep_slowly, "text", &err), &err);
    end(&world);
}

TEST(test_each_node_gets_its_settings_once)
{
    struct world world;
    struct err err;

    begin(&world, "text", 2);
    test_ok(fetch(world.code, keep, "text", &err), &err);
    assert_int_equal(fetch(world.code, keep, "text", &err), STATUS_REFUSED);
    assert_non_null(strstr(err.text, "n1 has already fetched its settings"));
    end(&world);
    assert_true(world.items[0].is_taken);
    assert_false(world.items[1].is_taken);
}

static const char *let_time_pass(void *owner, const char *name)
{
    (void)owner;
    (void)name;
    atomic_fetch_add(&now_ms, MEETING_MS);
    return NULL;
}

TEST(test_the_code_expires)
{
    struct meeting meeting = {.address = "127.0.22.23"}; /* No other test listens there. */
    const struct meeting_call call = {.command = "join", .excuse = let_time_pass};
    struct err err;

    meeting_add(&meeting, "n2", "127.0.0.1", "text");
    assert_int_equal(meeting_open(&meeting, &call, &err), STATUS_TIMEOUT);
    assert_non_null(strstr(err.text, "n2 has not connected, and the code has expired"));
    assert_int_equal(
        handout_fetch(meeting.address, HANDOUT_PORT, meeting.code, NULL, NULL, &err), STATUS_IO);
}

TEST(test_silent_strangers_keep_nobody_out)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(PORT), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct world world;
    int fds[150];
    struct err err;

    begin(&world, "text", 1);
    for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
        fds[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(connect(fds[i], (const struct sockaddr *)&address, sizeof address), 0);
    }
    test_ok(fetch(world.code, keep, "text", &err), &err);
    end(&world);
    for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
        (void)close(fds[i]);
    }
}

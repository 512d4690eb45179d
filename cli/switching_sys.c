#include "cli/switching_sys.h"

#include <signal.h>
#include <stdio.h>

#include "base/clock_sys.h"
#include "base/time.h"
#include "cli/member.h"

#define EVERY_MS 500

static volatile sig_atomic_t is_interrupted;
static struct sigaction before;

static void on_interrupt(int number)
{
    (void)number;
    is_interrupted = 1;
}

/* A node refuses before it knows of the switchover, and when it is too late. The answer to the
 * switchover itself says how it has ended. */
static void call_off(struct switching *switching)
{
    const struct ctl_request request = {
        .method = "DELETE", .path = "/switchover", .timeout_ms = CTL_QUERY_MS};
    struct client_answer answer;
    struct err err;

    if (!switching->has_told) {
        switching->has_told = true;
        (void)fputs(
            "\n"
            "Cancelling the switchover, unless the primary is already stopping. Another Ctrl-C "
            "stops only this command.\n",
            stderr);
    }
    switching->is_called_off =
        ctl_send(switching->ctl, &request, &answer, &err) == STATUS_OK && answer.code == 200;
    client_answer_deinit(&answer);
}

static void show(struct switching *switching)
{
    struct node *cluster = NULL;
    const struct node *leader;
    struct err err;

    leader = ctl_get(switching->ctl, "/cluster", &cluster, NULL, &err) == STATUS_OK
                 ? member_find_leader(cluster)
                 : NULL;
    if (tree_child(leader, "preparing") != NULL) {
        progress_show_line(
            &switching->progress, "Clients can write", member_field(leader, "preparing"));
    } else {
        progress_clear(&switching->progress);
    }
}

static void on_waiting(void *owner)
{
    struct switching *switching = owner;
    const struct tree tree = switching->ctl->tree;
    const bool is_news = is_interrupted && !switching->has_told;

    if (switching->is_called_off ||
        (!is_news && time_since(clock_boot_ms(), switching->asked_ms) < EVERY_MS)) {
        return;
    }
    if (is_interrupted) {
        progress_clear(&switching->progress);
        call_off(switching);
    } else if (progress_is_seen()) {
        show(switching);
    }
    switching->ctl->tree = tree;
    switching->asked_ms = clock_boot_ms();
}

static void on_waited(void *owner)
{
    struct switching *switching = owner;

    progress_clear(&switching->progress);
}

void switching_begin(struct switching *switching, struct ctl *ctl, struct ctl_request *request)
{
    const struct sigaction action = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND};

    *switching = (struct switching){.ctl = ctl, .asked_ms = clock_boot_ms()};
    request->waiting = on_waiting;
    request->waited = on_waited;
    request->owner = switching;
    (void)sigaction(SIGINT, NULL, &before); /* These fail only for a signal that does not exist. */
    if (before.sa_handler != SIG_IGN) {
        (void)sigaction(SIGINT, &action, NULL);
    }
}

void switching_end(void)
{
    (void)sigaction(SIGINT, &before, NULL);
    if (is_interrupted) {
        (void)fflush(NULL);
        (void)raise(SIGINT);
    }
}

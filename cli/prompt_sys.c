/*
 * Ctrl-C while a question stands open is an answer. Elsewhere the signal keeps its usual meaning
 * and ends the program.
 */
#include "cli/prompt_sys.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/select.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#include "base/text.h"

static void on_interrupt(int number)
{
    (void)number;
}

static bool aborted(void)
{
    (void)fprintf(stderr, "\nAborted!\n");
    return false;
}

/* 1, or 0 at the end of the input, or -1 after Ctrl-C. */
static ssize_t read_byte(const sigset_t *outside, char *byte)
{
    fd_set input;

    FD_ZERO(&input);
    FD_SET(STDIN_FILENO, &input);
    return pselect(STDIN_FILENO + 1, &input, NULL, NULL, NULL, outside) == 1
               ? read(STDIN_FILENO, byte, 1)
               : -1;
}

/* One line without its end. The last one may lack it. */
static bool read_input(const sigset_t *outside, char *line, size_t size)
{
    size_t length = 0;
    ssize_t count = 1;

    while (count == 1 && length < size && (length == 0 || line[length - 1] != '\n')) {
        count = read_byte(outside, &line[length]);
        length += count == 1 ? 1 : 0;
    }
    if (count == -1 || length == 0 || length == size) {
        return false;
    }
    line[length] = '\0';
    line[strcspn(line, "\r\n")] = '\0';
    return true;
}

/* The signal is let in only while we wait, so that it cannot come between two steps and be lost. */
static bool read_line(char *line, size_t size)
{
    const struct sigaction interrupt = {.sa_handler = on_interrupt};
    struct sigaction before;
    sigset_t blocked;
    sigset_t outside;
    bool ok;

    (void)sigemptyset(&blocked);
    (void)sigaddset(&blocked, SIGINT);
    (void)sigprocmask(SIG_BLOCK, &blocked, &outside);
    (void)sigaction(SIGINT, &interrupt, &before);
    (void)fflush(stdout);
    ok = read_input(&outside, line, size);
    (void)sigaction(SIGINT, &before, NULL);
    (void)sigprocmask(SIG_SETMASK, &outside, NULL);
    return ok;
}

bool prompt_text(const char *question, const char *proposal, char *answer, size_t size)
{
    (void)printf("%s [%s]: ", question, proposal);
    if (!read_line(answer, size)) {
        return aborted();
    }
    if (answer[0] == '\0' && !text_copy(answer, size, proposal)) {
        return aborted();
    }
    return true;
}

bool prompt_secret(const char *question, char *answer, size_t size)
{
    struct termios before;
    const bool hidden = tcgetattr(STDIN_FILENO, &before) == 0;
    bool ok;

    (void)printf("%s: ", question);
    if (hidden) {
        struct termios silent = before;

        silent.c_lflag &= ~(tcflag_t)ECHO;
        (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
    }
    ok = read_line(answer, size);
    if (hidden) {
        (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
        (void)printf("\n");
    }
    return ok || aborted();
}

bool prompt_yes(const char *question, bool *yes)
{
    char answer[256];

    for (;;) {
        (void)printf("%s [y/N]: ", question);
        if (!read_line(answer, sizeof answer)) {
            return aborted();
        }
        *yes = text_equal_nocase(answer, "y") || text_equal_nocase(answer, "yes");
        if (*yes || answer[0] == '\0' || text_equal_nocase(answer, "n") ||
            text_equal_nocase(answer, "no")) {
            return true;
        }
        (void)printf("\"%s\" is neither yes nor no.\n", answer);
    }
}

bool prompt_confirm(const char *question)
{
    bool yes = false;

    if (!prompt_yes(question, &yes)) {
        return false;
    }
    if (!yes) {
        (void)fprintf(stderr, "Aborted!\n");
    }
    return yes;
}

bool prompt_pause(double seconds)
{
    const struct timespec span = {
        .tv_sec = (time_t)seconds,
        .tv_nsec = (long)((seconds - (double)(time_t)seconds) * 1e9),
    };

    (void)fflush(stdout);
    return nanosleep(&span, NULL) == 0;
}

bool prompt_go_on(void)
{
    if (!isatty(STDIN_FILENO)) {
        (void)fflush(stdout);
        (void)fputs(
            "Error: nothing was changed; to confirm without a terminal, add --force\n", stderr);
        return false;
    }
    return prompt_confirm("Continue?");
}

bool prompt_is_terminal(void)
{
    return isatty(STDOUT_FILENO) == 1;
}

void prompt_clear_screen(void)
{
    if (prompt_is_terminal()) {
        (void)printf("\033[2J\033[H");
    }
}

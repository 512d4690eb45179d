/*
 * cli/prompt_sys.h - asks the user questions, on the terminal or through a pipe.
 */
#ifndef PGBATON_CLI_PROMPT_SYS_H
#define PGBATON_CLI_PROMPT_SYS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/attr.h"

/*
 * Asks "question [proposal]: " and puts the answer into `answer`. If the user enters nothing, the
 * proposal is the answer. At the end of the input, on Ctrl-C, or if the answer does not fit, it
 * prints "Aborted!" and returns false.
 */
MUST_CHECK bool prompt_text(const char *question, const char *proposal, char *answer, size_t size);

/* The same without a proposal, and a terminal does not show what the user types. */
MUST_CHECK bool prompt_secret(const char *question, char *answer, size_t size);

/* Asks "question [y/N]: ", and asks again if the answer is neither yes nor no. Nothing means no.
 * If the answer is no, it prints "Aborted!" and returns false. */
MUST_CHECK bool prompt_confirm(const char *question);

/* Asks the same question, but a no is a normal answer: it prints nothing, and `yes` has the
 * answer. */
MUST_CHECK bool prompt_yes(const char *question, bool *yes);

/* Asks "Go on?" for a command that has --force. Without a terminal it names that option instead,
 * and returns false. */
MUST_CHECK bool prompt_go_on(void);

/* Waits for this time. False if the user ended the pause with Ctrl-C. */
MUST_CHECK bool prompt_pause(double seconds);

/* True if a terminal shows the output, so that people read it. */
bool prompt_is_terminal(void);

/* Clears the screen, if there is one. */
void prompt_clear_screen(void);

#endif

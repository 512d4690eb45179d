#include "conf/problem.h"

#include <stdarg.h>

#include "base/text.h"

#define LONG_TEXT_SIZE 16384
#define WARNINGS_MAX   (PROBLEMS_MAX - 16) /* Warnings must not take the places of what is wrong. */

enum grade {
    GRADE_WARNING,
    GRADE_MISTAKE,
    GRADE_ERROR,
};

void problems_init(struct problems *problems)
{
    problems->error_count = 0;
    problems->warning_count = 0;
    problems->count = 0;
}

bool problems_drop_warnings(const struct problems *problems)
{
    return problems->count >= WARNINGS_MAX;
}

static void add_place(struct text *text, const struct node *node)
{
    char path[TREE_PATH_MAX];

    tree_path(node, path);
    if (node->file != NULL && node->line > 0) {
        text_addf(text, "%s:%u: ", node->file, node->line);
    } else if (node->file != NULL) {
        text_addf(text, "%s: ", node->file);
    }
    if (path[0] != '\0') {
        text_addf(text, "%s: ", path);
    }
}

PRINTF(5, 0)
static void add(
    struct problems *problems, enum grade grade, const struct node *node, const char *file,
    const char *format, va_list args)
{
    const bool is_error = grade == GRADE_ERROR;
    char whole[LONG_TEXT_SIZE];
    struct problem *problem = NULL;
    struct text text;

    problems->error_count += is_error;
    problems->warning_count += !is_error;
    if (problems->count >= (grade == GRADE_WARNING ? WARNINGS_MAX : PROBLEMS_MAX)) {
        return;
    }
    problem = &problems->items[problems->count++];
    problem->is_error = is_error;
    problem->is_mistake = grade == GRADE_MISTAKE;
    text_init(&text, whole, sizeof whole);
    if (node != NULL) {
        add_place(&text, node);
    } else if (file != NULL) {
        text_addf(&text, "%s: ", file);
    }
    text_addv(&text, format, args);
    /* The remedy comes after the user's value, which may be long and may have any byte. */
    text_copy_short(problem->text, sizeof problem->text, whole);
}

void problem_error(struct problems *problems, const struct node *node, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add(problems, GRADE_ERROR, node, NULL, format, args);
    va_end(args);
}

void problem_warning(struct problems *problems, const struct node *node, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add(problems, GRADE_WARNING, node, NULL, format, args);
    va_end(args);
}

void problem_mistake(struct problems *problems, const struct node *node, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add(problems, GRADE_MISTAKE, node, NULL, format, args);
    va_end(args);
}

void problem_missing(struct problems *problems, const char *file, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add(problems, GRADE_ERROR, NULL, file, format, args);
    va_end(args);
}

void problem_notice(struct problems *problems, const char *file, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    add(problems, GRADE_WARNING, NULL, file, format, args);
    va_end(args);
}

void problems_tolerate(struct problems *problems, uint32_t first)
{
    for (uint32_t i = first; i < problems->count; i++) {
        struct problem *problem = &problems->items[i];

        if (problem->is_error) {
            problem->is_error = false;
            problem->is_mistake = true;
            problems->error_count--;
            problems->warning_count++;
        }
    }
}

void problems_refuse_mistakes(struct problems *problems, uint32_t first)
{
    for (uint32_t i = first; i < problems->count; i++) {
        struct problem *problem = &problems->items[i];

        if (problem->is_mistake) {
            problem->is_error = true;
            problem->is_mistake = false;
            problems->error_count++;
            problems->warning_count--;
        }
    }
}

static bool has_error(const struct problems *problems, const char *text)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        if (problems->items[i].is_error && text_equal(problems->items[i].text, text)) {
            return true;
        }
    }
    return false;
}

void problems_forgive(struct problems *problems, const struct problems *old)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        struct problem *problem = &problems->items[i];

        if (problem->is_error && has_error(old, problem->text)) {
            problem->is_error = false;
            problems->error_count--;
            problems->warning_count++;
        }
    }
}

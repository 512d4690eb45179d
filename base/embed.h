/*
 * base/embed.h - a text file of the source tree as a constant of the program.
 */
#ifndef PGBATON_BASE_EMBED_H
#define PGBATON_BASE_EMBED_H

/*
 * Defines `const char name[]` with the bytes of the file at `path` and a NUL after them. The path
 * begins at the top of the tree. The Makefile looks for this macro in the sources, and compiles a
 * source again when its file changes. So each use stands on one line.
 *
 * The name is global, and so must be unique in a program: with -flto the compiler may put the bytes
 * and the code that uses them into different objects.
 */
#define EMBED(name, path)                                                                \
    __asm__(".pushsection .rodata\n.globl " #name "\n" #name ":\n.incbin \"" path "\"\n" \
            ".byte 0\n.popsection");                                                     \
    extern const char name[]

#endif

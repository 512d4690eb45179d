/*
 * api/ui.h - the files of the status page, which are in api/ui/ and part of the program. Pure.
 */
#ifndef PGBATON_API_UI_H
#define PGBATON_API_UI_H

/*
 * The headers of each file. The page may load only its own files and read only its own node. No
 * text can become markup or a script, and no other site can show the page in a frame.
 */
#define UI_HEADERS                                                                         \
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "   \
    "img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "            \
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'\r\n" \
    "Referrer-Policy: no-referrer\r\n"                                                     \
    "Cache-Control: no-cache\r\n"

struct ui_file {
    const char *name;
    const char *type;
    const char *text;
};

/*
 * The file for a path that begins with "/ui", or NULL. Only the last segment names it, so that the
 * page's relative links work from "/ui" and from "/ui/". They are relative because a proxy may
 * show a node below a path of its own.
 */
const struct ui_file *ui_find(const char *path);

#endif

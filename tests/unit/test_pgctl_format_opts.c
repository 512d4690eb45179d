#include "pgctl/format/opts.h"

#include "base/assert.h"
#include "tests/lib/test.h"

#define PROGRAM "/usr/lib/postgresql/15/bin/postgres"

TEST(test_the_configuration_file_of_a_command_line_is_found)
{
    static const struct {
        const char *text;
        const char *path; /* NULL: none. */
        const char *dir;
    } cases[] = {
  /* As pg_ctlcluster of Debian starts it. */
        {PROGRAM " \"-D\" \"/var/lib/postgresql/15/main\" \"-c\" "
                 "\"config_file=/etc/postgresql/15/main/postgresql.conf\"\n",    "/etc/postgresql/15/main/postgresql.conf", "/var/lib/postgresql/15/main"},
 /* As the guard starts it. */
        {PROGRAM " \"-D\" \"/d\" \"--config_file=/d/postgresql.conf\" \"--port=5432\"\n",
         "/d/postgresql.conf",                                                                                                       "/d"                         },
        {PROGRAM " \"-D/d\" \"-cconfig-file=/c/own.conf\"\n",                             "/c/own.conf",                             "/d"                         },
        {PROGRAM " \"-D\" \"/etc/pg\"\n",                                                 "/etc/pg/postgresql.conf",                 "/etc/pg"                    },
 /* The value of another parameter is no parameter. */
        {PROGRAM " \"-D\" \"/d\" \"-c\" \"cluster_name=config_file=/x\"\n",               "/d/postgresql.conf",
         "/d"                                                                                                                                                     },
        {PROGRAM " \"-D\" \"data\"\n",                                                    NULL,                                      NULL                         },
        {PROGRAM "\n",                                                                    NULL,                                      NULL                         },
        {PROGRAM " \"-D",                                                                 NULL,                                      NULL                         },
        {PROGRAM " \"-D\"",                                                               NULL,                                      NULL                         },
        {"",                                                                              NULL,                                      NULL                         },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char path[64];
        char dir[64];

        assert_int_equal(
            opts_find_config(cases[i].text, path, dir, sizeof path), cases[i].path != NULL);
        if (cases[i].path != NULL) {
            assert_string_equal(path, cases[i].path);
            assert_string_equal(dir, cases[i].dir);
        }
    }
}

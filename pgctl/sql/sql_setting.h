/*
 * pgctl/sql/sql_setting.h - one parameter of a connection to PostgreSQL.
 */
#ifndef PGBATON_PGCTL_SQL_SETTING_H
#define PGBATON_PGCTL_SQL_SETTING_H

#define SQL_SETTINGS_MAX 32

/* With libpq's keyword. The value is not quoted. */
struct sql_setting {
    const char *key;
    const char *value;
};

#endif

"""An index whose order depends on a library, and the record that a primary keeps of that order."""

from lab import Lab

COLLATION = '"en-x-icu"'


def create_index(lab: Lab) -> int:
    """Returns the OID of its collation."""
    lab.sql(None, f"CREATE TABLE words (word text COLLATE {COLLATION} PRIMARY KEY)")
    lab.sql(None, "SELECT pg_reload_conf()")  # Otherwise the daemon looks again only after minutes.
    [(oid,)] = lab.sql(None, "SELECT %s::regcollation::oid", COLLATION)
    return int(oid)


def wait_for_record(lab: Lab) -> str:
    """That of the database `postgres`, once it has the collation of the index."""
    query = ("SELECT split_part(c, '=', 2) FROM pg_db_role_setting, unnest(setconfig) AS c,"
             " pg_database d WHERE datname = 'postgres'"
             " AND c ~ ('^pgbaton.sort_order_' || d.oid || '=(.* )?'"
             " || %s::regcollation::oid || ':')")
    [(record,)] = lab.wait_for(lambda: lab.sql(None, query, COLLATION), "the record of the order")
    return str(record)

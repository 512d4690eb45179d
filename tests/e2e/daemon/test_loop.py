"""The loop that renews the lease waits for no disk, and does nothing that grows with the sessions.

This reads the sources and needs no cluster. A function runs on the loop unless it is the work of a
thread, or only such work calls it. daemon/README.md has the rule.
"""

import re

from lab import ROOT

FOLDERS = ("daemon", "pgctl")
BELOW = ("base", "conf", "machine")

WAITS = set("""
    access chmod chown faccessat fopen fork fstatat fsync fts_open getgrouplist getpwnam getpwuid
    lstat mkdir nanosleep open openat opendir posix_spawnp readlink realpath rename stat statvfs
    symlink unlink uv_spawn waitid
""".split())

# They call one of the above, but neither wait for a disk nor grow.
HARMLESS = set("""
    census_take memory_trim priority_raise priority_raise_own priority_raise_thread priority_restore
    priority_set_urgent
    proc_find_open_wal proc_first_child proc_has_children proc_hash_work proc_is_asleep
    proc_is_stopped proc_listens proc_memory_bytes proc_read_link proc_read_session
    proc_lacks_handler proc_read_effort proc_waits_for_disk proc_waits_for_event tickle_stamp
""".split())

NO_LEASE = "it happens when the daemon starts, ends or joins, and then it has no lease"
NOT_SERVING = "only a PostgreSQL that does not serve as the primary has it read"
ONE_NAME = "it looks up a few names, which the kernel has in its cache"

# (file, what it calls): why that may be.
EXCEPTIONS = {
    ("address_uv.c", "file_exists"): NO_LEASE,
    ("alone_uv.c", "file_read"): NO_LEASE,
    ("alone_uv.c", "readlink"): NO_LEASE,
    ("children_uv.c", "proc_list_sessions"): "only for a few children",
    ("conf_uv.c", "files_choose_passfile"): NO_LEASE,
    ("conf_uv.c", "programs_are_in"): ONE_NAME,
    ("conf_uv.c", "programs_find"): ONE_NAME,
    ("conf_uv.c", "programs_miss"): ONE_NAME,
    ("daemon_uv.c", "conf_load"): "a reload reads the settings file, when somebody asks for it",
    ("edits_uv.c", "files_ask_server"): NOT_SERVING,
    ("events_uv.c", "file_read_alloc"): NO_LEASE,
    ("formation_uv.c", "file_exists"): NO_LEASE,
    ("formation_uv.c", "files_is_in_production"): NO_LEASE,
    ("formation_uv.c", "files_peek_record"): NO_LEASE,
    ("formation_uv.c", "files_read_members"): NO_LEASE,
    ("formation_uv.c", "files_running_postmaster"): NO_LEASE,
    ("guard_client_uv.c", "socket_path_open"): "there is no guard whose deadline could be renewed",
    ("guard_client_uv.c", "uv_spawn"): "there is no guard whose deadline could be renewed",
    ("initdb_uv.c", "file_name_beside"): NOT_SERVING,
    ("kept_config_uv.c", "file_read_alloc"): NO_LEASE,
    ("kept_config_uv.c", "file_replace"): NO_LEASE,
    ("kept_config_uv.c", "files_read_last_members"): NO_LEASE,
    ("local_uv.c", "file_name_beside"): NO_LEASE,
    ("local_uv.c", "files_are_covered"): ONE_NAME,
    ("local_uv.c", "files_find_config"): NO_LEASE,
    ("local_uv.c", "files_find_owner"): NO_LEASE,
    ("address_move_uv.c", "file_exists"): NO_LEASE,
    ("address_move_uv.c", "file_remove"): NO_LEASE,
    ("address_move_uv.c", "file_replace"): NO_LEASE,
    ("pgbouncer_uv.c", "proc_find_socket_owner"): ONE_NAME,
    ("priority_uv.c", "proc_each_newest"): NO_LEASE,
    ("certificate_renewal_uv.c", "authority_keep"):
        "a start or reload writes the files that it then reads",
    ("restore_uv.c", "files_has_left_replay"): NOT_SERVING,
    ("scheduled_restart_uv.c", "file_read"): NO_LEASE,
    ("server_uv.c", "programs_miss"): ONE_NAME,
    ("settings_uv.c", "file_is_writable"): ONE_NAME,
    ("start_uv.c", "stat"): ONE_NAME,
    ("stop_uv.c", "proc_each_newest"): "the lease is lost, and the kill is most urgent",
    ("store_uv.c", "file_exists"): NO_LEASE,
    ("store_uv.c", "file_make_dirs"): NO_LEASE,
    ("store_uv.c", "file_sync_parent"): NO_LEASE,
    ("store_uv.c", "files_find_owner"): NO_LEASE,
    ("store_uv.c", "files_make_dir"): NO_LEASE,
    ("store_uv.c", "files_check_listed_volume"): NO_LEASE,
    ("store_uv.c", "files_check_store_volume"): NO_LEASE,
    ("watch_uv.c", "file_is_writable"): ONE_NAME,
    ("watch_uv.c", "files_is_in_production"): NOT_SERVING,
    ("watch_uv.c", "files_is_observed"): ONE_NAME,
    ("watch_uv.c", "files_is_protected"): ONE_NAME,
}


def read_functions():
    """(path, name) to the body without comments and texts, and each public name to its path."""
    functions, homes = {}, {}
    for folder in FOLDERS + BELOW:
        for path in set((ROOT / folder).rglob("*.c")) - set((ROOT / "pgctl/guard").iterdir()):
            text = re.sub(r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])'""", "", path.read_text(),
                          flags=re.DOTALL)
            pattern = r"^(\w[\w *(),]*?[ *])(\w+)\([^;{}]*\)\n\{\n(.*?)^\}"
            for head, name, body in re.findall(pattern, text, re.DOTALL | re.MULTILINE):
                functions[path, name] = body
                if not head.startswith("static"):
                    homes[name] = path
    return functions, homes


def find_waits():
    functions, homes = read_functions()
    calls = {key: set(re.findall(r"(?<![.>\w])(\w+)\(", body)) for key, body in functions.items()}

    def waits(path, name, seen):
        key = (path, name) if (path, name) in calls else (homes.get(name), name)
        if key not in calls:
            return name in WAITS
        if key in seen or name in HARMLESS or name.startswith(("log_", "hosts_")):
            return False  # The log and the names have threads of their own.
        seen.add(key)
        return any(waits(key[0], callee, seen) for callee in calls[key])

    def is_work(path, name):
        callers = [key for key in calls if key[0] == path and key[1] != name and name in calls[key]]
        return name.startswith("work_") or (bool(callers) and all(is_work(*key) for key in callers))

    def is_adapter(path):
        return path is not None and path.stem.endswith("_uv")

    return {
        (path.name, callee)
        for (path, name), callees in calls.items() if is_adapter(path)
        for callee in callees
        if (path, callee) not in calls and not is_adapter(homes.get(callee))
        and waits(path, callee, set()) and not is_work(path, name)
    }


def test_the_loop_calls_nothing_that_waits_or_grows():
    found = find_waits()
    new, gone = sorted(found - EXCEPTIONS.keys()), sorted(EXCEPTIONS.keys() - found)
    assert not new, f"call these in a function work_...() of a job, or ask children_uv.h: {new}"
    assert not gone, f"these exceptions are not needed any more: {gone}"

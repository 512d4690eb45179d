"""The findings which say that the next primary would not be like this one."""

import concurrent.futures
import contextlib
import re
import threading

CODES = {"postgresql_update_pending", "receiver_not_loaded", "restarts_for_update",
         "parameter_differs", "more_parameters_differ", "hba_edited", "own_hba_edited",
         "hba_edit_set_aside", "hba_reject_local", "hba_differs", "c_libraries_differ"}


def seen_by(lab, name):
    return [each for each in lab.rest(name, "/cluster")[1]["findings"] if each["code"] in CODES]


def wait_for(lab, code, member):
    """Returns this finding when each running node shows it."""
    def everywhere():
        found = [[each for each in seen_by(lab, name)
                  if (each["code"], each.get("member")) == (code, member)]
                 for name, node in lab.nodes.items() if node.is_running()]
        return all(found) and found[0][0]
    return lab.wait_for(everywhere, f"{code} of {member}")


def wait_for_none(lab):
    lab.wait_for(lambda: not any(seen_by(lab, name) for name in lab.nodes), "nodes that are alike")


def follow(lab, finding):
    """Runs the first command of the remedy as it is printed, and says yes."""
    command = re.findall(r"`pgbatonctl (.*?)`", finding["remedy"])[0]
    return lab.ctl(*command.split(), "--force", on=finding["member"]).stdout


@contextlib.contextmanager
def never(lab, names):
    """None of these nodes shows such a finding meanwhile."""
    done = threading.Event()

    def watch():
        while not done.wait(0.05):
            for name in names:
                assert not (found := seen_by(lab, name)), found

    with concurrent.futures.ThreadPoolExecutor() as pool:
        watcher = pool.submit(watch)
        try:
            yield
        finally:
            done.set()
        watcher.result()

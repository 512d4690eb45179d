"""One lab for each test module; the logs of its nodes in the report of a test that failed."""

import pathlib
import shutil
import signal
import socket
import subprocess
import sys

import pytest

# The folders sort the files by subject. Each module is imported by its own name, wherever it lies.
sys.path[:0] = sorted({str(path.parent) for path in pathlib.Path(__file__).parent.glob("*/*.py")})
sys.path.append(str(pathlib.Path(__file__).parents[1]))

# Tests import from the lab and from these modules, and never from each other.
pytest.register_assert_rewrite(
    *(path.stem for path in pathlib.Path(__file__).parent.glob("*/*_helpers.py")))

import deaths  # noqa: E402
import net  # noqa: E402
import parts  # noqa: E402
from lab import BUILD, POSTGRES_PROGRAMS, BareLab, Lab  # noqa: E402


def pytest_addoption(parser):
    parts.add_options(parser)


def pytest_configure(config):
    config.addinivalue_line("markers", "rotates(name): `make check-all` runs it in its turn")
    config.addinivalue_line("markers", "bare(why): CLUSTER=shipped skips it")
    config.pluginmanager.register(parts.Parts(config))


def pytest_collection_modifyitems(items):
    for item in items:
        if BareLab.is_shipped and (mark := item.get_closest_marker("bare")):
            item.add_marker(pytest.mark.skip(reason=f"only for a bare cluster: {mark.args[0]}"))


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_setupnodes(config):
    """With -v, this reporter asks each worker for its version. If the main thread of the worker is
    still busy with that, the tests get another thread, in which the lab cannot handle signals.
    """
    if config.option.verbose > 0:
        config.pluginmanager.set_blocked("terminaldistreporter")


def pytest_sessionstart():
    # `timeout` ends us with SIGTERM: fixtures must still be torn down.
    signal.signal(signal.SIGTERM, lambda *_: pytest.exit("terminated"))
    # A background job ignores Ctrl-C, and the commands that tests interrupt would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    net.uses_real_disk = not item.path.name.startswith("test_")


@pytest.fixture(autouse=True)
def no_assertion_fails_in_a_daemon():
    yield
    if failed := deaths.take_assertions():
        pytest.fail("\n".join(failed), pytrace=False)


@pytest.fixture(scope="module")
def whole_lab(request):
    """Three nodes under real daemons. A module may set DCS, OUTSIDERS and VOLUMES, see Lab.

    With IS_BARE it gets a BareLab.
    """
    if not (BUILD / "pgbaton").exists():
        pytest.fail(f"{BUILD / 'pgbaton'} is not built", pytrace=False)
    options = {
        name: getattr(request.module, name.upper())
        for name in ("dcs", "outsiders", "volumes")
        if hasattr(request.module, name.upper())
    }
    with (BareLab if getattr(request.module, "IS_BARE", False) else Lab)(**options) as lab:
        lab.start()
        yield lab


@pytest.fixture
def lab(whole_lab):
    """The module's lab with no fault in it: whole again after what the last test did."""
    whole_lab.recover()
    return whole_lab


@pytest.fixture(scope="session")
def server_port():
    """The port of a PostgreSQL without a daemon. Its only user is dba."""
    folder = pathlib.Path(net.make_dir())
    shutil.chown(folder, "postgres")
    # PostgreSQL can bind beside this socket, and the kernel gives its port to no other program.
    reserved = socket.socket()
    reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reserved.bind(("127.0.0.1", 0))
    port = reserved.getsockname()[1]
    user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "--"]
    subprocess.run([*user, POSTGRES_PROGRAMS / "initdb", "-D", folder / "data", "-U", "dba", "-N",
                    "-A", "trust"], check=True, capture_output=True)
    with reserved, subprocess.Popen(
        [*user, POSTGRES_PROGRAMS / "postgres", "-D", folder / "data", "-p", str(port), "-F",
         "-k", folder, "-c", "max_connections=123"], stderr=subprocess.PIPE, text=True) as server:
        assert any("ready to accept" in line for line in server.stderr)
        yield port
        server.send_signal(signal.SIGQUIT)
        server.communicate()
    net.remove_dir(folder)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    # The lab of a module is not the current one after a test that had its own.
    labs = [Lab.current, *(getattr(item, "funcargs", None) or {}).values()]
    if report.failed and (lab := next((each for each in labs if isinstance(each, Lab)), None)):
        report.sections.extend(lab.logs())

"""The checkers give the known verdicts."""

import pytest

import edn
import judge
import page
import samples
import servers


def names(entries):
    return [entry[-1].__name__ for entry in entries]


@pytest.fixture
def verdict(tmp_path, capsys):
    """Writes events into a file; returns the code and the words of the program."""

    def run(events, model, *options):
        path = tmp_path / "history.edn"
        path.write_text("\n".join(map(edn.text, events)))
        code = judge.main([str(path), "--model", model, *options])
        return code, capsys.readouterr().out

    return run


@pytest.mark.parametrize("model, options, make", samples.GOOD, ids=names(samples.GOOD))
def test_a_good_history_is_valid(verdict, model, options, make):
    code, said = verdict(make(), model, *options)
    assert code == 0, said


@pytest.mark.parametrize("model, anomaly, options, make", samples.BAD, ids=names(samples.BAD))
def test_a_bad_history_is_found_out(verdict, model, anomaly, options, make):
    code, said = verdict(make(), model, *options)
    assert code == 1
    assert f"\n{anomaly} (" in said


def test_there_are_enough_bad_histories():
    assert len(samples.BAD) >= 50


def test_a_long_run_is_valid_until_one_element_is_lost(verdict):
    events = list(samples.long_run(5000))
    assert verdict(events, "list-append") == (0, "valid\n")
    _, key, elements = max(
        (step for event in events if event["type"] == "ok" for step in event["value"]
         if step[0] == "r"), key=lambda step: len(step[2]),
    )
    events += samples.later(samples.history(samples.t(samples.r(key, *elements[:-1]))))
    assert verdict(events, "list-append")[0] == 1


@pytest.mark.parametrize("text", ["", "{:process 0", "nonsense", "{:process 0, :type :ok}"])
def test_what_is_no_history_gets_no_verdict(tmp_path, text):
    path = tmp_path / "history.edn"
    path.write_text(text)
    assert judge.main([str(path), "--model", "list-append"]) == 2


def test_a_history_is_read_as_jepsen_writes_it():
    line = '[#jepsen.history.Op{:process :nemesis, :value [[:r 1 nil] #{2}] :error "a \\"b\\""}]'
    assert list(edn.maps([line])) == [
        {"process": "nemesis", "value": (("r", 1, None), frozenset({2})), "error": 'a "b"'}
    ]


@pytest.mark.parametrize("text, value", [
    ("org.postgresql.util.PSQLException", "org.postgresql.util.PSQLException"),
    ("[clojure.core$f invoke -> - nan]", ("clojure.core$f", "invoke", "->", "-", "nan")),
    ("[12N -3 +4 1.5M 1e3 1/2 ##Inf]", (12, -3, 4, 1.5, 1000, 0.5, float("inf"))),
    (r'[\a \newline \" \] \; \u0041]', ("a", "\n", '"', "]", ";", "A")),
    ('"two\nlines ; \\u0041"', "two\nlines ; A"),
    ("[1 #_2 #_ {:a [3]} #_ #_ 4 5 6] ; a \" remark\n", (1, 6)),
    ('#inst "2020-01-01"', "2020-01-01"),
    ('#object[java.net.Socket 0x1f "s"]', ("java.net.Socket", 31, "s")),
    ("#:db{:id 1}", {"id": 1}),
    ("#'jepsen.core/run", "#'jepsen.core/run"),
    ("#{{:a 1}}", {edn.Map(a=1)}),
    ("{{:a 1} 2}", {edn.Map(a=1): 2}),
])
def test_each_form_of_edn_is_read(text, value):
    lines = f"{{:error {text}, :process 0}}".splitlines(keepends=True)
    assert list(edn.maps(lines)) == [{"error": value, "process": 0}]


@pytest.mark.parametrize("text", ['{:a "b}', "{:a}", "{:a 1x}", "{:a #_}"])
def test_what_is_no_edn_is_refused(text):
    with pytest.raises(ValueError):
        list(edn.maps([text]))


def test_a_warning_of_several_lines_stays_on_one_line_of_a_history():
    event = {"process": 0, "error": 'WARNING:  a "word"\nDETAIL:  a \\ and more'}
    assert "\n" not in edn.text(event)
    assert list(edn.maps([edn.text(event)])) == [event]


def test_a_page_shows_faults_gaps_and_the_verdict(tmp_path):
    path = tmp_path / "run.edn"
    events = [
        *samples.history(samples.add(1, **samples.on("n1", 1, 1))),
        samples.note("isolate", 2, on="n1", role="primary"), samples.note("heal", 3),
        *samples.later(samples.history(samples.add(2, **samples.on("n2", 2, 4)))),
        samples.note("whole", 5),
    ]
    path.write_text("\n".join(map(edn.text, events)))
    page.write(path, "valid")
    text = path.with_suffix(".html").read_text()
    assert "<svg" in text and ">valid<" in text
    assert "<td>isolate on primary n1<td>3.00 s<td>2.00 s" in text


def test_the_list_of_a_report_leaves_out_only_the_commits_of_the_daemon():
    message = 'MESSAGE transactional, prefix "pgbaton"; payload (0 bytes): '
    commit, abort = (f"{kind} 2026-12-31 23:10:37.673887 UTC" for kind in ("COMMIT", "ABORT"))
    records = [
        (723, message), (725, message),
        (723, commit),  # An older release commits its message.
        (725, abort), (724, commit),
        (727, abort), (726, commit),  # A client may roll back too.
    ]
    text = "".join(f"tx: {xid:10}, lsn: 0/015007D0, desc: {desc}\n" for xid, desc in records)
    assert servers.listed_xids(text) == (726,)

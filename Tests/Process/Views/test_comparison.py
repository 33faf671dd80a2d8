"""The comparison finds what it should in small examples. These tests start no cluster."""

import pytest
from advice import Remedy, action_for
from alerts import LASTING_SCRAPES, fired_alerts
from comparison import (
    BLAME,
    COMFORT,
    MISSED,
    check_errors,
    check_health,
    check_problems,
    check_tolerance,
    critical_alerts,
)
from facts import Request, Truth
from scenarios import Fault, Kind, draw_scenario, each
from views import Output

THREE = frozenset(("n1", "n2", "n3"))
PUT, PUBLISH, RECEIVE = Request("put", "key", THREE), Request("publish", "events/0", THREE), Request("receive", "jobs")
LINK = Fault(Kind.CUT_LINK, "n1", ("n2",))


def truth_of(faults, *failing, nodes=THREE, error="503"):
    return Truth(tuple(sorted(nodes)), faults, {request: [error if request in failing else None] * 2 for request in (PUT, PUBLISH, RECEIVE)})


def categories(findings):
    return [finding.category for finding in findings]


def problem(kind, text, fix="wait"):
    return {"kind": kind, "text": text, "fix": fix}


def test_a_dead_replica_makes_the_others_indispensable():
    truth = truth_of(each(Kind.KILLED, ["n2"]))
    assert truth.indispensable == ["n1", "n3"]
    assert categories(check_tolerance(truth, "status", 1)) == [COMFORT]
    assert not categories(check_tolerance(truth, "status", 0))


def test_a_fourth_node_bridges_a_cut_link_only_for_keys():
    assert truth_of([LINK]).lost_without("n3") == [PUT, PUBLISH]
    assert truth_of([LINK], nodes=THREE | {"n4"}).lost_without("n3") == [PUBLISH]
    assert not truth_of([LINK]).lost_without("n1")


@pytest.mark.parametrize(("error", "expected"), [("not connected: n1, n2", []), ("no answer in time: n3", [BLAME]), ("raise node.memory", [BLAME])])
def test_an_error_names_only_culprits(error, expected):
    assert categories(check_errors(truth_of(each(Kind.KILLED, ["n1", "n2"]), PUT, error=error), None)) == expected


@pytest.mark.parametrize(
    ("failing", "problems", "expected"),
    [
        ([PUBLISH], [], [MISSED]),
        ([PUBLISH], [problem("not_writable", "1 partition of events takes no records")], []),
        ([PUBLISH], [problem("no_data", "these topics and partitions are unavailable: events/0")], []),
        ([PUBLISH], [problem("no_data", "these topics and partitions are unavailable: events/1")], [MISSED]),
        ([], [problem("no_data", "these topics and partitions are unavailable: events")], [BLAME]),
        ([], [problem("no_primary", "1 partition of events has no active primary yet")], [BLAME]),
        ([RECEIVE], [], [MISSED]),
        ([RECEIVE], [problem("queue_unavailable", "these queues refuse receives: jobs")], []),
        ([], [problem("queue_unavailable", "these queues refuse receives: jobs")], [BLAME]),
        ([], [problem("node_down", "n3 is dead")], [BLAME]),
        ([], [problem("not_connected", "n3 does not reach n1 at 127.0.1.1:7400")], []),
    ],
)
def test_problems_name_what_fails(failing, problems, expected):
    assert categories(check_problems(truth_of([LINK], *failing), "status", problems)) == expected


@pytest.mark.parametrize(
    ("failing", "code", "word", "expected"),
    [
        ([PUT], 200, "ok", [COMFORT]),
        ([PUT], 200, "degraded", [MISSED]),
        ([PUT], 503, "unavailable", []),
        ([PUBLISH], 200, "degraded", []),
        ([PUBLISH], 503, "unavailable", [BLAME]),
    ],
)
def test_health_follows_the_keys(failing, code, word, expected):
    assert categories(check_health(truth_of([LINK], *failing), "/health", Output(code, f'{{"status": "{word}"}}'))) == expected


def test_advice_ends_only_its_own_fault():
    action = action_for(problem("read_only", "n2 is read-only", "free space, it goes on by itself"))
    assert action.remedy == Remedy.FREE_SPACE
    assert [action.ends(fault) for fault in (*each(Kind.FULL_DISK, ["n1", "n2"]), *each(Kind.HUNG_DISK, ["n2"]))] == [False, True, False]
    assert action_for(problem("node_down", "n2 is dead", "buy another one")) is None


def test_only_a_lasting_problem_fires_an_alert(pytestconfig):
    def critical(*counts):
        scrapes = [{"g1": f'stormo_cluster_problems{{kind="no_quorum",severity="down"}} {count}\n'} for count in counts]
        return critical_alerts(fired_alerts(pytestconfig.getoption("alerts"), scrapes))

    assert critical(*[1] * LASTING_SCRAPES) == critical(0, 1, 1, 1, 0, 0) == {"StormoDataUnavailable no_quorum"}
    assert not critical(0, 1, 0, 1, 0, 0)


def test_forty_seeds_draw_every_size_and_kind():
    scenarios = [draw_scenario(seed) for seed in range(1, 41)]
    assert {len(scenario.shape.nodes) for scenario in scenarios} == set(range(3, 10))
    assert {fault.kind for scenario in scenarios for fault in scenario.choose_faults(None)} == set(Kind) - {Kind.RESTARTED_GATEWAY}

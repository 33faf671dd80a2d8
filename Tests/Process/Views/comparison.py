"""Compares the `Views` of a cluster with its `Truth`. These functions are pure, and yield findings."""

import re
from dataclasses import dataclass

from advice import named_nodes
from alerts import samples
from cluster import GATEWAYS
from facts import KEY_REQUESTS, PARTITION_REQUESTS
from scenarios import PRINTED_TOPIC, Kind

COMFORT, BLAME, MISSED, SLOW, WRONG = "false comfort", "false blame", "missed harm", "too slow", "wrong view"
# The promises are 3 s and 50 ms. These bounds only tell them from a command's timeout of 5 s, and an operation's of 2 s.
STATUS_SECONDS_MAX, READY_SECONDS_MAX = 4.8, 1.5
# These name the nodes that suffer from a fault, or from a busy machine. Other problems name the cause.
SYMPTOMS = {"cut_off", "slow_requests", "in_sync_flapping", "node_paused"}
PARTITION_PROBLEMS = {"no_data", "no_primary", "not_writable"}
UNUSABLE_STATES = {"not_writable", "unavailable"}


@dataclass(frozen=True)
class Finding:
    category: str
    view: str
    text: str

    def __str__(self):
        return f"{self.category} in {self.view}: {self.text}"


def compare(truth, views):
    checks = (check_errors, check_status, check_doctor, check_ring, check_drains, check_topics, check_gateways, check_alerts)
    return list(dict.fromkeys(finding for check in checks for finding in check(truth, views)))


def listed(things, shown=4):
    names = sorted(map(str, things))
    return ", ".join(names[:shown]) + (f" and {len(names) - shown} more" if len(names) > shown else "")


def check_errors(truth, _):
    """One finding for each kind of request."""
    blaming, misleading = {}, {}
    for request, errors in truth.attempts.items():
        for error in filter(None, errors):
            if names := named_nodes(error) & truth.healthy:
                blaming.setdefault(request.kind, f"{request} names {listed(names)}: {error}")
            if "node.memory" in error:
                misleading.setdefault(request.kind, f"{request} blames the memory: {error}")
    for text in (*blaming.values(), *misleading.values()):
        yield Finding(BLAME, "an error", text)


# What several views have in common


def blamed_nodes(truth, problem):
    kind, text = problem["kind"], problem["text"]
    if kind in SYMPTOMS:
        return set()
    if kind == "not_connected":
        # Either end explains it.
        sources, _, target = map(named_nodes, text.partition(" not reach "))
        return target if sources & truth.healthy else set()
    if kind == "wrong_clock" and text.endswith(" apart") and named_nodes(text) & truth.having(Kind.WRONG_CLOCK):
        # Without a majority of equal clocks, the wrong one is not known.
        return set()
    # A partition's next primary is not at fault.
    return named_nodes(text + " " + re.sub(r"^.* takes over in a moment", "", problem["fix"]))


def check_problems(truth, view, problems):
    for problem in problems:
        if names := blamed_nodes(truth, problem) & truth.healthy:
            yield Finding(BLAME, view, f"{problem['kind']} names {listed(names)}: {problem['text']}: {problem['fix']}")
    yield from check_named_partitions(truth, view, problems)
    yield from check_named_queues(truth, view, problems)


def is_nameless(truth, request, problems):
    """Whether the name of a topic or queue cannot be read, and the view admits it."""
    return truth.has_failed(request.registers[:1], ["get"]) and any(problem["kind"] == "topics_unknown" for problem in problems)


def check_named_partitions(truth, view, problems):
    texts = [problem["text"] for problem in problems if problem["kind"] in PARTITION_PROBLEMS]
    counts = [re.match(r"(\d+) partitions? of ", text) for text in texts]
    counted = sum(int(count[1]) for count in counts if count)
    words = {word for text, count in zip(texts, counts, strict=True) if not count for word in re.findall(r"[\w/-]+", text)}

    def is_named(request):
        return not words.isdisjoint((request.subject, request.subject.partition("/")[0]))

    unnamed = {request.subject for request in truth.failing(*PARTITION_REQUESTS) if not (is_named(request) or is_nameless(truth, request, problems))}
    if len(unnamed) > counted:
        yield Finding(MISSED, view, f"{len(unnamed)} failing partitions ({listed(unnamed)}) are neither named nor counted in {texts}")
    usable = usable_partitions(truth)
    if misnamed := [request.subject for request in usable if is_named(request)]:
        yield Finding(BLAME, view, f"{listed(misnamed)} work, but it says {texts}")
    elif counted > (others := sum(request.kind == "publish" for request in truth.attempts) - len(usable)):
        yield Finding(BLAME, view, f"at most {others} partitions fail, but it says {texts}")


def usable_partitions(truth):
    """A running gateway can serve a partition whose registers are lost, but a new client cannot. Those are left out."""
    doubtful = {request.subject for request, errors in truth.attempts.items() if any(errors) or not errors}
    return [
        request for request in truth.attempts
        if request.kind == "publish" and request.subject not in doubtful and not truth.has_lost(request.registers)
    ]


def check_named_queues(truth, view, problems):
    words = {word for problem in problems if problem["kind"] == "queue_unavailable" for word in re.findall(r"[\w-]+", problem["text"])}
    for request in truth.failing("receive"):
        if request.subject not in words and not is_nameless(truth, request, problems):
            yield Finding(MISSED, view, f"no queue_unavailable names {request.subject}, whose receives fail: {truth.attempts[request][-1]}")
    for request, errors in truth.attempts.items():
        # A receive that succeeds may have skipped a partition.
        is_whole = errors and not any(errors) and not truth.has_lost(request.registers, KEY_REQUESTS + PARTITION_REQUESTS)
        if request.kind == "receive" and request.subject in words and is_whole:
            yield Finding(BLAME, view, f"queue_unavailable names {request.subject}, which works")


def check_severity(truth, view, is_down, said):
    if not is_down and (truth.harm or not truth.reachable):
        yield Finding(MISSED, view, f"{said}, while {listed(truth.harm) or 'all requests'} fail")
    if is_down and truth.is_harmless:
        yield Finding(BLAME, view, f"{said}, while every request succeeds")


def check_tolerance(truth, view, tolerated):
    if tolerated and truth.harm:
        yield Finding(COMFORT, view, f"{tolerated} further node may fail, while {listed(truth.harm)} fail")
    elif tolerated and truth.indispensable:
        yield Finding(COMFORT, view, f"{tolerated} further node may fail, but requests need each of {listed(truth.indispensable)}")
    elif tolerated != 1 and truth.healthy == set(truth.nodes):
        yield Finding(WRONG, view, f"it tolerates {tolerated} failures, while all nodes are healthy")


def check_states(truth, view, nodes):
    for node in nodes:
        if node["name"] in truth.stopped and node["state"] == "alive":
            yield Finding(COMFORT, view, f"{node['name']} is alive")
        if node["name"] in truth.healthy and node["state"] not in ("alive", "unknown"):
            yield Finding(BLAME, view, f"{node['name']} is {node['state']}")


def check_command(truth, view, output, problems):
    down = [problem["text"] for problem in problems if problem["kind"] in {*PARTITION_PROBLEMS, "no_quorum", "queue_unavailable"}]
    yield from check_severity(truth, view, output.code == 2, f"it exits with {output.code}" + (f" for {down}" if down else ""))
    if output.code == 0 and truth.disabled:
        yield Finding(COMFORT, view, f"it exits with 0, while {listed(truth.disabled)} do not work")
    if "error" not in output.document and output.document:
        yield from check_problems(truth, view, problems)
    elif truth.reachable:
        yield Finding(WRONG, view, f"it has no report, although {listed(truth.reachable)} answer: {output.error}")


# The commands


def check_status(truth, views):
    report = views.status.document
    yield from check_command(truth, "status", views.status, report.get("problems", ()))
    if "nodes" in report:
        yield from check_states(truth, "status", report["nodes"])
        yield from check_tolerance(truth, "status", report.get("failures_tolerated"))
    if stale := set(report.get("others", ())) & set(GATEWAYS).difference(truth.listening_gateways):
        yield Finding(COMFORT, "status", f"it lists {listed(stale)}")
    if truth.having(Kind.FROZEN) and views.status.seconds > STATUS_SECONDS_MAX:
        yield Finding(SLOW, "status", f"it took {views.status.seconds:.1f} s")


def check_doctor(truth, views):
    checks = {check["name"]: check for check in views.doctor.document.get("checks", ())}
    yield from check_command(truth, "doctor", views.doctor, [problem for check in checks.values() for problem in check["problems"]])
    if not checks:
        return
    for subject, kinds in (("keys", KEY_REQUESTS), ("topics", PARTITION_REQUESTS), ("queues", ["receive"])):
        if checks[subject]["severity"] == "ok" and (failing := truth.failing(*kinds)):
            yield Finding(COMFORT, "doctor", f"{subject} are ok ({checks[subject]['text']}), while {listed(failing)} fail")
    redundancy = checks["redundancy"]
    said = "; ".join([redundancy["text"], *redundancy["notes"]])
    if count := re.search(r"\b(\d+|no) (?:further |failed )+(?:node|host)", said):
        yield from check_tolerance(truth, "doctor", 0 if count[1] == "no" else int(count[1]))
    elif redundancy["severity"] == "ok" and (truth.harm or truth.indispensable):
        yield Finding(COMFORT, "doctor", f"its redundancy is ok, and does not say that no further node may fail: {said}")


def check_ring(truth, views):
    if members := views.ring.document.get("members"):
        yield from check_states(truth, "ring", members)
    elif truth.healthy:
        yield Finding(WRONG, "ring", f"it has no report: {views.ring.error}")


def check_drains(truth, views):
    for node, output in views.drains.items():
        if output.code == 0 and (lost := truth.lost_without(node)):
            yield Finding(COMFORT, "drain", f"{node} can be stopped, but {listed(lost)} need it")
        if output.code != 0 and truth.healthy == set(truth.nodes):
            yield Finding(BLAME, "drain", f"{node} cannot be stopped, while all nodes are healthy: {output.document or output.error}")
        for obstacle in output.document.get("obstacles", ()):
            # The node that hands writes over is not the one that has missed them.
            if "hands over" not in obstacle and (names := named_nodes(obstacle) & truth.healthy - {node}):
                yield Finding(BLAME, "drain", f"it names {listed(names)}: {obstacle}")


def check_topics(truth, views):
    failing = {request.subject for request in truth.failing(*PARTITION_REQUESTS)}
    usable = {request.subject for request in usable_partitions(truth)}
    for topic, output in views.topics.items():
        view = f"topic describe {topic}"
        # An error comforts nobody.
        if output.code != 0:
            if names := named_nodes(output.error) & truth.healthy:
                yield Finding(BLAME, view, f"its error names {listed(names)}: {output.error}")
            if truth.is_harmless:
                yield Finding(WRONG, view, f"it fails, while every request succeeds: {output.error}")
            continue
        partitions = {f"{topic}/{partition['partition']}": partition for partition in output.document["partitions"]}
        states = {name: partition.get("state") for name, partition in partitions.items()}
        if unmarked := [f"{name} ({state})" for name, state in states.items() if name in failing and state not in {*UNUSABLE_STATES, "unknown"}]:
            yield Finding(MISSED, view, f"requests fail for {listed(unmarked)}")
        if marked := [f"{name} ({state})" for name, state in states.items() if name in usable and state in UNUSABLE_STATES]:
            yield Finding(BLAME, view, f"requests succeed for {listed(marked)}")
        down = {name: set(partition.get("down", ())) for name, partition in partitions.items()}
        if blamed := set().union(*down.values()) & truth.healthy:
            yield Finding(BLAME, view, f"{listed(blamed)} are down")
        # A partition whose register is lost lists no replicas.
        hidden = {name: truth.disabled & set(partitions[name]["replicas"]) - down[name] for name in partitions if states[name] != "unknown"}
        if nodes := set().union(*hidden.values()):
            yield Finding(COMFORT, view, f"{listed(nodes)} are not down in {listed(name for name in hidden if hidden[name])}")
    yield from check_printed_topic(failing, views.printed_topic)


def check_printed_topic(failing, output):
    view = f"the text of topic describe {PRINTED_TOPIC}"
    if " 0 of 3 replicas" in output.text:
        yield Finding(WRONG, view, output.text.partition("\n")[0])
    rows = {f"{PRINTED_TOPIC}/{index}": row for index, row in re.findall(r"(?m)^ *(\d+) (.*)", output.text)}
    if unmarked := [name for name, row in rows.items() if name in failing and not re.search(r"not.writable|unavailable|unknown", row)]:
        yield Finding(MISSED, view, f"requests fail for {listed(unmarked)}, such as: {' '.join(rows[unmarked[0]].split())}")


# The gateways


def metric_problems(metrics):
    """Returns the severities by kind."""
    return {labels["kind"]: labels["severity"] for name, labels, value in samples(metrics.text) if name == "stormo_cluster_problems" and value}


def check_gateways(truth, views):
    restarted = [name for name in sorted(truth.having(Kind.RESTARTED_GATEWAY)) if views.gateways[name].metrics.code]
    for name in truth.listening_gateways + restarted:
        gateway = views.gateways[name]
        is_connected = name in truth.connected_gateways
        codes, expected = [output.code for output in gateway.ready], 200 if is_connected else 503
        if set(codes) != {expected}:
            yield Finding(WRONG, f"/ready of {name}", f"it answers {codes} instead of {expected}")
        if (seconds := max(output.seconds for output in gateway.ready)) > READY_SECONDS_MAX:
            yield Finding(SLOW, f"/ready of {name}", f"it took {seconds:.1f} s")
        silent = {path: output for path, output in (("/cluster", gateway.cluster), ("/metrics", gateway.metrics)) if output.code != 200}
        for path, output in silent.items():
            # A gateway that has never reached a node knows no cluster to show.
            if not (name in restarted and (path, output.code) == ("/cluster", 503)):
                yield Finding(WRONG, f"{path} of {name}", f"it answers {output.code} {output.text or output.error}")
        if is_connected:
            yield from check_health(truth, f"/health of {name}", gateway.health)
        elif gateway.health.code != 503:
            yield Finding(COMFORT, f"/health of {name}", f"it answers {gateway.health.code}, and reaches no node")
        if "/cluster" not in silent:
            yield from (check_console if is_connected else check_cut_off_console)(truth, f"/cluster of {name}", gateway.cluster.document)
        if "/metrics" not in silent:
            yield from (check_metrics if is_connected else check_cut_off_metrics)(truth, f"/metrics of {name}", gateway.metrics)


def check_health(truth, view, output):
    word = output.document.get("status")
    if output.code != (503 if word == "unavailable" else 200):
        yield Finding(WRONG, view, f"it answers {output.code} {output.text or output.error}")
    elif word != "unavailable" and (failing := truth.failing(*KEY_REQUESTS)):
        yield Finding(COMFORT if word == "ok" else MISSED, view, f"it says {word}, while {listed(failing)} fail")
    elif word == "ok" and (truth.harm or truth.disabled):
        yield Finding(COMFORT, view, f"it says ok, while {listed(truth.harm or truth.disabled)} fail")
    elif word == "unavailable" and truth.all_succeed(*KEY_REQUESTS):
        yield Finding(BLAME, view, "it says unavailable, while every key can be read and written")
    elif word != "ok" and truth.healthy == set(truth.nodes):
        yield Finding(BLAME, view, f"it says {word}, while all nodes are healthy")


def check_console(truth, view, page):
    yield from check_severity(truth, view, page["severity"] == "down", f"its severity is {page['severity']}")
    yield from check_problems(truth, view, page["problems"])
    yield from check_states(truth, view, page["nodes"])
    yield from check_tolerance(truth, view, page.get("failures_tolerated"))
    if any(problem["kind"] == "gateway_cut_off" for problem in page["problems"]):
        yield Finding(BLAME, view, f"it is cut off, although {listed(truth.reachable)} answer")


def check_metrics(truth, view, metrics):
    problems = metric_problems(metrics)
    yield from check_severity(truth, view, "down" in problems.values(), f"its problems are {problems}")
    for name, labels, value in samples(metrics.text):
        if name == "stormo_node_up" and labels["node"] in (truth.stopped if value else truth.healthy):
            yield Finding(COMFORT if value else BLAME, view, f"stormo_node_up of {labels['node']} is {value:.0f}")


def check_cut_off_console(truth, view, page):
    # Where the nodes are at fault, it is not blame to say so. The gateway still cannot know it.
    category = BLAME if truth.healthy else WRONG
    if [problem["kind"] for problem in page["problems"]] != ["gateway_cut_off"]:
        yield Finding(category, view, f"it reaches no node, and says {[problem['text'] for problem in page['problems']]}")
    if states := {node["state"] for node in page["nodes"]} - {"unknown"}:
        yield Finding(category, view, f"it reaches no node, and calls them {listed(states)}")
    if page.get("failures_tolerated"):
        yield Finding(COMFORT, view, "it reaches no node, and says that a further one may fail")


def check_cut_off_metrics(truth, view, metrics):
    if (problems := metric_problems(metrics)) != {"gateway_cut_off": "degraded"}:
        yield Finding(BLAME if truth.healthy else WRONG, view, f"it reaches no node, and its problems are {problems}")


def critical_alerts(alerts):
    return {f"{alert['alertname']} {alert.get('kind', '')}".strip() for alert in alerts if alert.get("severity") == "critical"}


def check_alerts(truth, views):
    critical = critical_alerts(views.alerts)
    if not critical and (truth.harm or not truth.connected_gateways):
        yield Finding(MISSED, "the alerts", f"none is critical, while {listed(truth.harm) or 'all requests'} fail")
    if critical and truth.is_harmless:
        yield Finding(BLAME, "the alerts", f"{listed(critical)} fires, while every request succeeds")
    for alert in views.alerts:
        if alert.get("node") in truth.healthy or (alert["alertname"] == "StormoGatewayDown" and alert["instance"] in truth.connected_gateways):
            yield Finding(BLAME, "the alerts", f"{alert['alertname']} fires for {alert.get('node') or alert['instance']}")

"""Translates printed advice into what an operator would do. These functions are pure."""

import enum
import re
from dataclasses import dataclass

from scenarios import Kind


class Remedy(enum.Enum):
    """Each has the kinds of faults that it ends."""

    RESTART = (Kind.KILLED, Kind.FROZEN, Kind.DEAD_GATEWAY)
    OPEN_NETWORK = (Kind.CUT_LINK, Kind.CLOSED_PORT, Kind.CUT_OFF_GATEWAY)
    FREE_SPACE = (Kind.FULL_DISK,)
    REPAIR_DISK = (Kind.SLOW_DISK, Kind.HUNG_DISK)
    SET_CLOCK = (Kind.WRONG_CLOCK,)
    # The advice is to wait, to look closer, or to see to another problem.
    NONE = ()


# The first pattern that is found in a fix decides.
REMEDIES = {
    r"^they catch up|^catching up|^ask again|takes over in a moment|^wait\b|^start the others": Remedy.NONE,
    r"^get .* to work again|^see to the connections and disks|^let the nodes reach each other|^look at the nodes that do not answer": Remedy.NONE,
    r"stormo trace|vmstat|^check the CPU, disk and network": Remedy.NONE,
    r"'stormo up' starts it again|^start (it again|n\d)|^look at its host and its log": Remedy.RESTART,
    r"firewall|let the other nodes reach|the network (between|of this gateway)": Remedy.OPEN_NETWORK,
    r"^free space": Remedy.FREE_SPACE,
    r"iostat": Remedy.REPAIR_DISK,
    r"\(NTP\)": Remedy.SET_CLOCK,
}


@dataclass(frozen=True)
class Action:
    remedy: Remedy
    servers: frozenset

    def ends(self, fault):
        return fault.kind in self.remedy.value and not self.servers.isdisjoint(fault.culprits)


def named_nodes(text):
    return frozenset(re.findall(r"\bn\d+\b", text))


def action_for(problem, gateway=None):
    """Returns None for advice that is not understood. `gateway` is the one that reports the problem."""
    remedy = next((remedy for pattern, remedy in REMEDIES.items() if re.search(pattern, problem["fix"])), None)
    if remedy is None:
        return None
    if problem["kind"] == "gateway_cut_off":
        return Action(remedy, frozenset([gateway]))
    if problem["kind"] == "not_connected":
        return Action(remedy, named_nodes(problem["text"].partition(" not reach ")[2]))
    return Action(remedy, named_nodes(problem["fix"]) or named_nodes(problem["text"]))


def plan(nodes, status, consoles, alerts):
    """Returns the actions, and the problems whose advice is not understood. `consoles` has each gateway's document of `/cluster`."""
    problems = [(problem, None) for problem in status.get("problems", ())]
    problems += [(problem, name) for name, page in consoles.items() for problem in page.get("problems", ()) if problem["kind"] == "gateway_cut_off"]
    mapped = [(problem, action_for(problem, gateway)) for problem, gateway in problems]
    actions = [action for _, action in mapped if action]
    actions += [Action(Remedy.RESTART, frozenset([alert["instance"]])) for alert in alerts if alert["alertname"] == "StormoGatewayDown"]
    if "error" in status:
        # No node answers. The error lists their addresses, so the operator looks at each process and port.
        actions += [Action(remedy, frozenset(nodes)) for remedy in (Remedy.RESTART, Remedy.OPEN_NETWORK)]
    return actions, [problem for problem, action in mapped if not action]

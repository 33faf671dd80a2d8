"""The retries of the mission and command protocols, the filter on the port, and the state file's format."""

import random
from pathlib import Path

import pytest
from pymavlink.dialects.v20 import common
from stormo.mavlink._bridge import Bridge, Fault
from stormo.mavlink._codec import Codec
from stormo.mavlink._journal import Journal
from stormo.mavlink._messages import Action, Command, Item, ListKind, Message
from stormo.mavlink._notices import Notice
from stormo.mavlink._procedures import Procedure, Upload
from stormo.mavlink._settings import Settings

UPLOAD = Upload(ListKind.MISSION, (Item(Action.NAV_TAKEOFF), Item(Action.NAV_LAND)))
ARM = Command("arm", Action.COMPONENT_ARM_DISARM, (1,))
FIXTURE = Path(__file__).with_name("state-1.json")


def request(index, kind=0):
    return Message("MISSION_REQUEST_INT", {"seq": index, "mission_type": kind})


def ack(result):
    return Message("MISSION_ACK", {"type": result, "mission_type": 0})


def run_out(procedure, message=None):
    sent = [(tick / 2, out) for tick in range(200) for out in procedure.handle(message, tick / 2)]
    assert procedure.is_over
    return sent


def test_a_command_is_sent_six_times_with_a_rising_confirmation():
    procedure = Procedure([ARM, UPLOAD])
    assert [(time, message["confirmation"]) for time, message in run_out(procedure)] == [(1.5 * n, n) for n in range(6)]
    assert procedure.failure == "the vehicle did not respond to the request to arm"


def test_a_command_in_progress_gets_time_but_not_forever():
    procedure = Procedure([ARM])
    procedure.handle(None, 0)
    sent = run_out(procedure, Message("COMMAND_ACK", {"command": 400, "result": 5}))
    assert sent[0][0] == 15 and procedure.failure


def test_an_unanswered_upload_is_cancelled_after_each_of_five_attempts():
    procedure = Procedure([UPLOAD])
    assert [message.name for _, message in run_out(procedure)] == (["MISSION_COUNT"] * 6 + ["MISSION_ACK"]) * 5
    assert procedure.failure == "the vehicle did not respond to the request to store the mission"


def test_an_upload_ends_if_the_vehicle_requests_one_item_forever():
    procedure = Procedure([UPLOAD])
    run_out(procedure, request(0))
    assert procedure.failure


def test_an_upload_ignores_the_remains_of_another():
    procedure = Procedure([UPLOAD])
    procedure.handle(None, 0)
    for stray in (ack(0), ack(13), request(1), request(9), request(0, kind=1)):
        assert procedure.handle(stray, 0) == [] and not procedure.is_over
    assert [procedure.handle(request(index), 0)[0]["command"] for index in (0, 0, 1)] == [22, 22, 21]
    assert procedure.handle(None, 1.5)[0]["seq"] == 1
    procedure.handle(ack(0), 2)
    assert procedure.is_over and not procedure.failure


def test_a_full_vehicle_fails_an_upload_at_once():
    procedure = Procedure([UPLOAD])
    procedure.handle(None, 0)
    procedure.handle(ack(4), 0)
    assert procedure.failure == "the vehicle refused to store the mission (no space)"


def heartbeat(system=1, component=1):
    sender = common.MAVLink(None, system, component)
    return sender.heartbeat_encode(2, 12, 0, 0, 3).pack(sender)


def test_only_the_vehicles_autopilot_is_heard():
    codec = Codec(1, 255, 5)
    assert codec.decode(heartbeat(2), "b:2", 0)[0].text == "ignored messages of system 2 from b:2: --system-id is 1"
    assert codec.decode(heartbeat(1, 100), "b:2", 0) == [] and codec.sender is None
    assert codec.decode(heartbeat(), "a:1", 0)[0].name == "HEARTBEAT"
    assert "a second system 1 at b:2" in codec.decode(heartbeat(), "b:2", 1)[0].text and codec.sender == "a:1"
    assert codec.decode(heartbeat(), "b:2", 6)[0].name == "HEARTBEAT" and codec.sender == "b:2"


def test_a_response_to_another_ground_station_is_ignored():
    codec, sender = Codec(1, 255, 5), common.MAVLink(None, 1, 1)
    heard = [codec.decode(sender.mission_ack_encode(255, component, 0).pack(sender), "a:1", 0) for component in (190, 191)]
    assert [len(messages) for messages in heard] == [0, 1]


def test_a_frame_may_arrive_in_parts_and_between_garbage():
    codec, chance = Codec(1, 255, 5), random.Random(1)
    for byte in heartbeat():
        heard = codec.decode(bytes([byte]), "a:1", 0)
    assert [message.name for message in heard] == ["HEARTBEAT"]
    for index in range(300):
        assert codec.decode(heartbeat()[:7], "a:1", 0) == []
        noise = codec.decode(chance.randbytes(chance.randint(1, 600)), f"b:{index % 40}", 0)
        assert all(isinstance(result, Fault) for result in noise)
        assert codec.decode(heartbeat()[7:], "a:1", 0)[0].name == "HEARTBEAT"
    assert "not MAVLink" in codec.decode(heartbeat()[:-1] + b"?", "a:1", 0)[0].text


def notices(bridge, event, now):
    return [output.text for output in bridge.handle(event, now) if isinstance(output, Notice)]


def test_garbage_is_logged_once_a_minute():
    bridge = Bridge(Settings(), Journal(), 0)
    assert [now for now in range(130) if "noise" in notices(bridge, Fault("garbage", "noise"), now)] == [0, 60, 120]


def test_the_vehicles_text_cannot_control_a_terminal():
    status = Message("STATUSTEXT", {"severity": 2, "text": "PreArm\x1b[2J\nGPS"})
    assert notices(Bridge(Settings(), Journal(), 0), status, 0) == [r"the vehicle reports 'PreArm\x1b[2J\nGPS'"]


def test_a_plane_is_named_as_unsupported():
    plane = Message("HEARTBEAT", {"type": 1, "autopilot": 3, "base_mode": 0, "custom_mode": 0})
    assert "found MAV_TYPE 1 and MAV_AUTOPILOT 3" in notices(Bridge(Settings(), Journal(), 0), plane, 0)[-1]


def test_a_state_file_of_version_1_is_read():
    journal = Journal.decode(FIXTURE.read_bytes())
    assert (journal.leg.stop.delivery_id, journal.leg.path[-1], journal.is_flying) == ("a", (45.06, 7.66), True)
    assert journal.encoded() == FIXTURE.read_bytes().strip()


@pytest.mark.parametrize("data", [b"", b"[]", b'{"version":1}', FIXTURE.read_bytes().replace(b'"version":1', b'"version":2')])
def test_a_damaged_or_later_state_file_is_refused(data):
    with pytest.raises(ValueError):
        Journal.decode(data)

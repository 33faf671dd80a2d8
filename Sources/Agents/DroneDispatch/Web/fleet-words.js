// The page's words for the API's reasons, alerts, batteries and no-fly areas.

import { serverNow } from "./api.js";
import { age, localTime, number, parseTime, words } from "./format.js";

/** A drone's `fault` is also the `reason` of the delivery that it lost. */
const reasons = new Map(Object.entries({
    scheduled: "its earliest time has not come",
    area_closed: "a temporary no-fly area blocks it",
    drones_busy: "all suitable drones are busy",
    drones_charging: "suitable drones are charging",
    drones_inactive: "a drone is being activated",
    no_suitable_drone: "no drone in service can carry it",
    drone_almost_free: "a better drone is about to be free",
    higher_priority_first: "orders of a higher priority go first",
    queued: "many orders are ahead of it",
    reassigned: "it goes to another drone",
    corrected: "its pick-up was changed",
    returned_to_sender: "its parcel was returned to the sender",
    refused: "a vehicle refused it",
    too_heavy: "it is too heavy for every drone",
    out_of_range: "it is beyond every drone's range",
    no_charge_point: "no charge point can be reached",
    no_way: "no-fly areas block every route",
    no_fly: "it or its drone is in a no-fly area",
    outside_city: "it lies outside the city's bounds",
    cancelled_by_client: "a client cancelled it",
    closed_by_operator: "an operator closed it",
    drone_lost: "its drone was lost",
    silent: "its drone stopped reporting",
    grounded: "its drone was grounded or recalled",
    suspended: "its drone was suspended",
    low_energy: "its drone had too little energy",
    battery_empty: "its drone's battery is empty",
    out_of_reach: "its drone reaches no charge point",
}));

const alerts = new Map(Object.entries({
    late: "is later than expected",
    waiting: "waits for a drone",
    window_missed: "missed its latest time",
    parcel_failed: "has failed with its parcel on board",
    no_fly: "is in a no-fly area",
    too_close: "is too close to another drone",
    wrong_height: "is at the wrong height",
    out_of_bounds: "has left the city's bounds",
    stalled: "makes no progress",
    congested: "is held up by traffic",
    failsafe: "is in a failsafe",
    pilot_control: "is flown by a pilot",
    arming_refused: "does not start",
    off_route: "is off its route",
    far_pick_up: "reported a pick-up far from the origin",
    far_drop_off: "reported a drop-off far from the destination",
    silent: "does not report",
    low_energy: "is low on energy",
    battery_unknown: "reports no battery level",
    not_accepting: "accepts no missions",
    parcel_on_board: "still has a parcel on board",
    battery_empty: "has an empty battery",
    out_of_reach: "reaches no charge point",
}));

const altitudeReferences = { AGL: "above ground", AMSL: "above sea level", WGS84: "above the ellipsoid" };

const breaches = new Set(["too_close", "no_fly", "wrong_height", "out_of_bounds"]);

/** Whether an alert says that a drone is where it must not be. */
export function isBreach({ kind }) {
    return breaches.has(kind);
}

/** Returns the height that is reserved for a drone, and how long it still has to wait; null without a clearance. */
export function clearanceText({ clearance }) {
    if (!clearance) return null;
    const waitMs = parseTime(clearance.depart_at) - serverNow();
    return `${number(clearance.altitude)} m${waitMs > 0 ? `, waits ${age(waitMs)} for traffic` : ""}${
        clearance.diversion ? ", diverted" : ""
    }`;
}

/** Explains a delivery's `reason`. A vehicle's own text is returned unchanged. */
export function reasonText(reason) {
    return reasons.get(reason) ?? reason;
}

/** Returns what an alert says about its drone or delivery, without the subject. */
export function alertText({ kind, reason }) {
    return (alerts.get(kind) ?? words(kind)) + (reason ? ` (${reasonText(reason)})` : "");
}

/** With `battery_unknown`, a drone's `battery` is only the dispatcher's estimate, which is not shown. */
export function batteryText(drone, digits = 0) {
    return drone.battery_unknown ? "battery unknown" : `${number(drone.battery, digits)} %`;
}

/** Returns a delivery's time window; "" if it has none. */
export function windowText({ earliest, latest }) {
    return spanText(earliest, latest, "by");
}

/** Returns the present or next period of a no-fly area; "" if it is permanent. */
export function periodText({ start, end }, nowMs = serverNow()) {
    return spanText(parseTime(start) > nowMs ? start : null, end, "until");
}

/** Returns the altitude band of a no-fly area; "" if it covers all altitudes. */
export function bandText({ lower, upper }) {
    const limit = ({ metres, reference }) => `${number(metres)} m ${altitudeReferences[reference] ?? reference}`;
    const hasFloor = lower && (lower.metres > 0 || lower.reference !== "AGL");
    if (!hasFloor) return upper ? `up to ${limit(upper)}` : "";
    if (!upper) return `from ${limit(lower)} up`;
    return `${lower.reference === upper.reference ? number(lower.metres) : limit(lower)} to ${limit(upper)}`;
}

function spanText(start, end, endWord) {
    const part = (word, moment) => (moment ? [`${word} ${localTime(parseTime(moment)).replace(/(\d\d:\d\d):00$/, "$1")}`] : []);
    return [...part("from", start), ...part(endWord, end)].join(" ");
}

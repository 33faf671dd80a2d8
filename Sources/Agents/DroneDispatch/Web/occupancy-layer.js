// The air and the ground that the dispatcher keeps clear for vehicles that are silent, in a failsafe or flown by a pilot.

import { serverNow } from "./api.js";
import { number, parseTime } from "./format.js";

/** As in the dispatcher: the silence after which a leg is blocked (ms), and the distances kept in the air and on the ground (m). */
const OVERDUE_MS = 5_000;
const AIR_M = 45;
const GROUND_M = 10;
/** A smaller mark would be hidden by the drone's symbol (pixels). */
const RADIUS_MIN = 11;
const METRES_PER_PIXEL_AT_ZOOM_0 = 156_543;

/** Returns what a vehicle blocks; null for a drone that follows its clearances. */
export function occupancyOf({ vehicle, position, altitude, leg, fault, alerts = [], updated_at: updatedAt }) {
    if (!vehicle) return null;
    const has = (wanted) => alerts.some(({ kind }) => kind === wanted);
    const mayFly = Boolean(leg) || altitude >= 3;
    // Without a connection, the page hears of no vehicle at all.
    const isOverdue = mayFly && document.body.dataset.connection === "live" &&
        serverNow() - parseTime(leg?.heard_at ?? updatedAt) >= OVERDUE_MS;
    const isSilent = isOverdue || fault === "silent" || has("silent");
    if (!isSilent && !(mayFly && (has("failsafe") || has("pilot_control")))) return null;
    const [ahead, back] = [leg?.path.length > 1 ? leg.path : null, leg?.home ? [position, leg.home] : null];
    return { isSilent, mayFly, position, ahead, back, altitude: leg?.altitude };
}

/** Says what a vehicle blocks and how that ends; "" if it blocks nothing. */
export function occupancyText(occupancy) {
    if (!occupancy) return "";
    const { isSilent, mayFly, ahead, back, altitude } = occupancy;
    const parts = [
        mayFly ? "its last position" : "the place where it stands",
        ahead && `the rest of its leg at ${number(altitude)} m`,
        back && "its way back",
    ].filter(Boolean);
    const end = isSilent ? "it reports again. Once you have fetched it, press Remove" : "it lands or reports a normal state";
    return `Blocks ${new Intl.ListFormat("en").format(parts)} until ${end}.`;
}

/** Adds the layer to a Leaflet map, and returns a function that draws it for a list of drones. */
export function occupancyLayer(L, map) {
    const layer = L.layerGroup().addTo(map);
    let drawn = "";
    return (drones) => {
        const occupancies = drones.map(occupancyOf).filter(Boolean);
        const wanted = JSON.stringify([map.getZoom(), occupancies]);
        if (wanted === drawn) return;
        drawn = wanted;
        layer.clearLayers();
        for (const { mayFly, position, ahead, back } of occupancies) {
            const metresPerPixel = METRES_PER_PIXEL_AT_ZOOM_0 * Math.cos(position.lat * Math.PI / 180) / 2 ** map.getZoom();
            const radius = (mayFly ? AIR_M : GROUND_M) / metresPerPixel;
            const ways = [ahead, back].filter(Boolean);
            const style = { className: "occupied", interactive: false };
            if (ways.length > 0) L.polyline(ways, { ...style, weight: Math.max(6, 2 * radius), opacity: 0.3 }).addTo(layer);
            for (const place of [position, ...ways.map((way) => way.at(-1))]) {
                L.circleMarker(place, { ...style, radius: Math.max(RADIUS_MIN, radius), weight: 2, dashArray: "3 4", fill: false })
                    .addTo(layer);
            }
        }
    };
}

// The city on the map: ground, zones, no-fly areas, charge points, the drones, and the selected delivery's line.

import { el, themeColor } from "./dom.js";
import { AreaLayer } from "./area-layer.js";
import { ClosureSketch } from "./closure-sketch.js";
import { DroneLayer } from "./drone-layer.js";
import { noFlyAreas } from "./fleet-city.js";
import { MapGround } from "./map-ground.js";
import { occupancyLayer } from "./occupancy-layer.js";

/** Places of the selected drone's trail, at most. */
const TRAIL_MAX = 1_000;

/** What is selected is shown at least this far from the map's edge, in pixels. */
const EDGE = 70;
/** Distance of a zone's name from a charge point, in pixels. */
const LABEL_GAP = 19;
/** Overlapping no-fly areas that one popup describes. */
const POPUP_AREAS_MAX = 20;

/** Panes from the ground up: Leaflet's own tiles are at 200, its vectors at 400, its markers at 600. */
const panes = { grid: 180, drawing: 190, areas: 390, drones: 640, labels: 645, marks: 650 };

/**
 * The map of a city (the response of `GET /zones` at `nowMs`) in an element, over a drawing (GeoJSON). A click, or Enter for the
 * map's middle, is first offered to `onPlace(place)`; unless that takes it (true), `onSelect(id or null)` gets the drone there.
 * `onDrag` is that of `ClosureSketch`.
 */
export class FleetMap {
    #L;
    #map;
    #labels = [];
    #city = null;
    #shownCity = null;
    #bounds = null;
    #servedArea = null;
    #areas;
    #chargePoints = new Map();
    #lines = null;
    #plan = null;
    #trail = [];
    #trailOf = null;
    #trailLine;
    /** Whether the map shows what somebody chose, by hand or by a selection. */
    #isMoved = false;

    constructor(L, container, { city, nowMs, drawing, onSelect, onPlace, onDrag, describe }) {
        this.#L = L;
        // Leaflet 1.6 answers a tap twice where the browser has pointer events: `tap` is off.
        this.#map = L.map(container, {
            attributionControl: false, zoomSnap: 0.125, zoomDelta: 0.5, maxZoom: 18, tap: false,
        });
        for (const [name, level] of Object.entries(panes)) {
            this.#map.createPane(name).style.zIndex = level;
            this.#map.getPane(name).style.pointerEvents = "none";
        }
        L.control.scale({ imperial: false, maxWidth: 140 }).addTo(this.#map);
        this.#setBounds(city);
        this.#followSize(container);

        this.#areas = new AreaLayer(L, "areas");
        this.#areas.layer.addTo(this.#map);
        this.ground = new MapGround(L, this.#map, drawing, (view) => this.#takenPlaces(view));
        this.ground.setBounds(this.#bounds);
        this.#city = L.layerGroup().addTo(this.#map);
        this.setCity(city, nowMs);
        this.sketch = new ClosureSketch(L, this.#map, onDrag);
        this.showOccupancy = occupancyLayer(L, this.#map);
        this.#trailLine = L.polyline([], { className: "trail", interactive: false }).addTo(this.#map);
        this.#lines = L.layerGroup().addTo(this.#map);
        this.#plan = L.layerGroup().addTo(this.#map);
        this.drones = new DroneLayer(L, "drones", (view) => this.ground.nameBoxes(view));
        this.drones.layer.addTo(this.#map);
        this.past = new DroneLayer(L, "drones", (view) => this.ground.nameBoxes(view));

        const pick = (place) => {
            if (onPlace(place)) return;
            const record = this.#shown.nearest(this.#map.latLngToContainerPoint(place));
            onSelect(record?.drone.id ?? null);
            if (!record) this.#describeAreas(this.#areas.at(place), place);
        };
        this.#map.on("click", ({ latlng }) => pick(latlng));
        container.addEventListener("keydown", (event) => {
            if (event.key === "Enter" && event.target === container) pick(this.#map.getCenter());
        });
        this.#hover(container, describe);
        this.#map.on("zoomend", () => {
            this.#fitLabels();
            this.ground.redraw();
        });
        this.#fitLabels();
    }

    /** Draws the zones, no-fly areas and charge points as they are at `nowMs`, and moves to the city if its bounds are new. */
    setCity(city, nowMs) {
        if (city === this.#shownCity) return;
        this.#shownCity = city;
        if (this.#setBounds(city)) this.ground.setBounds(this.#bounds);
        this.#map.closePopup();
        this.#city.clearLayers();
        this.#labels = [];
        this.#chargePoints.clear();
        this.#areas.show(city, nowMs);
        this.#addZones(city);
        for (const point of city.charge_points ?? []) this.#addChargePoint(point);
        this.#fitLabels();
        this.ground.redraw();
    }

    /** Moves to a no-fly area of the city that is shown, and describes it. */
    showArea(area) {
        const entry = this.#areas.entryOf(area);
        if (!entry) return;
        const { left, top, right, bottom, room } = entry.shape;
        const place = (x, y) => this.#map.unproject([x, y], 0);
        this.#isMoved = true;
        this.#map.fitBounds([place(left, top), place(right, bottom)], { animate: false, maxZoom: 15, padding: [EDGE, EDGE] });
        this.#describeAreas([entry], place(room.x, room.y));
        this.#map.getContainer().scrollIntoView({ block: "nearest" });
    }

    #describeAreas(entries, place) {
        if (entries.length === 0) return;
        const parts = entries.slice(0, POPUP_AREAS_MAX).map((entry) => {
            const [name, ...facts] = this.#areas.describe(entry);
            return el("p", {}, el("b", {}, name), ...facts.map((fact) => el("span", {}, fact)));
        });
        this.#map.openPopup(el("div", { class: "area-popup", role: "status" }, ...parts), place, { maxWidth: 240, maxHeight: 180 });
    }

    /** Limits the map to a city's bounds and shows the served area. Returns false if the bounds have not changed. */
    #setBounds(city) {
        const { min_lat: south, min_lon: west, max_lat: north, max_lon: east } = city.bounds;
        const bounds = this.#L.latLngBounds([south, west], [north, east]);
        this.#servedArea = withNoFlyArea(this.#L, servedArea(this.#L, city) ?? bounds, city);
        if (this.#bounds?.equals(bounds)) return false;
        this.#bounds = bounds;
        this.#isMoved = false;
        // The old limits would pull the view back to the old city.
        this.#map.setMaxBounds(null).setMinZoom(0);
        this.#map.fitBounds(this.#servedArea, { animate: false });
        this.#map.setMaxBounds(bounds.pad(0.6)).setMinZoom(this.#map.getBoundsZoom(bounds) - 1);
        return true;
    }

    /** Shows the served area after the window has changed, until the user moves the map. */
    #followSize(container) {
        for (const event of ["pointerdown", "wheel", "keydown"]) {
            container.addEventListener(event, () => {
                this.#isMoved = true;
            }, { passive: true, capture: true });
        }
        new ResizeObserver(() => {
            this.#map.invalidateSize();
            if (!this.#isMoved) this.#map.fitBounds(this.#servedArea, { animate: false });
        }).observe(container);
    }

    /** Where the names of zones and areas and the charge points are, in pixels of a view. */
    #takenPlaces(view) {
        const names = this.#labels.filter(({ node }) => node.style.visibility !== "hidden").map(({ node, at, shift }) => {
            const { x, y } = view.project(at);
            return { text: node.textContent, x, y: y + shift, half: node.offsetWidth / 2 + 4 };
        });
        const points = [...this.#chargePoints.values()].map(({ at }) => {
            const { x, y } = view.project(at);
            return { x, y, half: 10 };
        });
        return [...names, ...points, ...this.#areas.labels(view)];
    }

    /** Says at each charge point how many drones charge there and how many wait: `{ id: { charging, queued } }`, null when it is not known. */
    showQueues(queues) {
        for (const [id, { node, title }] of this.#chargePoints) {
            const { charging = 0, queued = 0 } = queues?.[id] ?? {};
            const text = queued > 0 ? `${charging}+${queued}` : charging > 0 ? String(charging) : "";
            if (node.dataset.count !== text) node.dataset.count = text;
            title(`Charge point ${id}${queues ? `: ${charging} charging, ${queued} waiting` : ""}`);
        }
    }

    /** The drones that are on the map: those of now, or of a moment in the past. */
    get #shown() {
        return this.#map.hasLayer(this.past.layer) ? this.past : this.drones;
    }

    /** Draws the drones again, after a change of what is hidden. */
    redraw() {
        this.#shown.redraw();
    }

    /** Shows the fleet of a moment in place of the present one; null goes back. */
    showPast(drones) {
        const isPast = this.#map.hasLayer(this.past.layer);
        if (!drones) {
            if (!isPast) return;
            this.past.layer.remove();
            this.past.clear();
            this.drones.layer.addTo(this.#map);
            return;
        }
        if (!isPast) {
            this.drones.layer.remove();
            this.past.layer.addTo(this.#map);
        }
        this.past.hidden = this.drones.hidden;
        this.past.selected = this.drones.selected;
        // Nobody is silent in the past.
        this.past.replace(drones.map((drone) => ({ drone, seenAt: Infinity })));
    }

    /** Keeps a place in the middle of the part of the map that is free. */
    follow(position, covered) {
        this.#isMoved = true;
        const target = this.#map.project([position.lat, position.lon]).add([covered / 2, 0]);
        this.#map.panTo(this.#map.unproject(target), { animate: true, duration: 0.6 });
    }

    /** Begins the selected drone's trail with where it was before. */
    showTrail(droneId, places) {
        if (this.#trailOf !== droneId) return;
        this.#trail = [...places.map(({ position }) => [position.lat, position.lon]), ...this.#trail.slice(-1)];
        this.#trailLine.setLatLngs(this.#trail);
    }

    /** Marks a drone, and draws its delivery: dashed where it still has to go, with both ends. `route` is a vehicle's present leg. */
    select(droneId, delivery, position, route) {
        if (this.#trailOf !== droneId) {
            this.#trailOf = droneId;
            this.#trail = [];
        }
        if (droneId && position && Number.isFinite(position.lat)) {
            this.#trail.push([position.lat, position.lon]);
            if (this.#trail.length > TRAIL_MAX) this.#trail.shift();
        }
        this.#trailLine.setLatLngs(this.#trail);
        // A line without points has no bounds, and cannot be styled before it had some.
        if (this.#trail.length > 0) {
            this.#trailLine.setStyle({ color: themeColor("--drone-busy"), weight: 2.5, opacity: 0.35 });
        }
        this.drones.selected = this.past.selected = droneId;
        this.redraw();
        this.#drawDelivery(delivery, route ? null : position);
        if (!route) return;
        this.#L.polyline(route.map(({ lat, lon }) => [lat, lon]), {
            color: themeColor("--accent"), weight: 2.5, dashArray: "2 7", interactive: false,
        }).addTo(this.#lines);
    }

    /** Shows where a delivery is to begin and end, as far as that is chosen. */
    plan(origin, destination) {
        this.#plan.clearLayers();
        const [from, to] = [origin, destination].map((place) => place && [place.lat, place.lon]);
        if (from && to) {
            this.#L.polyline([from, to], {
                color: themeColor("--accent"), weight: 2.5, dashArray: "2 7", interactive: false,
            }).addTo(this.#plan);
        }
        if (from) this.#stop(from, "A", "Origin", this.#plan);
        if (to) this.#stop(to, "B", "Destination", this.#plan);
    }

    #stop(place, name, title, layer) {
        const icon = this.#L.divIcon({ className: "stop", html: el("span", {}, name), iconSize: [20, 20] });
        this.#L.marker(place, {
            icon, keyboard: false, title, pane: "marks", zIndexOffset: 1_000, bubblingMouseEvents: true,
        }).addTo(layer);
    }

    /** Brings a place into view, and moves the map no further. `covered` pixels at the right do not count as view. */
    reveal(position, covered) {
        if (!Number.isFinite(position?.lat)) return;
        const { x, y } = this.#map.latLngToContainerPoint([position.lat, position.lon]);
        const size = this.#map.getSize();
        const way = [beyond(x, size.x - covered), beyond(y, size.y)];
        if (way[0] === 0 && way[1] === 0) return;
        this.#isMoved = true;
        this.#map.panBy(way);
    }

    #addZones(city) {
        const L = this.#L;
        (city.zones ?? []).forEach((zone, index) => {
            const ring = latLngs(zone.polygon);
            if (!ring) return;
            const area = L.polygon(ring, {
                className: "zone", interactive: false, weight: 1, fillOpacity: [0.03, 0.06, 0.09][index % 3],
            }).addTo(this.#city);
            this.#label(area, zone.name ?? zone.id);
        });
    }

    #label(area, text) {
        if (!text) return;
        const node = el("span", {}, String(text));
        const icon = this.#L.divIcon({ className: "map-label", html: node, iconSize: [0, 0] });
        const at = middle(area);
        this.#L.marker(at, { icon, interactive: false, keyboard: false, pane: "labels" }).addTo(this.#city);
        this.#labels.push({ node, at: this.#L.latLng(at), shift: 0, bounds: area.getBounds() });
    }

    /** Hides the labels that are wider than their area, and moves the others off the charge points. */
    #fitLabels() {
        const points = [...this.#chargePoints.values()].map(({ at }) => this.#map.latLngToContainerPoint(at));
        for (const label of this.#labels) {
            const { node, bounds } = label;
            const left = this.#map.latLngToContainerPoint(bounds.getNorthWest()).x;
            const room = this.#map.latLngToContainerPoint(bounds.getSouthEast()).x - left;
            const { x, y } = this.#map.latLngToContainerPoint(label.at);
            const below = points.find((point) => (
                Math.abs(point.x - x) < node.offsetWidth / 2 + 12 && Math.abs(point.y - y) < LABEL_GAP));
            label.shift = !below ? 0 : below.y - y + (below.y > y ? -LABEL_GAP : LABEL_GAP);
            node.style.top = `${label.shift}px`;
            node.style.visibility = node.offsetWidth > room ? "hidden" : "visible";
        }
    }

    #addChargePoint({ id, position }) {
        if (!Number.isFinite(position?.lat)) return;
        const node = el("span");
        const icon = this.#L.divIcon({ className: "charge-point", html: node, iconSize: [14, 14] });
        const marker = this.#L.marker([position.lat, position.lon], {
            icon, keyboard: false, title: `Charge point ${id}`, pane: "marks", bubblingMouseEvents: true,
        }).addTo(this.#city);
        const title = (text) => marker.getElement()?.setAttribute("title", text);
        this.#chargePoints.set(id, { node, at: marker.getLatLng(), title });
    }

    #drawDelivery(delivery, position) {
        this.#lines.clearLayers();
        if (!delivery) return;
        const L = this.#L;
        const from = [delivery.origin.lat, delivery.origin.lon];
        const to = [delivery.destination.lat, delivery.destination.lon];
        const color = themeColor("--accent");
        const line = (points, dashed) => L.polyline(points, {
            color, weight: 2.5, opacity: dashed ? 0.9 : 0.45, dashArray: dashed ? "2 7" : null, interactive: false,
        }).addTo(this.#lines);
        const here = position && Number.isFinite(position.lat) ? [position.lat, position.lon] : null;
        if (delivery.status === "assigned" && here) line([here, from], true);
        if (delivery.status === "in_flight" && here) {
            line([from, to], false);
            line([here, to], true);
        } else {
            line([from, to], delivery.status === "pending" || delivery.status === "assigned");
        }
        this.#stop(from, "A", "Origin", this.#lines);
        this.#stop(to, "B", "Destination", this.#lines);
    }

    /** A small note beside the pointer over a drone or a no-fly area, and the hand over a drone. */
    #hover(container, describe) {
        const note = el("div", { class: "drone-note", hidden: true });
        container.append(note);
        let frame = null;
        this.#map.on("mousemove", ({ containerPoint, latlng }) => {
            if (frame !== null || this.#map.dragging.moving()) return;
            frame = requestAnimationFrame(() => {
                frame = null;
                const record = this.#shown.nearest(containerPoint);
                container.classList.toggle("over-drone", record !== null);
                const [area] = record ? [] : this.#areas.at(latlng);
                note.hidden = !record && !area;
                if (note.hidden) return;
                note.textContent = record ? describe(record) : this.#areas.describe(area).join("\n");
                note.style.transform = `translate(${containerPoint.x + 14}px, ${containerPoint.y + 12}px)`;
            });
        });
        this.#map.on("mouseout", () => {
            note.hidden = true;
        });
    }
}

/** How far a coordinate is outside of a length, or too near to its ends. */
function beyond(value, length) {
    const edge = Math.min(EDGE, length / 4);
    return Math.min(0, value - edge) + Math.max(0, value - length + edge);
}

/** A ring of `[lon, lat]` pairs, as the API has them, in Leaflet's order; null when it is not one. */
function latLngs(ring) {
    if (!Array.isArray(ring) || ring.length < 3) return null;
    const points = ring.map(([lon, lat]) => [lat, lon]);
    return points.every((point) => point.every(Number.isFinite)) ? points : null;
}

/** The centre of gravity of an area, which reads better than its box's centre. */
function middle(area) {
    const ring = area.getLatLngs()[0];
    let [doubled, lat, lng] = [0, 0, 0];
    ring.forEach((a, index) => {
        const b = ring[(index + 1) % ring.length];
        const cross = a.lng * b.lat - b.lng * a.lat;
        doubled += cross;
        lat += (a.lat + b.lat) * cross;
        lng += (a.lng + b.lng) * cross;
    });
    return doubled === 0 ? area.getBounds().getCenter() : [lat / (3 * doubled), lng / (3 * doubled)];
}

/** The box around a city's zones and charge points; null without zones, because orders may then lie anywhere in its bounds. */
function servedArea(L, { zones = [], charge_points: chargePoints = [] }) {
    const corners = zones.flatMap(({ polygon }) => latLngs(polygon) ?? []);
    return corners.length > 0 ? L.latLngBounds([...corners, ...chargePoints.map(({ position }) => position)]) : null;
}

/** Widens a box to the no-fly area that needs the least room, unless its diagonal would grow by more than half. */
function withNoFlyArea(L, box, city) {
    const diagonal = (bounds) => bounds.getSouthWest().distanceTo(bounds.getNorthEast());
    const widened = noFlyAreas(city).map(({ polygon }) => latLngs(polygon)).filter(Boolean)
        .map((corners) => L.latLngBounds(corners).extend(box));
    return widened.filter((wider) => diagonal(wider) <= 1.5 * diagonal(box)).sort((a, b) => diagonal(a) - diagonal(b))[0] ?? box;
}

// The outline of a closure while it is being drawn, with handles that the mouse or a finger can drag.

import { el, themeColor } from "./dom.js";

/** Corners beyond this number get no handle: a pasted border may have thousands. */
const HANDLES_MAX = 100;

/** Draws the draft of the closure form. `onDrag(index, { lat, lng })` reports a moved corner, centre (0) or edge (1). */
export class ClosureSketch {
    #L;
    #map;
    #onDrag;
    #outline;
    #handles;
    #isDragging = false;

    constructor(L, map, onDrag) {
        this.#L = L;
        this.#map = map;
        this.#onDrag = onDrag;
        this.#outline = L.layerGroup().addTo(map);
        this.#handles = L.layerGroup().addTo(map);
    }

    /** Shows `{ center, radius }` or `{ corners }`, however incomplete; null ends the drawing. */
    show(draft) {
        const L = this.#L;
        // Two quick clicks are two corners.
        this.#map.doubleClickZoom[draft ? "disable" : "enable"]();
        this.#outline.clearLayers();
        const style = { color: themeColor("--map-closure"), weight: 2.5, dashArray: "6 5", fillOpacity: 0.15, interactive: false };
        const points = (draft?.corners ?? (draft?.center ? [draft.center] : [])).map(({ lat, lon }) => L.latLng(lat, lon));
        if (draft?.center && draft.radius > 0) {
            L.circle(points[0], { ...style, radius: draft.radius }).addTo(this.#outline);
            points.push(L.latLng(points[0].lat, points[0].toBounds(2 * draft.radius).getEast()));
        } else if (points.length > 1) {
            L.polygon(points, style).addTo(this.#outline);
        }
        // Replacing the handles would end the drag.
        if (this.#isDragging) return;
        this.#handles.clearLayers();
        points.slice(0, HANDLES_MAX).forEach((point, index) => this.#addHandle(point, index));
    }

    #addHandle(point, index) {
        const icon = this.#L.divIcon({ className: "handle", html: el("span"), iconSize: [26, 26] });
        const handle = this.#L.marker(point, { icon, draggable: true, keyboard: false, pane: "marks", zIndexOffset: 2_000 });
        handle.on("drag dragend", ({ type }) => {
            this.#isDragging = type === "drag";
            this.#onDrag(index, handle.getLatLng());
        });
        handle.addTo(this.#handles);
    }
}

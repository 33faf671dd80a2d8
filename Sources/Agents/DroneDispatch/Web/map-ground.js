// The map's background, from the bottom up: a grid of degrees or the drawing, then tiles, then a veil outside the city's bounds.

import { attribution, baseMap, hasGround } from "./base-map.js";
import { el, setText } from "./dom.js";
import { graticule } from "./graticule.js";
import { tileLayer } from "./map-tiles.js";

/** The background of one map. `drawing` is the GeoJSON of `GET /fleet/base-map`; `takenPlaces(view)` returns the labels above it. */
export class MapGround {
    #L;
    #map;
    #drawing;
    #drawingLayer;
    #bounds = null;
    #tiles = null;
    #layers;
    #credit = el("span", { class: "attribution" });
    #warning = el("span", { id: "tiles-warning", role: "status" });

    constructor(L, map, drawing, takenPlaces) {
        this.#L = L;
        this.#map = map;
        this.#drawing = drawing;
        this.#drawingLayer = baseMap(L, map, "drawing", drawing, takenPlaces).addTo(map);
        this.#layers = L.layerGroup().addTo(map);
        map.getContainer().append(el("div", { class: "map-notes" }, this.#warning, this.#credit));
    }

    /** Sets the city's bounds, as Leaflet's `LatLngBounds`. */
    setBounds(bounds) {
        this.#bounds = bounds;
        this.#rebuild();
    }

    /** Sets the response of `GET /fleet/tiles`. */
    setTiles(tiles) {
        const wanted = tiles?.url ? tiles : null;
        if (JSON.stringify(wanted) === JSON.stringify(this.#tiles)) return;
        this.#tiles = wanted;
        this.#rebuild();
    }

    /** Places the drawing's names again, after the labels above them have changed. */
    redraw() {
        this.#drawingLayer.redraw();
    }

    /** Returns the boxes of the drawing's names and of the labels above them, in the pixels of a view. */
    nameBoxes(view) {
        return this.#drawingLayer.nameBoxes(view);
    }

    #rebuild() {
        const [L, bounds] = [this.#L, this.#bounds];
        const isDrawn = hasGround(this.#drawing, bounds);
        this.#layers.clearLayers();
        this.#map.getContainer().classList.toggle("with-ground", isDrawn);
        if (!isDrawn) graticule(L, this.#map, "grid", bounds).addTo(this.#layers);
        if (isDrawn || this.#tiles) {
            const rings = [bounds.pad(12), bounds].map((box) => [
                box.getNorthWest(),
                box.getNorthEast(),
                box.getSouthEast(),
                box.getSouthWest(),
            ]);
            L.polygon(rings, { className: "outside", interactive: false, weight: 1, fillOpacity: 0.5 }).addTo(this.#layers);
        }
        const credits = [this.#drawing.attribution];
        if (this.#tiles) {
            const { host } = new URL(this.#tiles.url);
            const warning = `Map tiles from ${host} did not load. The drawing is shown in their place.`;
            tileLayer(L, "tilePane", this.#tiles, (isFailing) => setText(this.#warning, isFailing ? warning : ""))
                .addTo(this.#layers);
            credits.unshift(this.#tiles.attribution ?? `Tiles: ${host}`);
        }
        this.#credit.replaceChildren(...attribution(credits.filter((text) => typeof text === "string").join(" · ")));
    }
}

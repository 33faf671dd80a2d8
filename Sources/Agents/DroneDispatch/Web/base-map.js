// What lies under the fleet: parks, water, roads and names from a GeoJSON file, drawn on one canvas.

import { canvasLayer } from "./canvas-layer.js";
import { el, onThemeChange, themeColor } from "./dom.js";
import { lines as paths, readNames, writeNames } from "./map-names.js";

/** Lines by kind: colour, width in pixels at the zoom of a whole city and how much it grows with each zoom, least zoom. */
const lines = {
    river: { color: "--map-water", width: 4, grows: 1.45, from: 0 },
    rail: { color: "--map-rail", width: 1, grows: 1.1, from: 11, dash: [6, 3] },
    primary: { color: "--map-road", width: 1.8, grows: 1.35, from: 0 },
    trunk: { color: "--map-road-main", width: 2, grows: 1.35, from: 0 },
    motorway: { color: "--map-road-main", width: 2.8, grows: 1.35, from: 0 },
};
/** Of any other kind. */
const minorRoad = { color: "--map-road", width: 1, grows: 1.35, from: 11 };
const areas = { park: "--map-park", water: "--map-water" };
const order = ["park", "water", "river", "rail", "road", "primary", "trunk", "motorway"];
const cityZoom = 11.5;
/** How far the drawing reaches beyond each edge of the map, as a share of its size. */
const MARGIN = 0.25;

/** Whom a map names as its source, and where they are. */
const sources = {
    OpenMapTiles: "https://openmaptiles.org/",
    "OpenStreetMap contributors": "https://www.openstreetmap.org/copyright",
};

/** The layer of a FeatureCollection. `labels(view)` gives the texts that are on the map already: `{ text, x, y, half }`. */
export function baseMap(L, map, pane, collection, labels) {
    const world = ([lng, lat]) => L.CRS.EPSG3857.latLngToPoint(L.latLng(lat, lng), 0);
    const features = collection.features ?? [];
    const shapes = new Map(order.map((kind) => [kind, []]));
    for (const { properties, geometry } of features) {
        const shape = shapes.get(properties?.kind) ?? shapes.get("road");
        for (const path of paths(geometry)) shape.push(path.map(world));
    }
    const names = readNames(features, world);
    const layer = canvasLayer(L, { pane, draw, margin: MARGIN });
    onThemeChange(() => layer.redraw());
    let written = { boxes: [] };
    /** Returns the boxes of all names on the map, in the pixels of another layer's view. */
    layer.nameBoxes = (view) => written.boxes.map((box) => {
        const { scale, left, top } = written.view;
        return { ...box, x: (box.x + left) * view.scale / scale - view.left, y: (box.y + top) * view.scale / scale - view.top };
    });
    return layer;

    function draw(context, view) {
        const zoom = map.getZoom();
        context.lineJoin = "round";
        context.lineCap = "round";
        for (const kind of order) {
            const line = kind === "road" ? minorRoad : lines[kind];
            if (line && zoom < line.from) continue;
            context.beginPath();
            for (const path of shapes.get(kind)) trace(context, view, path);
            if (line) {
                context.strokeStyle = themeColor(line.color);
                context.lineWidth = line.width * line.grows ** (zoom - cityZoom);
                context.setLineDash(line.dash ?? []);
                context.stroke();
            } else {
                context.fillStyle = themeColor(areas[kind]);
                context.fill("evenodd");
            }
        }
        context.setLineDash([]);
        written = { view, boxes: writeNames(context, view, zoom, names, labels(view)) };
    }
}

/** Whether a map has anything to show within a city's bounds (Leaflet's `LatLngBounds`). */
export function hasGround(collection, bounds) {
    return (collection.features ?? []).some(({ geometry }) => (
        paths(geometry).some((path) => path.some(([lng, lat]) => bounds.contains([lat, lng])))));
}

/** Returns the nodes of a map's credit: plain text, in which the known sources are links. */
export function attribution(text) {
    const known = Object.keys(sources);
    return text.split(new RegExp(`(${known.join("|")})`)).filter(Boolean).map((part) => (
        known.includes(part) ? el("a", { href: sources[part], target: "_blank", rel: "noreferrer" }, part) : part));
}

function trace(context, view, path) {
    path.forEach(({ x, y }, index) => {
        const [left, top] = [x * view.scale - view.left, y * view.scale - view.top];
        if (index === 0) context.moveTo(left, top);
        else context.lineTo(left, top);
    });
}

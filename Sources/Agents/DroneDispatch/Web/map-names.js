// Names on the base map: places, parks, rivers and roads, the important ones first. What would stand on another name is
// left out, and so is what is longer than the thing it names.

import { themeColor } from "./dom.js";

/** Places by class: size of their names, and from which zoom on they are written. */
const places = {
    city: [14, 0], town: [13, 9], suburb: [11.5, 11.5], quarter: [11, 11.75], village: [11, 12.25], neighbourhood: [10.5, 12.5],
};
/** Other things by kind: colour and size of their names, least zoom. */
const things = {
    park: { color: "--map-park-name", size: 10.5, from: 11.5 },
    river: { color: "--map-water-name", size: 11.5, from: 10.5 },
    motorway: { color: "--map-road-name", size: 10, from: 11.5 },
    trunk: { color: "--map-road-name", size: 10, from: 12.5 },
    primary: { color: "--map-road-name", size: 10, from: 12.5 },
};
/** Room around a name, in pixels. */
const ROOM = 7;
/** How far a line may leave the straight way under its name, in pixels. */
const BEND_MAX = 7;
/** A park's name may be this many times as wide as the park. */
const PARK_SHARE = 2;
/** Where a place's name may stand when its own place is taken: to the right and below, in pixels. */
const BESIDE = [[0, 0], [0, 13], [0, -13], [-24, 13], [24, 13], [-24, -13], [24, -13]];
/** A name is written again along its line after this many pixels. */
const AGAIN_AFTER = 700;

/** The names of a map's features, in the order in which they get their room. `world` projects `[lng, lat]` to zoom 0. */
export function readNames(features, world) {
    const names = [];
    for (const { properties, geometry } of features) {
        const text = String(properties?.name ?? "").trim();
        const kind = properties?.kind;
        if (!text) continue;
        if (kind === "place" && geometry?.type === "Point") {
            const [size, from] = places[properties.class] ?? places.suburb;
            names.push({ text, size, from, color: "--map-place", weight: 100 + size, at: world(geometry.coordinates) });
        } else if (things[kind] && geometry) {
            const paths = lines(geometry).map((path) => path.map(world));
            names.push(kind === "park"
                ? { text, ...things.park, weight: 50, ...extent(paths) }
                : { text, ...things[kind], weight: kind === "river" ? 90 : 10, paths });
        }
    }
    return names.sort((a, b) => b.weight - a.weight || (b.width ?? 0) - (a.width ?? 0));
}

/** Writes the names that have room beside `taken`, the texts that are on the map already: `{ text, x, y, half }`. Returns all boxes. */
export function writeNames(context, view, zoom, names, taken) {
    const known = new Set(taken.map(({ text }) => text?.toLowerCase()));
    const boxes = taken.map(({ x, y, half }) => ({ x, y, half, tall: 9 }));
    context.textAlign = "center";
    context.textBaseline = "middle";
    context.lineWidth = 3;
    context.lineJoin = "round";
    context.strokeStyle = themeColor("--map-inside");
    for (const name of names) {
        if (zoom < name.from || known.has(name.text.toLowerCase())) continue;
        context.font = `${name.size >= 13 ? 600 : 500} ${name.size}px system-ui, sans-serif`;
        const length = context.measureText(name.text).width;
        if (name.width && name.width * PARK_SHARE * view.scale < length) continue;
        for (const spot of name.paths ? along(name.paths, view, length) : beside(name.at, view)) {
            const [cosine, sine] = [Math.abs(Math.cos(spot.angle)), Math.abs(Math.sin(spot.angle))];
            const box = {
                x: spot.x, y: spot.y,
                half: (length * cosine + name.size * sine) / 2 + ROOM, tall: (length * sine + name.size * cosine) / 2 + 2,
            };
            const isOutside = box.x < 0 || box.y < 0 || box.x > view.width || box.y > view.height;
            if (isOutside || boxes.some((other) => overlap(box, other))) continue;
            boxes.push(box);
            context.save();
            context.translate(spot.x, spot.y);
            context.rotate(spot.angle);
            context.strokeText(name.text, 0, 0);
            context.fillStyle = themeColor(name.color);
            context.fillText(name.text, 0, 0);
            context.restore();
            if (!name.paths) break;
        }
    }
    return boxes;
}

/** Whether two boxes overlap. Each has its centre, half its width and half its height. */
export function overlap(a, b) {
    return Math.abs(a.x - b.x) < a.half + b.half && Math.abs(a.y - b.y) < a.tall + b.tall;
}

function centre({ x, y }, view) {
    return { x: x * view.scale - view.left, y: y * view.scale - view.top, angle: 0 };
}

function beside(at, view) {
    const spot = centre(at, view);
    return BESIDE.map(([right, below]) => ({ ...spot, x: spot.x + right, y: spot.y + below }));
}

/** Where lines run straight for the length of a name. */
function along(paths, view, length) {
    const spots = [];
    for (const path of paths) {
        const points = path.map((point) => centre(point, view));
        let start = 0;
        for (let end = 1; end < points.length; end++) {
            const [a, b] = [points[start], points[end]];
            const [wayX, wayY] = [b.x - a.x, b.y - a.y];
            const way = Math.hypot(wayX, wayY);
            const isBent = points.slice(start + 1, end).some((point) => (
                Math.abs((point.x - a.x) * wayY - (point.y - a.y) * wayX) > BEND_MAX * way));
            if (isBent) {
                start += 1;
                end = start;
            } else if (way > length + 2 * ROOM) {
                const spot = { x: (a.x + b.x) / 2, y: (a.y + b.y) / 2, angle: upright(Math.atan2(wayY, wayX)) };
                if (spots.every((other) => Math.hypot(other.x - spot.x, other.y - spot.y) > AGAIN_AFTER)) spots.push(spot);
                start = end;
            }
        }
    }
    return spots;
}

/** The same direction, or the opposite one, so that a text is not upside down. */
function upright(angle) {
    return Math.abs(angle) > Math.PI / 2 ? angle - Math.sign(angle) * Math.PI : angle;
}

/** Middle and width of an area. */
function extent(rings) {
    const points = rings.flat();
    const [xs, ys] = [points.map(({ x }) => x), points.map(({ y }) => y)];
    const [left, right, top, bottom] = [Math.min(...xs), Math.max(...xs), Math.min(...ys), Math.max(...ys)];
    return { at: { x: (left + right) / 2, y: (top + bottom) / 2 }, width: right - left };
}

/** The lines or rings of a geometry. */
export function lines(geometry) {
    switch (geometry?.type) {
    case "LineString": return [geometry.coordinates];
    case "MultiLineString": case "Polygon": return geometry.coordinates;
    case "MultiPolygon": return geometry.coordinates.flat();
    default: return [];
    }
}

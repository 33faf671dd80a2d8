// The no-fly areas on the map. They share one canvas, because thousands of SVG paths would slow down every frame.

import { areaShape, toWorld } from "./area-shape.js";
import { canvasLayer } from "./canvas-layer.js";
import { el, onThemeChange, themeColor } from "./dom.js";
import { bandText, periodText } from "./fleet-words.js";

/** How far the canvas reaches beyond each edge of the map, as a share of its size. */
const MARGIN = 0.25;
/** An area narrower than this, in pixels, is only tinted: hatches and borders take most of the drawing time. */
const DETAIL_MIN = 20;
/** An area narrower than this, in pixels, is drawn as a square of that size. */
const DOT = 2.5;
/** The width that an area needs for a label, the height of a label's line (both in pixels), and the most labels in a view. */
const LABEL_ROOM_MIN = 36;
const LINE_HEIGHT = 13;
const LABELS_MAX = 80;
const LABEL_FONT = "600 10.5px system-ui, sans-serif";

const styles = {
    upcoming: { color: "--map-upcoming", width: 1.5, dash: [5, 4], tint: 0.3, isHatched: false },
    published: { color: "--map-no-fly", width: 1.5, dash: [], tint: 0.55, isHatched: true },
    closure: { color: "--map-closure", width: 2.5, dash: [], tint: 0.8, isHatched: true },
};

/** Draws the areas of a city, and finds them by position. */
export class AreaLayer {
    /** `{ area, shape, kind }`, in the order of drawing. */
    #entries = [];
    #nowMs = 0;
    #ruler = el("canvas").getContext("2d");

    constructor(L, pane) {
        this.layer = canvasLayer(L, { pane, margin: MARGIN, draw: (context, view) => this.#draw(context, view) });
        this.#ruler.font = LABEL_FONT;
        onThemeChange(() => this.layer.redraw());
    }

    /** Shows the areas of a `GET /zones` response that was valid at `nowMs`. */
    show(city, nowMs) {
        const entry = (area, kind) => ({ area, kind, shape: areaShape(area) });
        const inForce = (city.no_fly ?? []).map((area) => entry(area, area.closure ? "closure" : "published"));
        this.#entries = [
            ...(city.upcoming ?? []).map((area) => entry(area, "upcoming")),
            ...inForce.filter(({ kind }) => kind === "published"),
            ...inForce.filter(({ kind }) => kind === "closure"),
        ];
        this.#nowMs = nowMs;
        this.layer.redraw();
    }

    /** Returns the entries that contain a Leaflet position, the topmost first. */
    at({ lat, lng }) {
        const point = toWorld([lng, lat]);
        return this.#entries.filter(({ shape }) => shape.contains(point)).reverse();
    }

    /** Returns the entry of an area of the city that is shown. */
    entryOf(area) {
        return this.#entries.find((entry) => entry.area === area);
    }

    /** Returns an entry's name, state, altitudes and times, one to a line. */
    describe({ area, kind }) {
        const what = area.closure ? "Closure" : "No-fly area";
        const isEarly = Date.parse(area.start) > this.#nowMs;
        const state = kind === "upcoming" ? `${what}, not yet active` : isEarly ? `${what}, already avoided` : what;
        return [area.name || area.id, state, bandText(area) || "all altitudes", periodText(area, this.#nowMs) || "no end"];
    }

    /** Returns the lines of text that have room in a view: `{ text, x, y, half, kind }`. */
    labels(view) {
        const labels = [];
        for (const { area, shape, kind } of this.#entries.toReversed()) {
            if (labels.length >= LABELS_MAX) break;
            const room = shape.room.width * view.scale;
            const [x, y] = [shape.room.x * view.scale - view.left, shape.room.y * view.scale - view.top];
            if (room < LABEL_ROOM_MIN || x < 0 || y < 0 || x > view.width || y > view.height) continue;
            const lines = [area.name || area.id, bandText(area), periodText(area, this.#nowMs)].filter(Boolean)
                .map((text) => ({ text, half: this.#ruler.measureText(text).width / 2 }));
            if (2 * lines[0].half > room) continue;
            const placed = lines.filter(({ half }) => 2 * half <= room)
                .map((line, index, all) => ({ ...line, kind, x, y: y + (index - (all.length - 1) / 2) * LINE_HEIGHT }));
            if (!placed.some((line) => labels.some((other) => overlap(line, other)))) labels.push(...placed);
        }
        return labels;
    }

    #draw(context, view) {
        const paints = Object.fromEntries(Object.entries(styles).map(([kind, style]) => [kind, paint(context, style)]));
        context.lineJoin = "round";
        for (const { shape, kind } of this.#entries) drawShape(context, view, shape, paints[kind]);
        Object.assign(context, {
            font: LABEL_FONT,
            textAlign: "center",
            textBaseline: "middle",
            lineWidth: 3,
            strokeStyle: themeColor("--map-halo"),
        });
        context.setLineDash([]);
        for (const { text, x, y, kind } of this.labels(view)) {
            context.fillStyle = paints[kind].color;
            context.strokeText(text, x, y);
            context.fillText(text, x, y);
        }
    }
}

function drawShape(context, view, shape, { color, tint, fill, width, dash }) {
    const [left, top] = [shape.left * view.scale - view.left, shape.top * view.scale - view.top];
    const [right, bottom] = [shape.right * view.scale - view.left, shape.bottom * view.scale - view.top];
    if (right < 0 || bottom < 0 || left > view.width || top > view.height) return;
    const size = Math.max(right - left, bottom - top);
    if (size < DOT) {
        context.fillStyle = color;
        context.fillRect((left + right - DOT) / 2, (top + bottom - DOT) / 2, DOT, DOT);
        return;
    }
    const isSmall = size < DETAIL_MIN;
    context.beginPath();
    shape.trace(context, view);
    context.fillStyle = isSmall ? tint : fill;
    context.fill("evenodd");
    if (isSmall) return;
    context.strokeStyle = color;
    context.lineWidth = width;
    context.setLineDash(dash);
    context.stroke();
}

/** Resolves a style's colours in the present theme. They are `#rrggbb`, so an opacity can be appended. */
function paint(context, style) {
    const color = themeColor(style.color);
    const faded = (opacity) => color + Math.round(opacity * 255).toString(16).padStart(2, "0");
    const tint = faded(style.tint);
    if (!style.isHatched) return { ...style, color, tint, fill: faded(0.07) };
    const size = 10;
    const tile = el("canvas", { width: size, height: size }).getContext("2d");
    Object.assign(tile, { fillStyle: faded(0.1), strokeStyle: faded(0.35), lineWidth: 2.2 });
    tile.fillRect(0, 0, size, size);
    for (const shift of [-size, 0, size]) {
        tile.moveTo(shift - size, 2 * size);
        tile.lineTo(shift + 2 * size, -size);
    }
    tile.stroke();
    return { ...style, color, tint, fill: context.createPattern(tile.canvas, "repeat") };
}

function overlap(a, b) {
    return Math.abs(a.x - b.x) < a.half + b.half && Math.abs(a.y - b.y) < LINE_HEIGHT;
}

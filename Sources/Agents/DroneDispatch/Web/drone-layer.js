// The drones on the map: one canvas, drawn again while anything moves. A drone glides from where it is drawn to where
// it last said it was, in about the time between its reports, so the picture is at most one report behind.

import { canvasLayer } from "./canvas-layer.js";
import { onThemeChange, themeColor } from "./dom.js";
import { DroneMotions } from "./drone-motions.js";
import { Looks, Sheet } from "./drone-stamps.js";
import { droneStatuses, droneTypes, paintSymbol } from "./drone-symbols.js";
import { SILENT_AFTER_MS } from "./fleet-stores.js";
import { isBreach } from "./fleet-words.js";
import { HeightLabels } from "./height-labels.js";

/** How near a click must be to a drone, in pixels. */
const REACH = 15;
/** How far the canvas reaches beyond each edge of the map, as a share of its size: nothing is drawn at its very edge. */
const MARGIN = 0.06;
/** With more drones than this in 100 by 100 pixels, on average, they are dots: symbols would hide each other. */
const SYMBOLS_MAX = 8;
/** Heights are written beside the drones while at most this many are in view. */
const LABELS_MAX = 100;
/** At most this share of the time is spent on drawing: with many drones the picture is drawn less often. */
const DRAWING_SHARE = 0.5;
/** The fastest drone moves by this many pixels from one drawing to the next, if that takes no longer than the pause. */
const MOVE_PIXELS = 0.4;
const PAUSE_MAX_MS = 40;
/** Pauses shorter than this are left to the screen's own rhythm. */
const FRAME_MS = 17;

/** The drones' layer. `update(record)` and `remove(id)` follow the store; `selected` is the id of the marked one. */
export class DroneLayer {
    selected = null;
    /** Classes and states that are left out. */
    hidden = new Set();
    #motions = new DroneMotions();
    #looks = new Looks();
    #sheet = new Sheet();
    /** The drones to draw as one chain for each state: the first, and after each one the next; −1 ends it. */
    #first = new Int32Array(droneStatuses.length);
    #next = new Int32Array(0);
    /** Where they are on the canvas, and their headings, by slot. */
    #x = new Float32Array(0);
    #y = new Float32Array(0);
    #headings = new Float32Array(0);
    #pause = 0;
    #timer = null;
    #view = null;
    #heights = new HeightLabels();
    #nameBoxes;

    /** `nameBoxes(view)` returns the boxes of the map's names, which no height may cover. */
    constructor(L, pane, nameBoxes) {
        this.#nameBoxes = nameBoxes;
        this.layer = canvasLayer(L, {
            pane, margin: MARGIN, isPixels: true, draw: (context, view) => this.#draw(context, view),
        });
        onThemeChange(() => {
            this.#looks.clear();
            this.layer.redraw();
        });
    }

    update(record) {
        this.#motions.update(record);
        this.#wake();
    }

    remove(id) {
        if (this.#motions.remove(id)) this.#wake();
    }

    clear() {
        this.#motions.clear();
    }

    /** Shows these drones and no others; they glide from where they were. */
    replace(records) {
        const present = new Set(records.map(({ drone }) => drone.id));
        for (const { drone } of [...this.#motions.records]) if (!present.has(drone.id)) this.#motions.remove(drone.id);
        for (const record of records) this.#motions.update(record);
        this.#wake();
    }

    /** Draws again, after a change that is not a drone's. */
    redraw() {
        this.#wake();
    }

    /** The drone nearest to a point of the map's container (pixels) within reach, or null. */
    nearest(point) {
        if (!this.#view) return null;
        const { scale, left, top } = this.#view;
        const { x, y } = this.layer.canvasPoint(point);
        const motions = this.#motions;
        const isHidden = this.#hiddenKinds();
        const now = performance.now();
        let best = -1;
        let distance = REACH * REACH;
        for (let slot = 0; slot < motions.count; slot++) {
            if (isHidden[motions.kinds[slot]]) continue;
            motions.locate(slot, now);
            const gap = (motions.x * scale - left - x) ** 2 + (motions.y * scale - top - y) ** 2;
            if (gap >= distance) continue;
            best = slot;
            distance = gap;
        }
        return motions.records[best] ?? null;
    }

    #wake() {
        if (this.#timer !== null) return;
        if (this.#pause < FRAME_MS) return this.layer.redraw();
        this.#timer = setTimeout(() => {
            this.#timer = null;
            this.layer.redraw();
        }, this.#pause - FRAME_MS / 2);
    }

    /** For each kind of drone, whether it is left out. */
    #hiddenKinds() {
        return droneStatuses.flatMap((status) => (
            droneTypes.map((type) => this.hidden.has(status) || this.hidden.has(type))));
    }

    #draw(context, view) {
        const started = performance.now();
        this.#view = view;
        const { ratio } = view;
        const { width } = context.canvas;
        const { shown, chosen, speed } = this.#arrange(view, started);
        // Symbols shrink, and then are dots, when many drones are in view.
        const crowd = shown / ((view.width * view.height) / 10_000);
        const style = crowd > SYMBOLS_MAX
            ? { radius: crowd > 60 ? 1.3 : crowd > 25 ? 1.8 : 2.4 } : { zoom: crowd > SYMBOLS_MAX / 2 ? 0.7 : 1 };
        // With one chosen, the others step back; the silent ones are nearly gone.
        const alpha = chosen < 0 ? 1 : 0.5;
        const look = this.#looks.get({ ...style, width, ratio, alpha });
        const silentLook = this.#looks.get({ ...style, width, ratio, alpha: alpha * 0.35 });
        this.#sheet.begin(context.canvas);
        this.#stampAll(ratio, look, silentLook);
        this.#sheet.show(context);
        this.#annotate(context, shown <= LABELS_MAX);
        if (chosen >= 0) this.#drawChosen(context, view, chosen, started);

        const drawMs = performance.now() - started;
        const moveMs = Math.min(PAUSE_MAX_MS, MOVE_PIXELS / ratio / speed);
        this.#pause = Math.max(moveMs, drawMs / DRAWING_SHARE);
        if (started < this.#motions.movingUntil) this.#wake();
    }

    /** Chains the drones in view by state; finds how many they are, the chosen one's slot, and the highest speed. */
    #arrange({ width, height, scale, left, top }, now) {
        const motions = this.#motions;
        const isHidden = this.#hiddenKinds();
        const first = this.#first.fill(-1);
        if (this.#next.length < motions.count) this.#grow(motions.kinds.length);
        const selected = motions.slotOf(this.selected);
        let shown = 0;
        let chosen = -1;
        let speed = 0;
        for (let slot = 0; slot < motions.count; slot++) {
            const kind = motions.kinds[slot];
            if (isHidden[kind] && slot !== selected) continue;
            motions.locate(slot, now);
            const x = motions.x * scale - left;
            const y = motions.y * scale - top;
            if (x < 0 || y < 0 || x > width || y > height) continue;
            shown += 1;
            if (motions.speed > speed) speed = motions.speed;
            if (slot === selected) {
                chosen = slot;
                continue;
            }
            const status = Math.floor(kind / droneTypes.length);
            this.#x[slot] = x;
            this.#y[slot] = y;
            this.#headings[slot] = motions.heading;
            this.#next[slot] = first[status];
            first[status] = slot;
        }
        return { shown, chosen, speed: speed * scale };
    }

    #grow(size) {
        this.#next = new Int32Array(size);
        this.#x = new Float32Array(size);
        this.#y = new Float32Array(size);
        this.#headings = new Float32Array(size);
    }

    #stampAll(ratio, look, silentLook) {
        const { kinds, seen } = this.#motions;
        const silentBefore = Date.now() - SILENT_AFTER_MS;
        for (let status = 0; status < droneStatuses.length; status++) {
            const reports = droneStatuses[status] === "busy";
            for (let slot = this.#first[status]; slot >= 0; slot = this.#next[slot]) {
                const x = this.#x[slot] * ratio;
                const y = this.#y[slot] * ratio;
                const its = reports && seen[slot] < silentBefore ? silentLook : look;
                this.#sheet.put(its.picture(kinds[slot], this.#headings[slot], x, y), x, y);
            }
        }
    }

    /** Rings the drones that have a breach or a conflict, and writes the heights of those in the air. */
    #annotate(context, hasLabels) {
        context.save();
        const drones = [];
        context.strokeStyle = themeColor("--bad");
        context.lineWidth = 2;
        for (const first of this.#first) {
            for (let slot = first; slot >= 0; slot = this.#next[slot]) {
                const { id, altitude, alerts } = this.#motions.records[slot].drone;
                if (hasLabels) drones.push({ id, altitude, x: this.#x[slot], y: this.#y[slot] });
                if (!alerts?.some(isBreach)) continue;
                context.beginPath();
                context.arc(this.#x[slot], this.#y[slot], 14, 0, Math.PI * 2);
                context.stroke();
            }
        }
        if (hasLabels) this.#writeHeights(context, drones);
        context.restore();
    }

    #writeHeights(context, drones) {
        Object.assign(context, {
            font: "10px system-ui, sans-serif", textAlign: "center", textBaseline: "middle", lineJoin: "round", lineWidth: 3,
            fillStyle: themeColor("--text"), strokeStyle: themeColor("--map-halo"),
        });
        const widthOf = (text) => context.measureText(text).width;
        for (const { text, x, y } of this.#heights.place(drones, this.#nameBoxes(this.#view), widthOf)) {
            context.strokeText(text, x, y);
            context.fillText(text, x, y);
        }
    }

    /** The chosen drone: larger, on a ring. */
    #drawChosen(context, { scale, left, top }, slot, now) {
        const motions = this.#motions;
        const { type, status } = motions.records[slot].drone;
        motions.locate(slot, now);
        context.save();
        context.translate(motions.x * scale - left, motions.y * scale - top);
        context.beginPath();
        context.arc(0, 0, 17, 0, Math.PI * 2);
        context.fillStyle = themeColor("--accent-soft");
        context.globalAlpha = 0.85;
        context.fill();
        context.globalAlpha = 1;
        context.lineWidth = 2;
        context.strokeStyle = themeColor("--accent");
        context.stroke();
        context.rotate((motions.heading * Math.PI) / 180);
        paintSymbol(context, type, status, 1.25);
        context.restore();
    }
}

// Lines over the last hour, drawn as SVG: no library is needed, and the colours follow the theme by themselves.

import { el, setText } from "./dom.js";
import { nothing } from "./format.js";

const svg = "http://www.w3.org/2000/svg";
const hourMs = 3_600_000;
const margin = { left: 58, right: 8, top: 10, bottom: 22 };
const clock = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });

/** A chart in a box. `series` are `{ name, color, value(sample) }`, `format` writes a value with its unit. */
export class HourChart {
    #place;
    #series;
    #format;
    #drawing = document.createElementNS(svg, "svg");
    #keys = el("div", { class: "keys" });
    #nothing = el("p", { class: "nothing" }, "No data yet");
    #samples = [];
    #endMs = 0;
    #spanMs = hourMs;
    #gapMs;

    /** Samples that are `gapMs` or more apart are not joined. */
    constructor(place, series, format, gapMs = 35_000) {
        this.#gapMs = gapMs;
        this.#place = place;
        this.#series = series;
        this.#format = format;
        this.#drawing.setAttribute("role", "img");
        place.replaceChildren(this.#keys, this.#drawing, this.#nothing);
        new ResizeObserver(() => this.#draw()).observe(place);
    }

    /** Shows samples, the oldest first, up to a moment (ms). `spanMs` is at least a minute. */
    show(samples, endMs, spanMs = hourMs) {
        this.#spanMs = spanMs;
        this.#samples = samples.map((sample) => ({ at: Date.parse(sample.time), sample }));
        this.#endMs = endMs;
        this.#draw();
    }

    #draw() {
        const width = this.#drawing.clientWidth;
        const height = this.#drawing.clientHeight;
        if (width < 60 || height < 60) return;
        this.#drawing.setAttribute("viewBox", `0 0 ${width} ${height}`);
        const startMs = this.#endMs - this.#spanMs;
        const samples = this.#samples.filter(({ at }) => at >= startMs);
        this.#nothing.hidden = samples.length > 0;
        const values = samples.flatMap(({ sample }) => this.#series.map(({ value }) => value(sample) ?? 0));
        const top = niceTop(Math.max(...values, 0));
        const x = (at) => margin.left + (at - startMs) / this.#spanMs * (width - margin.left - margin.right);
        const y = (value) => height - margin.bottom - value / top * (height - margin.top - margin.bottom);
        const parts = [];
        for (const part of [0, 0.5, 1]) {
            parts.push(line(margin.left, y(part * top), width - margin.right, y(part * top)));
            parts.push(label(margin.left - 6, y(part * top) + 4, this.#format(part * top), "end"));
        }
        const stepMs = Math.ceil(this.#spanMs / 240_000) * 60_000;
        for (let quarter = Math.ceil(startMs / stepMs) * stepMs; quarter <= this.#endMs; quarter += stepMs) {
            parts.push(label(Math.min(x(quarter), width - 18), height - 5, clock.format(quarter), "middle"));
        }
        for (const { color, value } of this.#series) parts.push(this.#line(samples, value, color, x, y));
        this.#drawing.replaceChildren(...parts);
        const latest = samples.at(-1)?.sample;
        const words = this.#series.map(({ name, value }) => [name, latest ? this.#format(value(latest)) : nothing]);
        this.#keys.replaceChildren(...words.map(([name, text], index) => {
            const swatch = el("span", { class: "swatch" });
            swatch.style.setProperty("--node-color", this.#series[index].color);
            swatch.style.display = "inline-block";
            return el("span", {}, swatch, ` ${name} `, el("b", {}, text));
        }));
        this.#drawing.setAttribute("aria-label", words.map(([name, text]) => `${name} ${text}`).join(", "));
    }

    /** A line that is open where a value is missing, or a sample did not come. */
    #line(samples, value, color, x, y) {
        let path = "";
        let last = null;
        for (const { at, sample } of samples) {
            const found = value(sample);
            if (found === null || found === undefined) {
                last = null;
                continue;
            }
            const point = `${x(at).toFixed(1)} ${y(found).toFixed(1)}`;
            // A lone value is a dot.
            path += last !== null && at - last < this.#gapMs ? `L${point}` : `M${point}h.1`;
            last = at;
        }
        const node = document.createElementNS(svg, "path");
        node.setAttribute("class", "series");
        node.setAttribute("d", path);
        node.setAttribute("stroke-linecap", "round");
        node.style.stroke = color;
        return node;
    }
}

/** The next of 1, 2, 5, 10, 20… at or above a value. */
function niceTop(value) {
    if (value <= 0) return 1;
    const power = 10 ** Math.floor(Math.log10(value));
    return [1, 2, 5, 10].find((step) => step * power >= value) * power;
}

function line(x1, y1, x2, y2) {
    const node = document.createElementNS(svg, "line");
    for (const [name, value] of Object.entries({ x1, y1, x2, y2 })) node.setAttribute(name, value);
    node.setAttribute("class", "grid");
    return node;
}

function label(x, y, content, anchor) {
    const node = document.createElementNS(svg, "text");
    node.setAttribute("x", x);
    node.setAttribute("y", y);
    node.setAttribute("text-anchor", anchor);
    node.setAttribute("class", "axis");
    setText(node, content);
    return node;
}

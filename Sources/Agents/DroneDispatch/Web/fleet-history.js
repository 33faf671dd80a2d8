// The past hour: a slider goes back in time, and the map shows the fleet as it was then.

import { byId, setText } from "./dom.js";
import { get } from "./api.js";
import { report, resolved } from "./problems.js";
import { localTime } from "./format.js";

/** How often the moments are asked for while nobody looks back (ms), and how long one is shown when they are played. */
const MOMENTS_EVERY_MS = 15_000;
const PLAY_EVERY_MS = 400;
/** Fleets of moments that are kept. */
const KEPT_MAX = 120;

/**
 * The slider. `onShow(past)` gets the answer of `GET /fleet/history?at=…`, null back in the present; `onMoments(items)` the moments of the
 * last hour with their counts.
 */
export class History {
    #slider = byId("history-slider");
    #time = byId("history-time");
    #play = byId("history-play");
    #live = byId("history-live");
    #moments = [];
    #fleets = new Map();
    /** The last response. The next one leaves out the city if it is the same, and then shares this one's. */
    #last = null;
    #timer = null;
    #shown = 0;
    #onShow;
    #onMoments;

    constructor({ onShow, onMoments }) {
        this.#onShow = onShow;
        this.#onMoments = onMoments;
        this.#slider.addEventListener("input", () => this.#show(Number(this.#slider.value)));
        this.#play.addEventListener("click", () => (this.#timer === null ? this.#start() : this.#stop()));
        this.#live.addEventListener("click", () => this.#present());
    }

    get isLookingBack() {
        return !this.#live.hidden;
    }

    /** Asks for the moments again, unless somebody looks at one. */
    async refresh() {
        if (this.isLookingBack) return;
        const { items } = await get("/fleet/history");
        this.#moments = items;
        this.#slider.max = String(items.length);
        this.#slider.value = this.#slider.max;
        this.#slider.disabled = this.#play.disabled = items.length < 2;
        this.#onMoments(items);
    }

    #present() {
        this.#stop();
        this.#live.hidden = true;
        this.#slider.value = this.#slider.max;
        setText(this.#time, "Live");
        this.#shown += 1;
        this.#onShow(null);
    }

    async #show(index) {
        const moment = this.#moments[index];
        if (!moment) return this.#present();
        this.#live.hidden = false;
        setText(this.#time, localTime(Date.parse(moment.at)));
        this.#slider.setAttribute("aria-valuetext", this.#time.textContent);
        this.#shown += 1;
        const wanted = this.#shown;
        try {
            const past = await this.#fleet(moment.at);
            resolved("history");
            // Who moves on quickly gets only the last moment.
            if (wanted === this.#shown) this.#onShow(past);
        } catch (problem) {
            this.#stop();
            report("history", problem);
        }
    }

    async #fleet(at) {
        const known = this.#fleets.get(at);
        if (known) return known;
        const last = this.#last;
        const past = await get(`/fleet/history?${new URLSearchParams(last?.city_tag ? { at, known_city: last.city_tag } : { at })}`);
        if (past.city_tag && !past.city) past.city = last?.city;
        this.#last = past;
        this.#fleets.set(at, past);
        if (this.#fleets.size > KEPT_MAX) this.#fleets.delete(this.#fleets.keys().next().value);
        return past;
    }

    #start() {
        setText(this.#play, "Pause");
        if (!this.isLookingBack) this.#slider.value = "0";
        const next = async () => {
            await this.#show(Number(this.#slider.value));
            if (this.#timer === null) return;
            this.#slider.value = String(Number(this.#slider.value) + 1);
            this.#timer = this.isLookingBack ? setTimeout(next, PLAY_EVERY_MS) : null;
        };
        this.#timer = setTimeout(next, 0);
    }

    #stop() {
        clearTimeout(this.#timer);
        this.#timer = null;
        setText(this.#play, "Play the last hour");
    }
}

export { MOMENTS_EVERY_MS };

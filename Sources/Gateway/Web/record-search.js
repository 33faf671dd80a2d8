// A search through topics, one bounded request after the other, with its progress and a button that stops or continues it.

import { el, setData, setText } from "./dom.js";
import { query, segment } from "./console.js";
import { report, resolved } from "./problems.js";
import { get } from "./api.js";
import { number } from "./format.js";

/** A search pauses after this many further matches. */
const MATCHES_PER_RUN = 50;
const REQUESTS_AT_ONCE = 3;

const skippedText = (topic, { partition, reason }) => `Skipped partition ${partition} of ${topic}: ${reason}.`;

/** The offsets that a topic of the gateway's list has. */
export const recordCount = ({ partitions }) =>
    partitions.reduce((sum, { first_offset, next_offset }) => sum + next_offset - first_offset, 0);

/** A source that searches a topic. `conditions` are parameters of its route, and `resolve` may replace a match. */
export function topicSource(topic, conditions, resolve = (match) => match) {
    let cursor = null;
    return {
        remaining: recordCount(topic),
        async step() {
            const page = await get(`/topics/${segment(topic.name)}/search${query({ ...conditions, limit: MATCHES_PER_RUN, cursor })}`);
            [cursor, this.remaining] = [page.next_cursor, page.remaining];
            return {
                matches: await Promise.all(page.items.map((item) => resolve({ topic: topic.name, ...item }))),
                searched: page.searched,
                notes: page.skipped.map((skipped) => skippedText(topic.name, skipped)),
                isDone: !cursor,
            };
        },
    };
}

export class RecordSearch {
    #place;
    #bar = el("progress", { "aria-label": "Progress of the search" });
    #status = el("span", { role: "status" });
    #button = el("button", { type: "button" });
    #notes = el("ul", { class: "notes" });
    /** The present search. Replacing it outdates the requests in flight. */
    #run = null;

    constructor(place) {
        this.#place = place;
        place.append(el("div", { class: "progress" }, this.#bar, this.#status, this.#button), this.#notes);
        this.#button.addEventListener("click", () => this.#run.isStopped ? this.#resume() : this.#stop(this.#run));
    }

    clear() {
        if (this.#run) this.#run.isStopped = true;
        this.#run = null;
        this.#place.hidden = true;
        this.#notes.replaceChildren();
        resolved("the search");
    }

    /** The sources take turns. `onMatch` gets each match, and returns false for one that is already shown. */
    start(sources, onMatch) {
        this.clear();
        this.#run = { waiting: [...sources], active: new Set(), onMatch, searched: 0, found: 0 };
        this.#place.hidden = false;
        this.#resume();
    }

    #note(text) {
        this.#notes.append(el("li", {}, text));
    }

    #stop(run) {
        run.isStopped = true;
        this.#show();
    }

    #resume() {
        const run = this.#run;
        [run.isStopped, run.pauseAt] = [false, run.found + MATCHES_PER_RUN];
        resolved("the search");
        this.#advance(run);
    }

    #advance(run) {
        while (!run.isStopped && run.waiting.length > 0 && run.active.size < REQUESTS_AT_ONCE) this.#step(run, run.waiting.shift());
        this.#show();
    }

    async #step(run, source) {
        run.active.add(source);
        const step = await source.step().catch((problem) => ({ problem }));
        run.active.delete(source);
        if (run !== this.#run) return;
        if (step.problem) this.#fail(run, source, step.problem);
        else this.#add(run, source, step);
        this.#advance(run);
    }

    #add(run, source, { matches, searched = 0, notes = [], sources = [], isDone = true }) {
        run.searched += searched;
        run.found += matches.filter((match) => run.onMatch(match) !== false).length;
        for (const text of notes) this.#note(text);
        run.waiting = sources.concat(run.waiting);
        if (!isDone) run.waiting.push(source);
        if (run.found >= run.pauseAt) run.isStopped = true;
    }

    /** A refusal would only be repeated, whereas other failures may pass. */
    #fail(run, source, problem) {
        if ([403, 404, 409, 422].includes(problem.status)) return this.#note(`Skipped: ${problem.message}`);
        run.waiting.push(source);
        run.isStopped = true;
        report("the search", problem);
    }

    #show() {
        const { waiting, active, searched, found, isStopped } = this.#run;
        const open = [...waiting, ...active];
        const total = open.reduce((sum, source) => sum + (source.remaining ?? 0), searched);
        const state = open.length === 0 ? "done" : isStopped ? "stopped" : "running";
        const extent = state === "done" ? number(searched) : `${number(searched)} of ${number(total)}`;
        setData(this.#place, "state", state);
        setText(
            this.#status,
            `${number(found)} found${total > 0 ? `, ${extent} records searched` : ""}${state === "stopped" ? ", stopped" : ""}`,
        );
        Object.assign(this.#bar, { max: Math.max(1, total), value: searched, hidden: state === "done" });
        setText(this.#button, isStopped ? "Continue" : "Stop");
        this.#button.hidden = state === "done";
    }
}

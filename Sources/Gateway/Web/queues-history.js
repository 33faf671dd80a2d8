// The samples of queues that the gateway and this page have taken, with the rates between them. Nothing here touches the document.

const MINUTE_MS = 60_000;
/** The widths of a chart. Samples older than the last one are dropped. */
const SPANS_MS = [4, 20, 60].map((minutes) => minutes * MINUTE_MS);
/** A rate over a shorter time would mostly show noise. */
const INTERVAL_MS_MIN = 1_500;
const QUEUES_MAX = 100;

const total = (queue) => queue.ready === null ? NaN : queue.ready + queue.in_flight + queue.delayed + queue.settled;

export class QueueHistory {
    /** By name, with the queue that was sampled last at the end. */
    #samples = new Map();

    add(queue, atMs) {
        const samples = this.samples(queue.name).filter((sample) => sample.atMs > atMs - SPANS_MS.at(-1));
        const last = samples.at(-1);
        if (last && atMs - last.atMs < INTERVAL_MS_MIN) return;
        // A count falls after a redrive, a seek or a deletion, and the rate is then unknown.
        const rate = (count) => {
            const growth = last ? count(queue) - count(last.queue) : NaN;
            return growth >= 0 ? growth * 1_000 / (atMs - last.atMs) : null;
        };
        const rates = { added: rate(total), finished: rate(({ settled }) => settled), dead: rate(({ dead }) => dead) };
        this.#samples.delete(queue.name);
        this.#samples.set(queue.name, [...samples, { atMs, time: new Date(atMs).toISOString(), queue, rates }]);
        if (this.#samples.size > QUEUES_MAX) this.#samples.delete(this.#samples.keys().next().value);
    }

    /** Starts a queue's samples again from those of the gateway. */
    replace(name, stored) {
        this.#samples.delete(name);
        for (const sample of stored) this.add({ ...sample, name }, Date.parse(sample.time));
    }

    samples(name) {
        return this.#samples.get(name) ?? [];
    }

    /** The narrowest chart that shows all samples of a queue. */
    spanMs(name, nowMs) {
        const firstMs = this.samples(name)[0]?.atMs ?? nowMs;
        return SPANS_MS.find((span) => nowMs - firstMs <= span) ?? SPANS_MS.at(-1);
    }
}

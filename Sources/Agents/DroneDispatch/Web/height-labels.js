// Where the drones' heights are written. A height that has no room beside its drone is left out.

import { overlap } from "./map-names.js";

/** In pixels: half the size of a drone's symbol, half the height of a label, and the gap between a drone's centre and its label. */
const SYMBOL = 7;
const TALL = 6;
const GAP = 12;
/** Right, left, below and above. */
const SIDES = [[1, 0], [-1, 0], [0, 1], [0, -1]];

/** Places the labels of successive frames. Each keeps its side while that is free, so that labels do not flicker. */
export class HeightLabels {
    #sides = new Map();

    /**
     * Returns the labels as boxes `{ text, x, y, half, tall }` that cover no other, no drone and none of the boxes `names`.
     * `drones` are `{ id, x, y, altitude }`, and `widthOf(text)` measures a text.
     */
    place(drones, names, widthOf) {
        const taken = [...names, ...drones.map(({ x, y }) => ({ x, y, half: SYMBOL, tall: SYMBOL }))];
        const [before, labels] = [this.#sides, []];
        this.#sides = new Map();
        const flying = drones.filter(({ altitude }) => altitude >= 1).sort((a, b) => before.has(b.id) - before.has(a.id));
        for (const { id, x, y, altitude } of flying) {
            const text = `${Math.round(altitude)} m`;
            const half = widthOf(text) / 2 + 1;
            const label = [before.get(id) ?? SIDES[0], ...SIDES]
                .map((side) => ({ text, side, half, tall: TALL, x: x + side[0] * (GAP + half), y: y + side[1] * (GAP + TALL) }))
                .find((box) => !taken.some((other) => overlap(box, other)));
            if (!label) continue;
            this.#sides.set(id, label.side);
            taken.push(label);
            labels.push(label);
        }
        return labels;
    }
}

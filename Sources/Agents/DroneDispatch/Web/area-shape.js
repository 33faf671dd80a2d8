// The geometry of a no-fly area in world coordinates: the pixels of Web Mercator at zoom 0.

const WORLD_PIXELS = 256;
const METRES_PER_DEGREE = 111_195;
/** Points that follow each other within this many pixels are drawn as one. */
const STEP_MIN = 0.75;

/** Projects a GeoJSON position. */
export function toWorld([lon, lat]) {
    const sine = Math.sin(Math.max(-85, Math.min(85, lat)) * Math.PI / 180);
    return { x: WORLD_PIXELS * (0.5 + lon / 360), y: WORLD_PIXELS * (0.5 - Math.atanh(sine) / (2 * Math.PI)) };
}

/**
 * Returns the shape of an area of `GET /zones`. A shape has the edges `left`, `top`, `right` and `bottom`, and `room`: the middle
 * and the width of a horizontal line that lies inside it.
 */
export function areaShape(area) {
    return area.center ? new Circle(area.center, area.radius) : new Polygon([area.polygon, ...area.holes ?? []]);
}

class Circle {
    #radius;

    constructor({ lat, lon }, radiusM) {
        // The projection stretches the half that is nearer to the pole, so the centre is not the middle.
        const [north, south] = [1, -1].map((side) => toWorld([lon, lat + side * radiusM / METRES_PER_DEGREE]));
        this.#radius = (south.y - north.y) / 2;
        [this.left, this.right] = [north.x - this.#radius, north.x + this.#radius];
        [this.top, this.bottom] = [north.y, south.y];
        this.room = { x: north.x, y: north.y + this.#radius, width: 2 * this.#radius };
    }

    contains({ x, y }) {
        return Math.hypot(x - this.room.x, y - this.room.y) <= this.#radius;
    }

    trace(context, { scale, left, top }) {
        context.arc(this.room.x * scale - left, this.room.y * scale - top, this.#radius * scale, 0, 2 * Math.PI);
    }
}

class Polygon {
    left = Infinity;
    top = Infinity;
    right = -Infinity;
    bottom = -Infinity;
    #rings;

    /** The first ring is the border, and the others are holes. */
    constructor(rings) {
        this.#rings = rings.map((ring) => ring.map(toWorld));
        for (const { x, y } of this.#rings[0]) {
            [this.left, this.right] = [Math.min(this.left, x), Math.max(this.right, x)];
            [this.top, this.bottom] = [Math.min(this.top, y), Math.max(this.bottom, y)];
        }
        this.room = { x: this.left, y: (this.top + this.bottom) / 2, width: 0 };
        const crossings = this.#crossings(this.room.y).sort((a, b) => a - b);
        for (let index = 1; index < crossings.length; index += 2) {
            const width = crossings[index] - crossings[index - 1];
            if (width > this.room.width) Object.assign(this.room, { x: crossings[index] - width / 2, width });
        }
    }

    contains({ x, y }) {
        if (x < this.left || x > this.right || y < this.top || y > this.bottom) return false;
        return this.#crossings(y).filter((crossing) => crossing < x).length % 2 === 1;
    }

    trace(context, { scale, left, top }) {
        for (const ring of this.#rings) {
            let last = null;
            for (const point of ring) {
                if (last && (Math.abs(point.x - last.x) + Math.abs(point.y - last.y)) * scale < STEP_MIN) continue;
                context[last ? "lineTo" : "moveTo"](point.x * scale - left, point.y * scale - top);
                last = point;
            }
            context.closePath();
        }
    }

    /** Returns the x of every edge that crosses a horizontal line. */
    #crossings(y) {
        const found = [];
        for (const ring of this.#rings) {
            let a = ring.at(-1);
            for (const b of ring) {
                if ((a.y > y) !== (b.y > y)) found.push(a.x + (b.x - a.x) * (y - a.y) / (b.y - a.y));
                a = b;
            }
        }
        return found;
    }
}

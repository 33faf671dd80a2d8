// A Leaflet layer that is one canvas over the whole map, drawn by its owner: the way to show thousands of things.

/**
 * Makes a layer that calls `draw(context, view)` whenever the map has moved and after `redraw()`. `view` has the size in
 * CSS pixels, `project(latLng)` to a point on the canvas, and `scale`/`left`/`top` for world coordinates at zoom 0
 * (x · scale − left), which spares projecting thousands of points per frame.
 *
 * `margin` is how far the canvas reaches beyond each edge, as a share of the map's size: within it the map moves without
 * a new drawing. `isPixels` is for an owner that writes the pixels itself: the canvas stays in main memory, and is not
 * cleared for it.
 */
export function canvasLayer(L, { pane, draw, margin = 0, isPixels = false }) {
    let map = null;
    let canvas = null;
    let zooming = false;
    let frame = null;
    /** What the canvas shows: zoom, size, and its corner in the world and in the pane. */
    let drawn = "";
    let drawnCorner = L.point(0, 0);

    /** The corner of the canvas, in pixels of the map's container. */
    function corner(size) {
        return L.point(-Math.round(size.x * margin), -Math.round(size.y * margin));
    }

    /** Draws, unless the canvas shows this part of the map already. */
    function place(isNew = false) {
        if (zooming) return;
        const size = map.getSize();
        if (size.x === 0 || size.y === 0) return;
        const start = corner(size);
        const world = map.getPixelBounds().min.add(start);
        const position = map.containerPointToLayerPoint(start);
        const wanted = [map.getZoom(), size.x, size.y, world.x, world.y, position.x, position.y].join(" ");
        if (!isNew && wanted === drawn) return;
        drawn = wanted;
        drawnCorner = position;
        const ratio = devicePixelRatio || 1;
        const [width, height] = [size.x - 2 * start.x, size.y - 2 * start.y];
        if (canvas.width !== Math.round(width * ratio) || canvas.height !== Math.round(height * ratio)) {
            canvas.width = Math.round(width * ratio);
            canvas.height = Math.round(height * ratio);
            canvas.style.width = `${width}px`;
            canvas.style.height = `${height}px`;
        }
        L.DomUtil.setPosition(canvas, position);
        const context = canvas.getContext("2d", { willReadFrequently: isPixels });
        context.setTransform(ratio, 0, 0, ratio, 0, 0);
        if (!isPixels) context.clearRect(0, 0, width, height);
        draw(context, {
            width,
            height,
            ratio,
            scale: 2 ** map.getZoom(),
            left: world.x,
            top: world.y,
            project: (latLng) => map.latLngToContainerPoint(latLng).subtract(start),
        });
    }

    /** Draws with the next frame. */
    function redraw() {
        if (frame !== null || !map) return;
        frame = requestAnimationFrame(() => {
            frame = null;
            if (map) place(true);
        });
    }

    /** Whether the map has moved by this share of the margin since the last drawing. Its pane takes the canvas along. */
    function hasMoved(share) {
        const start = corner(map.getSize());
        const moved = map.containerPointToLayerPoint(start).subtract(drawnCorner);
        return Math.abs(moved.x) >= -start.x * share || Math.abs(moved.y) >= -start.y * share;
    }

    const Layer = L.Layer.extend({
        onAdd(target) {
            map = target;
            canvas = L.DomUtil.create("canvas", "leaflet-zoom-animated");
            canvas.style.pointerEvents = "none";
            canvas.setAttribute("aria-hidden", "true");
            map.getPane(pane).append(canvas);
            place(true);
        },
        onRemove() {
            canvas.remove();
            map = null;
        },
        getEvents() {
            return {
                move: () => {
                    if (!zooming && hasMoved(1)) redraw();
                },
                resize: () => place(),
                viewreset: () => place(),
                zoomstart: () => {
                    zooming = true;
                },
                zoomend: () => {
                    zooming = false;
                    place();
                },
                moveend: () => {
                    if (hasMoved(0.5)) place();
                },
                zoomanim: (event) => {
                    // The picture is stretched while the zoom runs, as Leaflet does with its own renderers.
                    const start = corner(map.getSize());
                    const scale = map.getZoomScale(event.zoom, map.getZoom());
                    const there = map.project(map.containerPointToLatLng(start), event.zoom);
                    const centre = map.project(event.center, event.zoom).subtract(map.getSize().divideBy(2));
                    const base = map.containerPointToLayerPoint([0, 0]);
                    L.DomUtil.setTransform(canvas, base.add(there.subtract(centre)), scale);
                },
            };
        },
        redraw,
        /** The point of the canvas at a point of the map's container. */
        canvasPoint(point) {
            return map.containerPointToLayerPoint(point).subtract(drawnCorner);
        },
    });
    return new Layer();
}

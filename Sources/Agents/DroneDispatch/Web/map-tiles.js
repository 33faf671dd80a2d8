// Raster tiles from the operator's tile server. A tile that fails stays invisible, so the drawing under it shows.

/** Failed tiles are requested again after this time, in milliseconds. */
const RETRY_MS = 30_000;

/** Returns the layer for a `GET /fleet/tiles` response. `onFailing(isFailing)` reports whether a tile of the view is missing. */
export function tileLayer(L, pane, { url, max_zoom: maxNativeZoom }, onFailing) {
    const failed = new Set();
    let timer = null;
    const layer = L.tileLayer(url, { pane, maxNativeZoom });
    // The gateway's policy sends no referrer, and public tile servers refuse requests without one.
    layer.on("tileloadstart", ({ tile }) => tile.setAttribute("referrerpolicy", "origin"));
    layer.on("tileerror tileload tileunload", ({ type, tile }) => {
        if (type === "tileerror" && tile.isConnected) failed.add(tile);
        else failed.delete(tile);
        onFailing(failed.size > 0);
    });
    layer.on("add", () => {
        timer = setInterval(() => {
            if (!document.hidden) { for (const tile of failed) tile.setAttribute("src", tile.src); }
        }, RETRY_MS);
    });
    layer.on("remove", () => clearInterval(timer));
    return layer;
}

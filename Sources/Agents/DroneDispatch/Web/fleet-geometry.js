// Distances on the globe.

/** The great-circle distance of two positions in metres (haversine, mean Earth radius). */
export function distance(a, b) {
    const radians = Math.PI / 180;
    const lat = Math.sin(((b.lat - a.lat) * radians) / 2);
    const lon = Math.sin(((b.lon - a.lon) * radians) / 2);
    const part = lat * lat + Math.cos(a.lat * radians) * Math.cos(b.lat * radians) * lon * lon;
    return 2 * 6_371_008.8 * Math.asin(Math.min(1, Math.sqrt(part)));
}

// The city as the gateway has it now. A national airspace takes megabytes, so it is downloaded only when it has changed.

import { call } from "./api.js";

/** Time allowed for the download, in milliseconds. */
const DOWNLOAD_MS = 60_000;

/** Returns a function that reads the city. It resolves to the same object as long as the city is unchanged. */
export function cityReader() {
    let known = null;
    return async () => {
        try {
            const headers = known?.etag ? { "If-None-Match": known.etag } : {};
            known = await call("GET", "/zones?simplified=true", { headers, timeoutMs: DOWNLOAD_MS });
        } catch (problem) {
            if (problem.status !== 304) throw problem;
        }
        return known.body;
    };
}

/** Returns the no-fly areas in force and the upcoming ones. Each part of a multi-part area is one entry. */
export function noFlyAreas(city) {
    return [...city?.no_fly ?? [], ...city?.upcoming ?? []];
}

// The header's links: an account sees only those of the pages that it may use.

import { isAdministrator, may, readsEverything } from "./rights.js";
import { session } from "./api.js";
import { setData } from "./dom.js";

const IS_PERMITTED = {
    search: () => may("read", "key") || may("view", "topic") || may("view", "queue"),
    keys: () => may("read", "key") || may("read", "lock"),
    topics: () => may("view", "topic"),
    queues: () => may("view", "queue") || may("read", "schedule"),
    access: isAdministrator,
    api: () => true,
};

const nameOf = (link) => link.pathname.split("/").at(-1);

/** The link of an application's page names the kinds of grant that the application has. */
function isPermitted(link) {
    return IS_PERMITTED[nameOf(link)]?.() ?? (readsEverything() || link.dataset.kinds?.split(" ").some((kind) => may("read", kind)));
}

export function showPermittedPages() {
    for (const link of document.querySelectorAll(".top nav a")) link.hidden = session.isSignedIn && !isPermitted(link);
}

/** Goes from a forbidden page to the first one that lists something. A link to one item stays, and its page says what is missing. */
export function leaveForbiddenPage() {
    if (location.search || !document.querySelector(".top nav a[aria-current][hidden]")) return;
    setData(document.body, "access", "forbidden");
    location.replace([...document.querySelectorAll(".top nav a:not([hidden])")].find((link) => nameOf(link) !== "search").href);
}

// The destinations of alerts, and the buttons that send them a test message.

import { el, timeElement } from "./dom.js";
import { call, get, session } from "./api.js";
import { poll } from "./poll.js";
import "./energy-alerts-style.js";

const REFRESH_MS = 10_000;
/** Longer than the gateway waits for the results of a test. */
const TEST_TIMEOUT_MS = 50_000;

const formats = { json: "Webhook", slack: "Slack", teams: "Teams", ntfy: "ntfy", alertmanager: "Alertmanager", email: "E-mail" };
const states = {
    requested: ["sending…", ""],
    sending: ["sending…", ""],
    delivered: ["test accepted", "good"],
    failed: ["test failed", "bad"],
    unknown: ["result unknown", "warn"],
};

/** Builds the panel in `element`. */
export function mount(element) {
    const list = el("ul", { class: "destinations", "aria-live": "polite" });
    const note = el("p", { class: "muted" }, "Loading destinations…");
    const error = el("p", { class: "form-error", role: "alert" });
    const testAll = el("button", { type: "button", class: "primary", hidden: true, on: { click: () => test() } }, "Send a test to all");
    element.append(list, note, testAll, error);
    let items = [];
    let drawn = null;
    let isTesting = false;

    function show(next) {
        items = next;
        const state = JSON.stringify([items, isTesting, session.mayOperate]);
        if (state === drawn) return;
        drawn = state;
        list.replaceChildren(...items.map((item) => row(item, isTesting, () => test(item.id))));
        note.hidden = items.length > 0;
        note.textContent = session.mayOperate
            ? "No running detector has a destination. Add Slack, Teams, ntfy, Alertmanager, e-mail or a webhook to its setting energy.destinations."
            : "Sign in as an operator to see where alerts are sent.";
        testAll.hidden = items.length < 2;
        testAll.disabled = isTesting;
    }

    async function test(id) {
        const before = items;
        isTesting = true;
        error.textContent = "";
        show(items.map((item) => (!id || item.id === id ? { ...item, test: { state: "requested" } } : item)));
        let results = [];
        try {
            const path = `/admin/destinations/test${id ? `?id=${id}` : ""}`;
            results = (await call("POST", path, { timeoutMs: TEST_TIMEOUT_MS })).body.items;
        } catch (problem) {
            error.textContent = [problem.title, problem.detail].filter(Boolean).join(": ");
        }
        isTesting = false;
        show(before.map((item) => results.find((result) => result.id === item.id) ?? item));
    }

    poll("destinations", REFRESH_MS, async () => {
        const found = session.mayOperate ? (await get("/admin/destinations")).items : [];
        if (!isTesting) show(found);
    });
}

function row({ format, address, test }, isDisabled, onTest) {
    const [text, tone] = states[test?.state] ?? [];
    return el(
        "li",
        {},
        el("b", {}, formats[format] ?? format),
        el("span", { class: "muted" }, address),
        el("button", { type: "button", disabled: isDisabled, on: { click: onTest } }, "Send a test"),
        text
            ? el(
                "p",
                {},
                el("span", { class: `chip ${tone}` }, text),
                " ",
                test.at ? timeElement(test.at) : null,
                test.detail ? ` ${test.detail}` : null,
            )
            : null,
    );
}

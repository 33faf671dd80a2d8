// The building's holidays: one year of them, and the form that replaces them with a file or with typed dates.

import { el } from "./dom.js";
import { call, get, Problem, send, serverNow, session } from "./api.js";
import { encodingSelect, inEncodingWords, labelled } from "./energy-editor.js";

const PATH = "/admin/calendar";
/** The gateway's limit for a calendar. */
const FILE_BYTES_MAX = 2 * 1024 * 1024;
const UPLOAD_TIMEOUT_MS = 60_000;
const DAY_MS = 86_400_000;

const dayFormat = new Intl.DateTimeFormat(undefined, { weekday: "short", day: "numeric", month: "short", timeZone: "UTC" });

/** Builds the panel in `element`. */
export function mount(element) {
    const summary = el("p", { class: "muted", "aria-live": "polite" }, "Loading the calendar…");
    const year = el("select", { on: { change: drawYear } });
    const rows = el("tbody");
    const list = el("div", { hidden: true }, el("label", { class: "field" }, "Year", year), el("table", {}, rows));
    const file = el("input", { type: "file", accept: ".ics,.csv,.txt,.json", on: { change: uploadFile } });
    const encoding = encodingSelect();
    const dates = el("textarea", { rows: 4, spellcheck: "false", placeholder: "2026-12-08 Name\n2026-12-24..2027-01-06 Winter closure" });
    const clear = el("button", { type: "button", on: { click: clearAll } }, "Remove all");
    const controls = el(
        "div",
        { class: "calendar-controls" },
        labelled("Encoding", encoding),
        el("label", { class: "field" }, "Replace with a file (iCalendar or a list of dates)", file),
        el("label", { class: "field" }, "Or edit the dates, one date or range on each line", dates),
        el("p", {}, el("button", { type: "button", class: "primary", on: { click: saveDates } }, "Save dates"), " ", clear),
    );
    const hint = el("p", { class: "muted" }, "Sign in as an administrator to change the calendar.");
    const error = el("p", { class: "form-error", role: "alert" });
    document.head.append(el("link", { rel: "stylesheet", href: new URL("energy-calendar.css", import.meta.url) }));
    element.classList.add("calendar");
    element.append(summary, list, controls, hint, error);
    let holidays = [];

    function show(calendar) {
        ({ holidays } = calendar);
        const count = holidays.length === 1 ? "1 day is" : `${holidays.length.toLocaleString()} days are`;
        const state = holidays.length === 0
            ? "No holidays are set. A working day at the weekend's load raises an alert."
            : `${count} marked, until ${holidays.at(-1).date}. A holiday raises no idle alert and is not learned.`;
        summary.textContent = [state, ...calendar.notes].join(" ");
        const years = [...new Set(holidays.map(({ date }) => date.slice(0, 4)))];
        const thisYear = String(new Date(serverNow()).getFullYear());
        year.replaceChildren(...years.map((name) => el("option", {}, name)));
        year.value = years.find((name) => name >= thisYear) ?? years.at(-1) ?? "";
        list.hidden = clear.hidden = holidays.length === 0;
        dates.value = spans(holidays).map(line).join("\n");
        drawYear();
    }

    function drawYear() {
        const ofYear = spans(holidays.filter(({ date }) => date.startsWith(year.value)));
        rows.replaceChildren(
            ...ofYear.map(({ from, to, name }) =>
                el("tr", {}, el("td", {}, dayFormat.formatRange(Date.parse(from), Date.parse(to))), el("td", {}, name))
            ),
        );
    }

    /** Runs a request that returns the calendar, with the form disabled meanwhile. */
    async function act(request) {
        controls.inert = true;
        error.textContent = "";
        try {
            show(await request());
        } catch (problem) {
            error.textContent = inEncodingWords([problem.title ?? problem.message, problem.detail].filter(Boolean).join(": "));
        }
        controls.inert = false;
    }

    async function uploadFile() {
        const [chosen] = file.files;
        if (chosen) await act(() => upload(chosen, encoding.value));
        file.value = "";
    }

    function saveDates() {
        return dates.value.trim() === "" ? clearAll() : act(() => upload(new Blob([dates.value])));
    }

    async function clearAll() {
        if (holidays.length === 0 || !confirm("Remove all holidays?")) return;
        await act(async () => {
            await call("DELETE", PATH);
            return { holidays: [], notes: [] };
        });
    }

    function load() {
        controls.hidden = session.role !== "admin";
        hint.hidden = !controls.hidden;
        return act(() => get(PATH));
    }

    session.addEventListener("change", load);
    load();
}

async function upload(body, encoding = "") {
    if (body.size > FILE_BYTES_MAX) throw new Problem({ title: "The file is larger than 2 MiB", detail: "export fewer years" });
    const headers = { "Content-Type": "application/octet-stream" };
    const path = encoding ? `${PATH}?${new URLSearchParams({ encoding })}` : PATH;
    return (await send(path, { method: "PUT", headers, body, signal: AbortSignal.timeout(UPLOAD_TIMEOUT_MS) })).json();
}

/** Joins consecutive days of the same name. */
function spans(holidays) {
    const joined = [];
    for (const { date, name } of holidays) {
        const last = joined.at(-1);
        if (last?.name === name && Date.parse(date) - Date.parse(last.to) === DAY_MS) last.to = date;
        else joined.push({ from: date, to: date, name });
    }
    return joined;
}

/** A span as a line of CSV. */
function line({ from, to, name }) {
    const days = from === to ? from : `${from}..${to}`;
    if (name === "") return days;
    return `${days}, ${/[",;|]/.test(name) ? `"${name.replaceAll('"', '""')}"` : name}`;
}

// The market prices of a dynamic tariff: the times that have some, and the upload of more.

import { el } from "./dom.js";
import { get, send, session } from "./api.js";
import { rangeName } from "./energy-dates.js";
import { encodingSelect, explainProblem, inEncodingWords, InputError, labelled, statusLine } from "./energy-editor.js";
import { number } from "./format.js";

const units = { "": "as the file says", mwh: "per MWh", cent: "cents per kWh", kwh: "per kWh" };
const orders = { "": "as the file shows", "day-first": "day first", "month-first": "month first" };
const marks = { "": "as the file shows", start: "starts of intervals", end: "ends of intervals" };

const labels = { column: "Column", area: "Area", "time-zone": "Time zone" };

/** Names the form's fields where a message of the gateway names parameters. What it quotes from the file stays. */
function inFieldWords(message) {
    return message.replace(
        /"[^"]*"|(give )?\b(?:(column|area|time-zone)=NAME|unit=(mwh|cent|kwh)|stamps=(start|end))/g,
        (whole, verb, name, unit, mark) => {
            if (name) return `${verb ? "fill in" : "the field"} “${labels[name]}”`;
            if (mark) return `${verb ? "choose " : ""}the times “${marks[mark]}”`;
            return unit ? `${verb ? "choose " : ""}the unit “${units[unit]}”` : whole;
        },
    );
}

export function mount(element) {
    const select = (options) => el("select", {}, ...Object.entries(options).map(([value, text]) => el("option", { value }, text)));
    const [file, column] = [el("input", { type: "file", required: true }), el("input", { placeholder: "found by its name" })];
    const [area, zone] = [
        el("input", { placeholder: "if rows have several" }),
        el("input", { placeholder: "as the file says, or the building's" }),
    ];
    const [unit, order, stamps, encoding] = [select(units), select(orders), select(marks), encodingSelect()];
    const [message, run] = statusLine();
    const list = el("ul", { class: "history" });
    const fields = el(
        "fieldset",
        {},
        labelled("CSV, Excel or JSON with a price for each hour or quarter of an hour", file),
        el(
            "div",
            { class: "fields" },
            labelled(labels.column, column),
            labelled("Unit", unit),
            labelled("Dates", order),
            labelled("Times", stamps),
        ),
        el("div", { class: "fields" }, labelled(labels.area, area), labelled(labels["time-zone"], zone), labelled("Encoding", encoding)),
        el("div", { class: "actions" }, message, el("button", { type: "submit", class: "primary" }, "Add the prices")),
    );

    function show({ spans, notes }) {
        const lines = spans.map((span) => `${rangeName(span)}: ${number(span.mean_price, 4)} per kWh on average`);
        list.replaceChildren(
            ...(lines.length > 0 ? lines : ["There are no prices. Only a dynamic tariff needs them."]).map((line) => el("li", {}, line)),
        );
        return inFieldWords(notes.join(" "));
    }

    async function upload() {
        const inputs = { column, area, "time-zone": zone, unit, stamps, encoding };
        const given = [...Object.entries(inputs).map(([name, input]) => [name, input.value]), [order.value, "true"]];
        const query = new URLSearchParams(given.filter((pair) => pair.every(Boolean)));
        const response = await send(`/admin/prices?${query}`, {
            method: "PUT",
            headers: { "Content-Type": "application/octet-stream" },
            body: file.files[0],
        }).catch((problem) => {
            if (problem.status !== 422) throw problem;
            const choices = (problem.document?.choices ?? []).filter(({ option }) => option === "encoding");
            const advice = choices.map(({ value, meaning }) => ` With the “Encoding” ${value}, it reads ${meaning}.`).join("");
            throw new InputError(inEncodingWords(inFieldWords(explainProblem(problem))) + (advice && `.${advice}`));
        });
        document.dispatchEvent(new CustomEvent("energy-data-changed", { detail: {} }));
        return show(await response.json());
    }

    function refresh() {
        fields.disabled = session.role !== "admin";
        run(async () => show(await get("/admin/prices")));
    }

    element.appendChild(el("form", { class: "editor" }, list, fields)).addEventListener("submit", (event) => {
        event.preventDefault();
        run(upload);
    });
    session.addEventListener("change", refresh);
    refresh();
}

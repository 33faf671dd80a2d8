// The editor of the meter tree: the main meter, and for each meter or group the one that it is under.

import { el } from "./dom.js";
import { call } from "./api.js";
import { action, labelled, mountEditor } from "./energy-editor.js";
import { getBuilding } from "./energy-figures.js";
import { currentView } from "./energy-tabs.js";
import { navigation } from "./energy-view.js";

export function mount(element) {
    let form = null;
    const refresh = mountEditor(element, {
        path: "/admin/meters",
        loadContext: () => getBuilding(""),
        fill: (tree, { nodes }) => {
            form = new TreeForm(tree, nodes);
            return form.content;
        },
        read: () => form.read(),
        afterSave: () => form.saveNames(),
        fieldName: (path) => form.fieldName(path),
    });
    // Meters may have appeared since the view was last open.
    navigation.addEventListener("change", () => currentView() === "setup" && refresh());
}

class TreeForm {
    /** `{floor, name, storedName, depth, parent, isReversed}` for each meter and group; a group has no floor, and `parent` is a row or null. */
    #rows;
    #main;
    /** The rows of the last document, in its order. */
    #sent = [];
    #name;
    #body = el("tbody");

    constructor(tree, nodes) {
        const idOf = ({ floor, group }) => floor ?? group;
        const entries = new Map(tree.nodes.map((entry) => [idOf(entry), entry]));
        const rows = new Map(
            nodes.filter((node) => idOf(node) !== undefined).map((node) => [idOf(node), {
                floor: node.floor,
                name: node.name ?? "",
                storedName: node.name ?? "",
                isReversed: entries.get(idOf(node))?.reversed ?? false,
                depth: node.depth - (tree.main === undefined ? 1 : 0),
            }]),
        );
        for (const [id, row] of rows) row.parent = entries.get(id)?.parent === tree.main ? null : rows.get(entries.get(id)?.parent) ?? null;
        this.#rows = [...rows.values()];
        this.#main = rows.get(tree.main) ?? null;
        this.#name = el("input", { name: "name", value: tree.name ?? "", maxlength: "60", placeholder: "Building" });
        const main = this.#choice("Main meter", "None: add up the meters", this.#main, (row) => row.floor !== undefined, (row) => {
            this.#main = row;
            this.#renderRows();
        });
        main.name = "main";
        const head = el("tr", {}, ...["Number", "Name", "Is under", ""].map((text) => el("th", { scope: "col" }, text)));
        this.content = [
            el(
                "p",
                { class: "muted" },
                "Put each sub-meter under the meter that feeds it, so that its energy is not counted twice. A group adds up meters that have no common meter. Mark a meter as reversed if it counts generated energy as consumption.",
            ),
            el("div", { class: "fields" }, labelled("Name of the building or site", this.#name), labelled("Main meter", main)),
            el("table", { class: "tree" }, el("thead", {}, head), this.#body),
            el(
                "p",
                {},
                action("Add a group", () => {
                    this.#rows.push({ name: "", depth: 0, parent: null });
                    this.#renderRows();
                    this.#body.lastChild.querySelector("input").focus();
                }),
            ),
        ];
        this.#renderRows();
    }

    read() {
        const idOf = (row) => row.floor ?? row.name.trim();
        const parentOf = (row) => (row === this.#main ? null : row.parent);
        this.#sent = this.#rows.filter((row) => row.floor === undefined || parentOf(row) || row.isReversed);
        return {
            name: this.#name.value.trim() || undefined,
            main: this.#main?.floor,
            nodes: this.#sent.map((row) => ({
                [row.floor === undefined ? "group" : "floor"]: idOf(row),
                parent: parentOf(row) ? idOf(row.parent) : undefined,
                reversed: row.isReversed || undefined,
            })),
        };
    }

    async saveNames() {
        for (const row of this.#rows.filter(({ floor, name, storedName }) => floor !== undefined && name.trim() !== storedName)) {
            await call("PUT", `/floors/${row.floor}`, { body: { name: row.name.trim() || null } });
        }
    }

    fieldName(path) {
        const row = this.#sent[path.match(/^nodes\[(\d+)]/)?.[1]];
        return row ? title(row) : path;
    }

    #renderRows() {
        this.#body.replaceChildren(...this.#rows.map((row) => {
            const isGroup = row.floor === undefined;
            const name = el("input", {
                value: row.name,
                maxlength: "60",
                required: isGroup,
                placeholder: isGroup ? "Name of the group" : `Floor ${row.floor}`,
                "aria-label": `Name of ${title(row)}`,
                on: { input: () => row.name = name.value },
            });
            const parent = row === this.#main ? el("span", { class: "chip info" }, "main meter") : this.#choice(
                `${title(row)} is under`,
                this.#main ? "The main meter" : "The building",
                row.parent,
                (other) => other !== row && other !== this.#main,
                (other) => row.parent = other,
            );
            const reversed = el("input", {
                type: "checkbox",
                checked: row.isReversed,
                on: { change: () => row.isReversed = reversed.checked },
            });
            return el(
                "tr",
                { data: { meter: row.floor ?? "" } },
                el("td", { class: "muted" }, isGroup ? "group" : String(row.floor)),
                el("td", { style: `--depth: ${row.depth}` }, name),
                el("td", {}, parent),
                el("td", {}, isGroup ? action("Remove", () => this.#remove(row), "link") : el("label", {}, reversed, " reversed")),
            );
        }));
    }

    #remove(group) {
        this.#rows = this.#rows.filter((row) => row !== group);
        for (const row of this.#rows) if (row.parent === group) row.parent = group.parent;
        this.#renderRows();
    }

    /** A list of rows. It is filled when it is opened, because a thousand lists of a thousand meters would stall the page. */
    #choice(label, none, initial, isOffered, onChange) {
        const select = el("select", { "aria-label": label });
        let [offered, selected] = [[], initial];
        const offer = (rows) => {
            offered = [null, ...rows];
            select.replaceChildren(...offered.map((row) => el("option", { selected: row === selected }, row ? title(row) : none)));
        };
        offer(initial ? [initial] : []);
        for (const type of ["focus", "pointerenter"]) {
            select.addEventListener(type, () => {
                if (type === "focus" || document.activeElement !== select) {
                    offer(this.#rows.filter((row) => row === selected || isOffered(row)));
                }
            });
        }
        select.addEventListener("change", () => {
            selected = offered[select.selectedIndex];
            onChange(selected);
        });
        return select;
    }
}

function title({ floor, name }) {
    if (floor === undefined) return name || "New group";
    return name ? `${name} (${floor})` : `Floor ${floor}`;
}

// The buttons that ground, land, recall and release one drone or the whole fleet.

import { byId, el, setText } from "./dom.js";
import { call } from "./api.js";
import { number } from "./format.js";
import { confirmed, refusalText } from "./fleet-forms.js";
import { occupancyOf, occupancyText } from "./occupancy-layer.js";

/** The commands by the last segment of their path. */
const commands = {
    ground: {
        label: "Ground",
        done: "Grounded",
        effect: "A grounded drone gives up its delivery, lands at the nearest charge point, and stays out of service.",
    },
    land: {
        label: "Land",
        done: "Landing",
        effect: "The drone gives up its delivery, lands where it is, whatever is below, and stays out of service.",
    },
    recall: {
        label: "Recall",
        done: "Recalled",
        effect: "A recalled drone delivers a parcel that is on board, flies to the nearest charge point, and stays out of service.",
    },
    resume: { label: "Release", done: "Released", effect: "A released drone returns to service and may take off at once." },
};

/** Sends a command to one drone. The changed drone arrives as an event. */
export function commandDrone(id, command) {
    return call("POST", `/drones/${encodeURIComponent(id)}/${command}`);
}

/** Adds the buttons for the whole fleet. `allDrones()` returns the drones. */
export function setUpFleetCommands(allDrones) {
    const message = byId("fleet-commands-message");
    byId("fleet-commands").append(...buttons(" all", async (command) => {
        const { label, done, effect } = commands[command];
        const lost = failingParcels(command, allDrones());
        const consequence = lost > 0 ? `${effect} Deliveries on board fail: ${number(lost)} now.` : effect;
        if (!await confirmed({ question: `${label} all drones?`, consequence, action: `${label} all` })) return;
        await showOutcome(message, async () => {
            const { body } = await call("POST", `/fleet/${command}`, { timeoutMs: 120_000 });
            return `${done} ${number(body.changed)} of ${number(body.drones)} drones.`;
        });
    }));
}

/** Adds the buttons for one drone, and returns a function that points them at a drone. */
export function setUpDroneCommands(onRemoved) {
    const message = byId("drone-commands-message");
    let shown = null;
    const [ground, land, recall, release] = buttons("", async (command) => {
        const { id } = shown;
        const { label, effect } = commands[command];
        const parcel = "It has a parcel on board, and that delivery fails. Recall lets it deliver the parcel first.";
        const consequence = [command === "land" && effect, failingParcels(command, [shown]) > 0 && parcel].filter(Boolean).join(" ");
        if (consequence && !await confirmed({ question: `${label} ${id}?`, consequence, action: label })) {
            return;
        }
        await showOutcome(message, async () => {
            await commandDrone(id, command);
            return `${commands[command].done} ${id}.`;
        });
    });
    const click = () => removeVehicle(shown, message).then(onRemoved);
    const remove = el("button", { type: "button", class: "small", data: { command: "remove" }, on: { click } }, "Remove");
    byId("drone-commands").append(ground, land, recall, release, remove);
    return (drone) => {
        if (drone.id !== shown?.id) setText(message, "");
        shown = drone;
        release.disabled = !drone.grounded && drone.fault !== "grounded";
        const occupancy = occupancyOf(drone);
        remove.hidden = !occupancy?.isSilent;
        setText(byId("details-occupancy"), occupancyText(occupancy));
    };
}

async function removeVehicle(drone, message) {
    const consequence = "Other drones will fly and land where it may be, so make sure that it is gone. It can register again." +
        (failingParcels("ground", [drone]) > 0 ? " The delivery on board fails." : "");
    if (!await confirmed({ question: `Remove ${drone.id} from the fleet?`, consequence, action: "Remove" })) return;
    await showOutcome(message, async () => {
        // A vehicle cannot be removed while it has a mission.
        if (drone.mission) await commandDrone(drone.id, "ground");
        await call("DELETE", `/drones/${encodeURIComponent(drone.id)}`);
        return `Removed ${drone.id}.`;
    });
}

function buttons(suffix, onClick) {
    return Object.entries(commands).map(([command, { label, effect }]) =>
        el(
            "button",
            { type: "button", class: "small", title: effect, data: { command }, on: { click: () => onClick(command) } },
            label + suffix,
        )
    );
}

function failingParcels(command, drones) {
    return ["ground", "land"].includes(command) ? drones.filter(({ mission }) => mission?.stage === "to_destination").length : 0;
}

/** Shows in `message` the text that `request` resolves to, or the gateway's refusal. */
async function showOutcome(message, request) {
    message.classList.remove("alarm");
    setText(message, "Sending…");
    try {
        setText(message, await request());
    } catch (problem) {
        message.classList.add("alarm");
        setText(message, refusalText(problem));
    }
}

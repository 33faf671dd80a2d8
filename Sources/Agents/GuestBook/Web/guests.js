import { call, get } from "./api.js";
import { byId, el } from "./dom.js";
import { poll } from "./poll.js";
import { report, resolved } from "./problems.js";
import { setUpSignIn } from "./signin.js";

setUpSignIn();

const list = poll("guests", 2_000, async () => {
    const { items } = await get("/guests");
    const row = ({ name, visits }) => el("tr", {}, el("td", {}, name), el("td", { class: "n" }, String(visits)));
    byId("guests").replaceChildren(...items.map(row));
});

byId("sign").addEventListener("submit", async (event) => {
    event.preventDefault();
    try {
        await call("POST", "/guests", { body: { name: byId("name").value } });
        resolved("signature");
        list.now();
    } catch (error) {
        report("signature", error);
    }
});

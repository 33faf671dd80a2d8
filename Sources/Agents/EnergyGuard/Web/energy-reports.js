// Loads a report of `GET /building/report`, and adds the figures that need further requests.

import { getBuilding } from "./energy-figures.js";

/** The most generators whose periods are requested one by one. With more, the chart has no self-consumed energy. */
const GENERATOR_REQUESTS_MAX = 20;

/**
 * Returns the report of a part of the building, with two additions. Each node has `compared`, the part of the previous period that
 * its `change` compares, or null if that part is still empty. `selfConsumed` has the solar energy used in each period, or is null.
 */
export async function loadReport(part, parameters) {
    const report = await getBuilding("/report", { ...part, ...parameters });
    const [compared, selfConsumed] = await Promise.all([loadCompared(report, part), loadSelfConsumed(report)]);
    return { ...report, selfConsumed, nodes: report.nodes.map((node) => ({ ...node, compared: compared(node) })) };
}

/** Returns a function from a node to its figures in the compared part of the previous period. */
async function loadCompared({ previous: { from, to, compared_until: until } }, part) {
    if (until === to) return (node) => node.previous;
    if (until === from) return () => null;
    const key = ({ floor, group }) => `${floor} ${group}`;
    const { nodes } = await getBuilding("/report", { ...part, from, to: until, by: "year" });
    const byKey = new Map(nodes.map((node) => [key(node), node]));
    return (node) => byKey.get(key(node)) ?? null;
}

/** The meters of a report that measure generators: they have solar figures, and none of the nodes under them has. */
export function generatorsOf({ nodes }) {
    const solar = nodes.filter((node) => node.solar);
    return solar.filter(({ depth }, index) => !(solar[index + 1]?.depth > depth));
}

/** The generators' output minus the first node's export, by period. */
async function loadSelfConsumed(report) {
    const { from, to, by, nodes: [node] } = report;
    if (typeof node.solar?.self_consumed_kwh !== "number") return null;
    const generators = generatorsOf(report);
    if (generators.filter(({ periods }) => !periods).length > GENERATOR_REQUESTS_MAX) return null;
    const outputs = await Promise.all(
        generators.map(async ({ floor, periods }) => periods ?? (await getBuilding("/report", { floor, from, to, by })).nodes[0].periods),
    );
    return node.periods.map((total, index) => {
        const parts = outputs.map((periods) => periods[index]);
        const known = parts.map(({ exported_kwh: kwh }) => kwh).filter((kwh) => kwh !== undefined);
        const isKnown = known.length > 0 && total.exported_kwh !== undefined;
        const { complete, quality } = [total, ...parts].find((one) => !one.complete) ?? total;
        // The difference falls below zero when the meters' clocks differ.
        return { kwh: isKnown ? Math.max(0, known.reduce((sum, kwh) => sum + kwh) - total.exported_kwh) : null, complete, quality };
    });
}

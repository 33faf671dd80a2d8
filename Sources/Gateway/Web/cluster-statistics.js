// What the statistics of nodes mean, in words for people. Nothing here touches the document.

import { age, duration, number } from "./format.js";

const sizes = ["B", "KiB", "MiB", "GiB", "TiB"];

/** A number of bytes, in the unit that suits its size. */
export function bytes(value) {
    if (typeof value !== "number" || !Number.isFinite(value)) return number(value);
    let size = value;
    let unit = 0;
    while (size >= 1_024 && unit < sizes.length - 1) {
        size /= 1_024;
        unit += 1;
    }
    return `${number(size, unit === 0 ? 0 : 1)} ${sizes[unit]}`;
}

/** What a node is busy with beside its callers, each as `{ text, level }`; the level is that of a chip. */
export function work(statistics) {
    const found = [];
    const statistic = (name) => statistics[name] ?? 0;
    if (statistic("storage_read_only") > 0) found.push({ text: "takes no writes: disk full or failed", level: "bad" });
    if (statistic("recovering") > 0) {
        const ranges = `${number(statistic("recovery_ranges_done"))} of ${number(statistic("recovery_ranges_total"))}`;
        found.push({ text: `recovers lost keys: ${ranges} ranges`, level: "warn" });
    }
    if (statistic("registers_damaged") > 0) {
        found.push({ text: `repairs ${number(statistic("registers_damaged"))} damaged keys`, level: "warn" });
    }
    if (statistic("hints_pending") > 0) {
        const oldest = age(statistic("hints_oldest_ms"));
        found.push({
            text: `keeps ${number(statistic("hints_pending"))} writes for others, ${oldest} old`, level: "warn",
        });
    }
    if (statistic("transfer_ranges_total") > 0) {
        const ranges = `${number(statistic("transfer_ranges_done"))} of ${number(statistic("transfer_ranges_total"))}`;
        found.push({ text: `copies keys: ${ranges} ranges`, level: "info" });
    }
    if (statistic("repair_running") > 0) {
        found.push({ text: `compares: ${number(statistic("repair_ranges_left"))} ranges left`, level: "info" });
    }
    return found;
}

/** What a change of the ring does, in words. */
export function change(transition) {
    const names = (layout) => layout?.nodes ?? [];
    const [before, after] = [names(transition.from), names(transition.to)];
    const joining = after.filter((name) => !before.includes(name)).join(", ");
    const leaving = before.filter((name) => !after.includes(name)).join(", ");
    switch (transition.kind) {
        case "add-node": return `${joining} joins`;
        case "remove-node": return `${leaving} leaves`;
        case "replace-node": return `${joining} takes the place of ${leaving}`;
        default: return `from ${transition.from?.replicas} to ${transition.to?.replicas} replicas of every key`;
    }
}

/** How far a change is, in words. */
export function progress(reported) {
    if (!reported || reported.ranges_total === 0) return "waiting for the nodes that copy";
    const parts = [
        `${number(reported.ranges_done)} of ${number(reported.ranges_total)} ranges`, `${number(reported.keys_copied)} keys`,
        bytes(reported.bytes_copied),
    ];
    if (reported.seconds_left > 0) parts.push(`about ${duration(reported.seconds_left * 1_000)} left`);
    return parts.join(" · ");
}

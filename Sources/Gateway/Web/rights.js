// What the signed-in account may do.

import { session } from "./api.js";

/** The accesses that each verb of a grant permits. `write` also manages a queue. */
const VERBS = {
    read: ["view", "read"],
    write: ["view", "read", "publish", "write"],
    publish: ["publish"],
    view: ["view"],
    manage: ["view", "manage"],
};

/** Without grants the role decides. A gateway without accounts treats its visitors as operators. */
function roleMay(access, kind) {
    if (kind === "topic") return access !== "manage" || isAdministrator();
    return ["view", "read"].includes(access) || session.role !== "client";
}

/**
 * Predicts the gateway's decision, so that a page offers nothing that would be refused. Without a name, any grant of the kind counts.
 * With `isPrefix`, so does a grant for a longer name.
 */
export function may(access, kind, name, { isPrefix = false } = {}) {
    if (!session.grants) return roleMay(access, kind);
    return session.grants.some((grant) => {
        const [, verb, ofKind, stem, star] = grant.match(/^(\w+):([^:]+):(.*?)(\*?)$/s);
        const isNamed = name === undefined || isPrefix && stem.startsWith(name) || (star ? name.startsWith(stem) : name === stem);
        const permits = VERBS[verb]?.includes(access) || verb === "write" && kind === "queue";
        return permits && [kind, "*"].includes(ofKind) && isNamed;
    });
}

export const isAdministrator = () => session.role === "admin";
/** Whether the views of the whole cluster are open, such as that of consumer groups. */
export const readsEverything = () => !session.grants || session.grants.includes("read:*:*");

// Works on the text of valid JSON. Parsing and writing it again would change spaces, escapes, numbers and the order of members.

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/g;
/** More could exceed the size of a value, and a field with so many lines takes seconds to draw. */
const INDENTED_CHARACTERS_MAX = 100_000;
/** The members of a response whose content is a user's. */
const STORED_MEMBERS = ['"value"', '"headers"', '"headers_base64"'];

const nesting = (token) => token === "{" || token === "[" ? 1 : token === "}" || token === "]" ? -1 : 0;

/** Parses a response, and adds `source`, the text as it is stored, beside each `value`. */
export function parseWithSources(json) {
    if (!json.includes('"value"')) return JSON.parse(json);
    const parts = [];
    let [copied, previous, member] = [0, null, null];
    for (const { 0: token, index } of json.matchAll(TOKEN)) {
        if (member === null) {
            if (token === ":" && STORED_MEMBERS.includes(previous)) member = { name: previous, start: index + 1, depth: 0 };
        } else if (member.depth > 0 || token !== "," && token !== "}") {
            member.depth += nesting(token);
        } else {
            if (member.name === '"value"') {
                parts.push(json.slice(copied, index), ',"source":', JSON.stringify(json.slice(member.start, index)));
                copied = index;
            }
            member = null;
        }
        previous = token;
    }
    return JSON.parse(parts.join("") + json.slice(copied));
}

/** Puts each member on a line of its own, and changes nothing but spaces. */
export function indented(json) {
    let [text, depth, previous] = ["", 0, null];
    for (const [token] of json.matchAll(TOKEN)) {
        const [hasOpened, closes] = [nesting(previous) > 0, nesting(token) < 0];
        depth += hasOpened - closes;
        if (previous === "," || hasOpened !== closes) text += `\n${"  ".repeat(depth)}`;
        text += token === ":" ? ": " : token;
        previous = token;
        if (text.length > INDENTED_CHARACTERS_MAX) throw new Error("The value is too long to indent.");
    }
    return text;
}

const ESCAPE = /\\ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|\\u[\da-f]{4}|\\./gi;

export const unescaped = (json) => json.replace(ESCAPE, (escape) => JSON.parse(`"${escape}"`));

/** Decodes the escapes of visible characters, so that the text is still the same JSON. */
export function readable(json) {
    return json.replace(ESCAPE, (escape) => {
        const character = JSON.parse(`"${escape}"`);
        return /["\\\p{C}]/u.test(character) ? escape : character;
    });
}

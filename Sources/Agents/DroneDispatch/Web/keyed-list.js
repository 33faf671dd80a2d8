// A list whose rows keep their elements while their items change, so that an update takes away neither focus nor a click.

/**
 * Returns a function that shows items in `list`. `key(item)` identifies a row, and `makeRow()` returns `{ node, fill(item) }`.
 */
export function keyedList(list, key, makeRow) {
    let rows = new Map();
    return (items) => {
        const byKey = new Map(items.map((item) => [key(item), item]));
        for (const [id, { node }] of rows) if (!byKey.has(id)) node.remove();
        rows = new Map([...byKey.keys()].map((id) => [id, rows.get(id) ?? makeRow()]));
        let next = list.firstElementChild;
        for (const [id, row] of rows) {
            row.fill(byKey.get(id));
            if (row.node === next) next = next.nextElementSibling;
            else list.insertBefore(row.node, next);
        }
    };
}

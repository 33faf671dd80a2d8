// Dates and ranges by the building's clocks. The gateway writes every time with the building's offset, so its text is the local
// time, and the viewer's own zone never matters. A range is `{from, to}` with dates or times; `to` is not included.

const DAY_MS = 86_400_000;

const formatter = (options) => new Intl.DateTimeFormat(undefined, { timeZone: "UTC", ...options });
const formats = {
    day: formatter({ weekday: "short", day: "numeric", month: "short", year: "numeric" }),
    date: formatter({ day: "numeric", month: "short", year: "numeric" }),
    shortDate: formatter({ day: "numeric", month: "short" }),
    month: formatter({ month: "long", year: "numeric" }),
    shortMonth: formatter({ month: "short", year: "numeric" }),
};

const isDate = (text) => text.length === 10;
const dateMs = (text) => Date.parse(text.slice(0, 10));
const dateAt = (ms) => new Date(ms).toISOString().slice(0, 10);

/** The date of a date or a time. */
export const dateOf = (text) => text.slice(0, 10);

/** The hours and minutes of a time. */
export const clockOf = (text) => text.slice(11, 16) || "00:00";

/** Formats the date of a date or a time; `style` is a key of `formats`. */
export const dateName = (text, style) => formats[style].format(dateMs(text));

/** A time as in "Tue, 3 Nov 2026, 14:15". */
export const timeName = (text) => `${dateName(text, "day")}, ${clockOf(text)}`;

export const addDays = (date, days) => dateAt(dateMs(date) + days * DAY_MS);

/** The first day of the month that is `months` after that of a date. */
export function monthStart(date, months = 0) {
    return dateAt(Date.UTC(Number(date.slice(0, 4)), Number(date.slice(5, 7)) - 1 + months, 1));
}

/** The last day that a range touches. */
export function lastDay({ to }) {
    return isDate(to) || to.slice(11, 19) === "00:00:00" ? addDays(to, -1) : dateOf(to);
}

/** The calendar day, week, month or year that contains a date. Weeks begin on Monday. */
export function rangeAround(date, unit) {
    if (unit === "day") return { from: date, to: addDays(date, 1) };
    if (unit === "month") return { from: monthStart(date), to: monthStart(date, 1) };
    if (unit === "year") return { from: `${date.slice(0, 4)}-01-01`, to: monthStart(`${date.slice(0, 4)}-01-01`, 12) };
    const monday = addDays(date, -((new Date(dateMs(date)).getUTCDay() + 6) % 7));
    return { from: monday, to: addDays(monday, 7) };
}

/** The same range, with dates if both of its ends are midnight. */
export function simplified({ from, to }) {
    return clockOf(from) === "00:00" && clockOf(to) === "00:00" ? { from: dateOf(from), to: dateOf(to) } : { from, to };
}

/** "day", "week", "month" or "year" if a range is exactly one. */
export function unitOf(range) {
    const { from, to } = simplified(range);
    return ["day", "week", "month", "year"].find((unit) => {
        const whole = rangeAround(dateOf(from), unit);
        return whole.from === from && whole.to === to;
    });
}

/** The range of as many months, days or hours that follows a range. */
export function following(range) {
    const { from, to } = simplified(range);
    if (!isDate(from)) return { from: to, to: new Date(2 * Date.parse(to) - Date.parse(from)).toISOString() };
    const days = (dateMs(to) - dateMs(from)) / DAY_MS;
    const isMonths = from === monthStart(from) && to === monthStart(to);
    return { from: to, to: isMonths ? monthStart(to, Math.round(days / 30.44)) : addDays(to, days) };
}

/** The smallest calendar unit that contains a range and is longer; otherwise its years and the one before. */
export function widened(range) {
    const [first, last] = [dateOf(range.from), lastDay(range)];
    const unit = ["day", "month", "year"].find((name) => name !== unitOf(range) && rangeAround(first, name).to > last);
    return unit ? rangeAround(first, unit) : { from: monthStart(rangeAround(first, "year").from, -12), to: rangeAround(last, "year").to };
}

/** A range in words, as short as its ends allow. */
export function rangeName(range) {
    const { from, to } = simplified(range);
    const unit = unitOf(range);
    if (unit === "year") return from.slice(0, 4);
    if (unit === "month" || unit === "day") return dateName(from, unit);
    if (isDate(from)) return formats.date.formatRange(dateMs(from), dateMs(lastDay(range)));
    return `${timeName(from)} – ${lastDay(range) === dateOf(from) ? clockOf(to) : timeName(to)}`;
}

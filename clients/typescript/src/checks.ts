// Refuses at the call the arguments that would be dropped, or that no gateway would accept.

/** Throws for a value that is not undefined and does not fit. */
export type Rule = (name: string, value: unknown) => void;
/** Has a rule for every member, so the compiler notices an option without one. */
export type Rules<T> = { readonly [Name in keyof Required<T>]: Rule };

export const DAY = 86_400;

function kindOf(value: unknown): string {
  return value === null ? "null" : Array.isArray(value) ? "a list" : typeof value;
}

export const anything: Rule = () => {};

export function ofType(...types: string[]): Rule {
  return (name, value) => {
    if (!types.includes(kindOf(value))) throw new TypeError(`${name} must be of type ${types[0]}, not ${kindOf(value)}`);
  };
}

/** For an option that the gateway takes as absent when it is null. */
export function orNull(rule: Rule): Rule {
  return (name, value) => value === null || rule(name, value);
}

export function numberThat(expected: string, fits: (value: number) => boolean): Rule {
  const checkType = ofType("number");
  return (name, value) => {
    checkType(name, value);
    if (!fits(value as number)) throw new RangeError(`${name} must be ${expected}, not ${value}`);
  };
}

export function seconds(low: number, high = Infinity): Rule {
  const upper = high === Infinity ? "" : ` to ${high}${high > DAY ? ` (${high / DAY} days)` : ""}`;
  return numberThat(`a number of seconds from ${low}${upper}`, (value) => value >= low && value <= high);
}

export function count(high: number): Rule {
  return numberThat(`a whole number from 1 to ${high}`, (value) => Number.isInteger(value) && value >= 1 && value <= high);
}

export function oneOf(...choices: string[]): Rule {
  return orNull((name, value) => {
    if (!choices.includes(value as string)) throw new RangeError(`${name} must be one of ${choices.join(", ")}, not ${value}`);
  });
}

export const date: Rule = (name, value) => {
  if (!Number.isFinite((value as Date | null)?.getTime?.())) throw new RangeError(`${name} must be a valid Date, not ${value}`);
};

function unknownOption(owner: string, name: string, known: string[]): TypeError {
  const plain = (text: string) => text.replace(/_(sec$)?/g, "").toLowerCase();
  const meant = known.find((option) => plain(option) === plain(name));
  const help = meant ? `write "${meant}"` : `it has ${known.join(", ") || "none"}`;
  return new TypeError(`${owner} has no option "${name}": ${help}`);
}

/** An entry or a record that was read may be passed on whole, as a check or a new record. */
function wasRead(members: { [name: string]: unknown }): boolean {
  return members.data instanceof Uint8Array && "value" in members;
}

/** Throws for an unknown member, and for one that breaks its rule. `owner` names the method or the entry. */
export function checkOptions<T, R extends Rules<T>>(owner: string, given: T | undefined, rules: R): void {
  if (given === undefined) return;
  if (kindOf(given) !== "object") throw new TypeError(`${owner} takes an object of options, not ${kindOf(given)}`);
  const [members, known] = [given as { [name: string]: unknown }, rules as { [name: string]: Rule }];
  for (const name of Object.keys(members)) {
    const rule = Object.hasOwn(known, name) ? known[name] : undefined;
    if (!rule && !wasRead(members)) throw unknownOption(owner, name, Object.keys(known));
    if (members[name] !== undefined) rule?.(name, members[name]);
  }
}

/** Checks options that may be missing. `map` and `forEach` pass an index in their place, which does no harm. */
export function checkIfOptions(method: string, given: unknown, rules: { [name: string]: Rule }): void {
  if (kindOf(given) === "object") checkOptions(method, given as object, rules);
}

/** Returns the entries as a list, since an iterator can be read only once. */
export function checkEach<T>(list: string, entries: Iterable<T>, rulesOf: (entry: T) => { [name: string]: Rule }): T[] {
  if (typeof entries !== "object" || !entries?.[Symbol.iterator]) throw new TypeError(`${list} must be a list`);
  return Array.from(entries, (entry, index) => {
    if (kindOf(entry) !== "object") throw new TypeError(`${list}[${index}] must be an object, not ${kindOf(entry)}`);
    checkOptions(`${list}[${index}]`, entry as object, rulesOf(entry));
    return entry;
  });
}

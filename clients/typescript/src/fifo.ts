/** A queue. `Array.shift` copies all elements of a large array. */
export class Fifo<T> {
  #incoming: T[] = [];
  #outgoing: T[] = [];

  get length(): number {
    return this.#incoming.length + this.#outgoing.length;
  }

  get first(): T | undefined {
    return this.#outgoing.at(-1) ?? this.#incoming[0];
  }

  push(item: T): void {
    this.#incoming.push(item);
  }

  /** Adds an item after the last one that it does not precede. The queue must be in that order already. */
  insert(item: T, precedes: (item: T, other: T) => boolean): void {
    const incoming = this.#incoming;
    const outgoing = this.#outgoing;
    let at = incoming.length;
    while (at > 0 && precedes(item, incoming[at - 1])) at -= 1;
    let later = 0;
    while (at === 0 && later < outgoing.length && precedes(item, outgoing[later])) later += 1;
    if (later > 0) outgoing.splice(later, 0, item);
    else if (at < incoming.length) incoming.splice(at, 0, item);
    else incoming.push(item);
  }

  shift(): T | undefined {
    if (this.#outgoing.length === 0) [this.#outgoing, this.#incoming] = [this.#incoming.reverse(), this.#outgoing];
    return this.#outgoing.pop();
  }
}

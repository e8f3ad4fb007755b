/** The children of a tree's node by their keys. Most nodes have one, and then need no map. */
export class Branches<Key, Child> {
  #key: Key | undefined
  #first: Child | undefined
  #others: Map<Key, Child> | undefined

  get size(): number {
    return this.#first === undefined ? 0 : 1 + (this.#others?.size ?? 0)
  }

  get(key: Key): Child | undefined {
    return key === this.#key ? this.#first : this.#others?.get(key)
  }

  set(key: Key, child: Child): Child {
    if (this.#first === undefined || key === this.#key) {
      this.#key = key
      this.#first = child
    } else this.#others = (this.#others ?? new Map()).set(key, child)
    return child
  }
}

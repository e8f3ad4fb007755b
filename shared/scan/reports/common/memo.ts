import { Branches } from '../../branches.ts'

/** The most texts cached under one key, because messages that name their object never repeat. */
const MAX_MEMO_BRANCHES = 1000

/**
 * Finished texts by the values that they are made of. Thousands of findings share a few hundred
 * messages and fields, and looking one up is far cheaper than joining, escaping and wrapping it.
 */
export class TextMemo {
  text: string | undefined
  #branches: Branches<unknown, TextMemo> | undefined

  /** Unlike `+`, `join` makes a flat string, which is then copied in one piece. */
  keep(...parts: string[]): string {
    this.text = parts.join('')
    return this.text
  }

  at(key: unknown): TextMemo {
    const known = this.#branches?.get(key)
    if (known !== undefined) return known
    if (this.#branches === undefined || this.#branches.size >= MAX_MEMO_BRANCHES)
      this.#branches = new Branches()
    return this.#branches.set(key, new TextMemo())
  }
}

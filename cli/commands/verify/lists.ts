import type { ParseOptionsResult } from 'commander'
import { PlainHttpCommand } from '#cli/common/plain-http.ts'

/**
 * A command whose options with several values end at the first word that cannot be one, so that
 * `-a stage=prod IMAGE` leaves the image alone. `marks` has what such a value contains, by flag.
 */
export class ListsEndCommand extends PlainHttpCommand {
  readonly #marks: ReadonlyMap<string, string>

  constructor(name: string, marks: Readonly<Record<string, string>>) {
    super(name)
    this.#marks = new Map(Object.entries(marks))
  }

  override parseOptions(args: string[]): ParseOptionsResult {
    const operands: string[] = []
    const rest: string[] = []
    let mark: string | undefined
    for (const [index, word] of args.entries()) {
      // The first value is the option's whatever it is, so that a wrong one is reported as such.
      const isFirst = this.#marks.has(args[index - 1] ?? '')
      if (word.startsWith('-')) mark = this.#marks.get(word)
      const isOperand =
        mark !== undefined && !isFirst && !word.startsWith('-') && !word.includes(mark)
      ;(isOperand ? operands : rest).push(word)
    }
    return super.parseOptions([...operands, ...rest])
  }
}

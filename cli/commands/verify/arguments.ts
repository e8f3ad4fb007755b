import type { ParseOptionsResult } from 'commander'
import { isHostOnly, PlainHttpCommand } from '#cli/common/plain-http.ts'
import { explainCosignFlag, FALSE, normalizeCosignFlags, TRUE } from './cosign-flags.ts'

/** The text that each extra value of a variadic option must contain. */
const LISTS: ReadonlyMap<string, string> = new Map([
  ['-a', '='],
  ['--annotation', '='],
  ['--annotations', '='],
  ['--kms-endpoint', '://'],
  ['--images', '*'],
])

/** The flags that may have a value after `=`, as in cosign, and the options that they set. */
const SWITCHES: ReadonlyMap<string, string> = new Map([
  ['--insecure-ignore-tlog', 'insecureIgnoreTlog'],
  ['--insecure-ignore-sct', 'insecureIgnoreSct'],
])

/** A command that reads its arguments as `cosign verify` does, and refuses cosign's other flags by name. */
export class VerifyCommand extends PlainHttpCommand {
  /** The words after the command's name, as `verify` takes them. */
  get line(): readonly string[] {
    return this.#normalize(this.parent?.args.slice(1) ?? [])
  }

  override parseOptions(args: string[]): ParseOptionsResult {
    const words = this.#normalize(args).flatMap(
      (word) => /^(-[ao])=(.*)$/s.exec(word)?.slice(1) ?? word,
    )
    const parsed = super.parseOptions(moveOperandsFirst(words).filter((word) => !this.#set(word)))
    // The value is not repeated, because it may be a password.
    for (const flag of parsed.unknown.map((word) => word.replace(/=.*/s, ''))) {
      const advice = explainCosignFlag(flag)
      if (advice) this.error(`error: cosign's option '${flag}' is not supported: ${advice}`)
    }
    return parsed
  }

  #normalize(args: readonly string[]): string[] {
    const words = normalizeCosignFlags(args)
    const hasType = words.some((word) => /^--type(=|$)/.test(word))
    const isAttestation = this.parent?.args[0] === 'verify-attestation'
    return isAttestation && !hasType ? ['--type', 'custom', ...words] : words
  }

  /** Sets the option of one of `SWITCHES`. Returns false for any other word. */
  #set(word: string): boolean {
    const [, flag = '', value = 'true'] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? []
    const option = SWITCHES.get(flag)
    if (option === undefined) return false
    if (!TRUE.test(value) && !FALSE.test(value))
      this.error(`error: option '${flag}' takes true or false after =`)
    this.setOptionValueWithSource(option, TRUE.test(value), 'cli')
    return true
  }
}

/** True if the word is one more value of an option that takes several. */
export function isFurtherValue(flag: string, word: string): boolean {
  if (word.startsWith('-')) return false
  const mark = LISTS.get(flag)
  return mark === undefined ? flag === '--plain-http' && isHostOnly(word) : word.includes(mark)
}

/**
 * Ends each option with several values at the first word that cannot be one, so that
 * `-a stage=prod IMAGE` leaves the image alone.
 */
function moveOperandsFirst(args: readonly string[]): string[] {
  const operands: string[] = []
  const rest: string[] = []
  let mark: string | undefined
  for (const [index, word] of args.entries()) {
    // The first value is the option's whatever it is, so that a wrong one is reported as such.
    const isFirst = LISTS.has(args[index - 1] ?? '')
    if (word.startsWith('-')) mark = LISTS.get(word)
    const isOperand =
      mark !== undefined && !isFirst && !word.startsWith('-') && !word.includes(mark)
    ;(isOperand ? operands : rest).push(word)
  }
  return [...operands, ...rest]
}

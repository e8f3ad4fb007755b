import { MAX_FOLDED_ITEMS } from '../../../../limits/scan.ts'
import { printable } from '../../../../text.ts'
import type { Printer } from '../../../reports/terminal/printer.ts'
import { Branches } from '../../branches.ts'
import type { PlacedField, ScanFinding, ScanRegion } from '../../report.ts'
import {
  formatAdvice,
  formatCheck,
  formatPlace,
  formatSuppression,
  isSamePlace,
  type PolicyTitles,
} from '../common/format.ts'
import { getStatus } from '../common/summary.ts'
import { formatEntry, formatList, INDENT, paintPlace, wrapMessage } from './margin.ts'

/** The most texts cached under one key, because messages that name their object never repeat. */
const MAX_MEMO_BRANCHES = 1000

/**
 * Finished texts by the values that they are made of. Thousands of findings share a few hundred
 * messages and fields, and looking one up is far cheaper than joining, escaping and wrapping it.
 */
class TextMemo {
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

/** Formats the text below an excerpt: the message, the fields and the policy of each finding. */
export class FindingWriter {
  readonly #printer: Printer
  readonly #titleOf: PolicyTitles
  readonly #messages = new TextMemo()
  readonly #fields = new TextMemo()
  readonly #checks = new TextMemo()

  constructor(printer: Printer, titleOf: PolicyTitles) {
    this.#printer = printer
    this.#titleOf = titleOf
  }

  text(finding: ScanFinding): string {
    const { fields, place, waiver } = finding
    let text = this.#message(finding)
    if (fields.length <= MAX_FOLDED_ITEMS)
      for (const field of fields) text += `${this.#field(field, place)}\n`
    else
      text += `${formatList(this.#printer, fields, (field) => this.#field(field, place)).join('\n')}\n`
    if (waiver) text += `${INDENT}${wrapMessage(this.#printer, formatSuppression(waiver))}\n`
    return text + this.#check(finding)
  }

  #message(finding: ScanFinding): string {
    const status = getStatus(finding)
    const memo = this.#messages.at(status).at(finding.message)
    return memo.text ?? memo.keep(formatEntry(this.#printer, status, finding.message), '\n')
  }

  #field(field: PlacedField, excerpted: ScanRegion): string {
    const { path, place, fix, isAbsent } = field
    // Objects that fail alike share their paths.
    const memo = this.#fields
      .at(path)
      .at(fix?.type ?? isAbsent)
      .at(fix?.type === 'set' && fix.value)
    const line =
      memo.text ??
      memo.keep(
        INDENT,
        fix ? this.#printer.quote('green', formatAdvice(field)) : printable(formatAdvice(field)),
      )
    if (isSamePlace(place, excerpted)) return line
    return `${line} at ${paintPlace(this.#printer, place)}`
  }

  #check(finding: ScanFinding): string {
    const { policy, check, via, binding, param, checkPlace } = finding
    const source = checkPlace && this.#printer.isVerbose ? `, at ${formatPlace(checkPlace)}` : ''
    const memo = this.#checks.at(policy).at(check).at(via).at(binding).at(param).at(source)
    if (memo.text !== undefined) return memo.text
    const line = `policy: ${this.#titleOf(policy)}, ${formatCheck(finding)}${source}`
    return memo.keep(INDENT, this.#printer.quote('dim', line), '\n')
  }
}

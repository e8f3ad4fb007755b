import { MAX_FOLDED_ITEMS } from '../../../limits/scan.ts'
import { printable } from '../../../reports/escape.ts'
import type { PlacedField, ScanFinding, ScanRegion } from '../../report.ts'
import { TextMemo } from '../common/memo.ts'
import { statusOf } from '../common/summary.ts'
import { adviceText, checkText, type PolicyTitles, placeText, waiverText } from '../common/words.ts'
import { INDENT, type Pen } from './pen.ts'

/** Writes what stands below an excerpt: the message, the fields and the policy of each finding. */
export class FindingWriter {
  readonly #pen: Pen
  readonly #titleOf: PolicyTitles
  readonly #messages = new TextMemo()
  readonly #fields = new TextMemo()
  readonly #checks = new TextMemo()

  constructor(pen: Pen, titleOf: PolicyTitles) {
    this.#pen = pen
    this.#titleOf = titleOf
  }

  text(finding: ScanFinding): string {
    const { fields, place, waiver } = finding
    let text = this.#message(finding)
    if (fields.length <= MAX_FOLDED_ITEMS)
      for (const field of fields) text += `${this.#field(field, place)}\n`
    else text += `${this.#pen.folded(fields, (field) => this.#field(field, place)).join('\n')}\n`
    if (waiver) text += `${INDENT}${this.#pen.wrapped(waiverText(waiver))}\n`
    return text + this.#check(finding)
  }

  #message(finding: ScanFinding): string {
    const status = statusOf(finding)
    const memo = this.#messages.at(status).at(finding.message)
    return memo.text ?? memo.keep(this.#pen.entry(status, finding.message), '\n')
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
        fix ? this.#pen.quote('pass', adviceText(field)) : printable(adviceText(field)),
      )
    if (place.line === excerpted.line && place.column === excerpted.column) return line
    return `${line} at ${this.#pen.place(place)}`
  }

  #check(finding: ScanFinding): string {
    const { policy, check, via, binding, param, checkPlace } = finding
    const source = checkPlace && this.#pen.isVerbose ? `, at ${placeText(checkPlace)}` : ''
    const memo = this.#checks.at(policy).at(check).at(via).at(binding).at(param).at(source)
    if (memo.text !== undefined) return memo.text
    const line = `policy: ${this.#titleOf(policy)}, ${checkText(finding)}${source}`
    return memo.keep(INDENT, this.#pen.quote('dim', line), '\n')
  }
}

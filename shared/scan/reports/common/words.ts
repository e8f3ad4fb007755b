import type { InputError, InputPlace } from '../../../apiserver/source.ts'
import { fieldText, objectText } from '../../names.ts'
import type {
  FindingWaiver,
  PlacedField,
  ScanFinding,
  ScannedObject,
  ScanReport,
} from '../../report.ts'
import { firstFew, type ObjectFinding } from './groups.ts'

// Nothing here is escaped: each format does that in its own way.

/** `app.yaml:3:5`, which terminals and editors turn into a link. */
export function placeText({ file, line, column }: InputPlace): string {
  return `${file}:${line}:${column}`
}

export function describeFailingField({ place, message }: InputError): string {
  return place ? `${placeText(place)}: ${message}` : message
}

/** `Deployment shop/web`, with its template if Helm rendered it: that is the file to edit. */
export function subjectText(object: ScannedObject): string {
  return objectText(object) + (object.template ? ` (${object.template})` : '')
}

/** Gives `no-privileged (C-0057)` for the name of a policy. */
export type PolicyTitles = (policy: string) => string

export function policyTitles({ policies }: ScanReport): PolicyTitles {
  const titles = new Map(
    policies.map(({ name, control }) => [name, control && `${name} (${control})`]),
  )
  return (policy) => titles.get(policy) || policy
}

/** `validations[1], on its Pod, params shop/limits`. */
export function checkText({ check, via, binding, param, policy }: ScanFinding): string {
  let text = check
  if (via) text += `, on its ${via}`
  if (binding && binding !== policy) text += `, binding ${binding}`
  return param ? `${text}, params ${param}` : text
}

/** `field: spec.replicas`, or `fix: set spec.replicas to 2`. */
export function adviceText({ path, fix, isAbsent }: PlacedField): string {
  const field = fieldText(path) || 'the whole object'
  if (fix === undefined) return `field: ${field}${isAbsent ? ' (not set)' : ''}`
  return fix.type === 'remove'
    ? `fix: remove ${field}`
    : `fix: set ${field} to ${JSON.stringify(fix.value)}`
}

export function waiverText({ by, reason, until, place }: FindingWaiver): string {
  const source = place ? `${by} at ${placeText(place)}` : by
  return `waived by ${source}${until ? ` until ${until}` : ''}${reason && `: ${reason}`}`
}

/** The fields of a finding with their fixes, and its waiver. */
export function detailsOf({ fields, waiver }: ScanFinding): string[] {
  const details = firstFew(fields).map(adviceText)
  if (details.length < fields.length)
    details.push(`and ${fields.length - details.length} more fields`)
  return waiver ? [...details, waiverText(waiver)] : details
}

/** A finding on one line, in the form that editors know from compilers. */
export function findingLine({ object, finding }: ObjectFinding, titleOf: PolicyTitles): string {
  const { place, verdict, message, policy } = finding
  return `${placeText(place)}: ${verdict}: ${subjectText(object)}: ${message} [${titleOf(policy)}]`
}

import type { InputError, InputPlace } from '../../../apiserver/source.ts'
import { formatField, formatObject } from '../../names.ts'
import type {
  PlacedField,
  ScanFinding,
  ScannedObject,
  ScanPolicy,
  ScanReport,
  Suppression,
} from '../../report.ts'
import { type ObjectFinding, takeFirstFew } from './groups.ts'

// Nothing here is escaped: each format does that in its own way.

/** `app.yaml:3:5`, which terminals and editors turn into a link. */
export function formatPlace({ file, line, column, isFileOnly }: InputPlace): string {
  return isFileOnly ? file : `${file}:${line}:${column}`
}

export function formatInputError({ place, message }: InputError): string {
  return place ? `${formatPlace(place)}: ${message}` : message
}

/** `Deployment shop/web`, with its template if Helm rendered it: that is the file to edit. */
export function formatSubject(object: ScannedObject): string {
  return formatObject(object) + (object.template ? ` (${object.template})` : '')
}

/** Gives `no-privileged (C-0057)` for the name of a policy. */
export type PolicyTitles = (policy: string) => string

export function createPolicyTitles({ policies }: ScanReport): PolicyTitles {
  const titles = new Map(
    policies.map(({ name, control }) => [name, control && `${name} (${control})`]),
  )
  return (policy) => titles.get(policy) || policy
}

/** `validations[1], on its Pod, params shop/limits`. */
export function formatCheck({ check, via, binding, param, policy }: ScanFinding): string {
  let text = check
  if (via) text += `, on its ${via}`
  if (binding && binding !== policy) text += `, binding ${binding}`
  return param ? `${text}, params ${param}` : text
}

/** `field: spec.replicas`, or `fix: set spec.replicas to 2`. */
export function formatAdvice({ path, fix, isAbsent }: PlacedField): string {
  const field = formatField(path) || 'the whole object'
  if (fix === undefined) return `field: ${field}${isAbsent ? ' (not set)' : ''}`
  return fix.type === 'remove'
    ? `fix: remove ${field}`
    : `fix: set ${field} to ${JSON.stringify(fix.value)}`
}

export function formatSuppression({ by, reason, until, place }: Suppression): string {
  const source = place ? `${by} at ${formatPlace(place)}` : by
  return `waived by ${source}${until ? ` until ${until}` : ''}${reason && `: ${reason}`}`
}

/** Formats the fields of a finding with their fixes, and its suppression. */
export function formatDetails({ fields, waiver }: ScanFinding): string[] {
  const details = takeFirstFew(fields).map(formatAdvice)
  if (details.length < fields.length)
    details.push(`and ${fields.length - details.length} more fields`)
  return waiver ? [...details, formatSuppression(waiver)] : details
}

/** A finding on one line, in the form that editors know from compilers. */
export function formatFindingLine(
  { object, finding }: ObjectFinding,
  titleOf: PolicyTitles,
): string {
  const { place, verdict, message, policy } = finding
  return `${formatPlace(place)}: ${verdict}: ${formatSubject(object)}: ${message} [${titleOf(policy)}]`
}

/** A policy's link as a strictly valid URI, if it leads to a web page. */
export function getWebUrl({ url }: ScanPolicy): string | undefined {
  if (url === undefined || !/^https?:\/\//i.test(url) || !URL.canParse(url)) return undefined
  const { origin, pathname, search, hash } = new URL(url)
  const strict = (text: string) =>
    text.replaceAll(
      /[^\w%/?:@&=+,;.~!-]|%(?![\da-f]{2})/gi,
      (found) => `%${found.charCodeAt(0).toString(16)}`,
    )
  return strict(origin + pathname + search) + (hash && `#${strict(hash.slice(1))}`)
}

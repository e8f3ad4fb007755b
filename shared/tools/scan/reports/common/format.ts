import { describeRest, joinShown } from '../../../../listing.ts'
import { numberText } from '../../../../numbers.ts'
import type { InputError, InputPlace } from '../../../apiserver/source.ts'
import { formatField, formatObject } from '../../names.ts'
import type {
  PlacedField,
  ScanFinding,
  ScannedObject,
  ScanPolicy,
  ScanRelease,
  ScanReport,
  Suppression,
} from '../../report.ts'
import { type ObjectFinding, takeFirstFew } from './groups.ts'
import type { MergedFinding } from './repeats.ts'
import { isUnrendered } from './unrendered.ts'

// Nothing here is escaped: each format does that in its own way.

/** `app.yaml:3:5`, which terminals and editors turn into a link. */
export function formatPlace({ file, line, column, isFileOnly }: InputPlace): string {
  return isFileOnly ? file : `${file}:${line}:${column}`
}

export function formatInputError({ place, message }: InputError): string {
  return place ? `${formatPlace(place)}: ${message}` : message
}

/**
 * `Deployment shop/web`, with its template if Helm rendered it, since that is the file to edit, and
 * with what rendered it or the same finding.
 */
export function formatSubject(object: ScannedObject, finding?: MergedFinding): string {
  const { template, renderedFrom, place } = object
  if (renderedFrom === undefined) return formatObject(object) + (template ? ` (${template})` : '')
  const { release, file, name } = renderedFrom
  // The object that stands for a chart without output has the chart's name already.
  if (release && object.name === name) return formatObject(object)
  const names = (finding?.objects ?? [object]).flatMap(({ renderedFrom: from }) =>
    from ? from.name + formatOtherPlace(from.release?.place, place) : [],
  )
  const listed = joinShown(takeFirstFew(names), names.length)
  const isElsewhere = place.file === file || /(Chart\.yaml|\.tgz)$/.test(place.file)
  const source = template && isElsewhere ? `${template}, ` : ''
  const type = renderedFrom.type + (names.length > 1 ? 's' : '')
  return `${formatObject(object)} (${source}${type} ${listed})`
}

/** `HelmRelease shop/agent at apps/agent.yaml:2:1`, without a place that is `shown` already. */
export function formatRelease(release: ScanRelease, shown?: InputPlace): string {
  return formatObject(release) + formatOtherPlace(release.place, shown)
}

function formatOtherPlace(place: InputPlace | undefined, shown: InputPlace | undefined): string {
  const isShown = place?.file === shown?.file && place?.line === shown?.line
  return place === undefined || isShown ? '' : ` at ${formatPlace(place)}`
}

/** The names of the kustomizations or charts that rendered these objects. */
export function listRenderers(objects: readonly ScannedObject[]): string[] {
  return objects.flatMap(({ renderedFrom }) => renderedFrom?.name ?? [])
}

/** The first few of these places, each with its object, and a line that counts the rest. */
export function formatPlaces(found: readonly ObjectFinding[]): string[] {
  const lines = takeFirstFew(found).map(
    ({ object, finding }) => `${formatPlace(finding.place)}: ${formatSubject(object, finding)}`,
  )
  const rest = found.length - lines.length
  return rest > 0 ? [...new Set(lines), describeRest(rest, numberText)] : [...new Set(lines)]
}

/** Gives `no-privileged (C-0057)` for the name of a policy. */
export type PolicyTitles = (policy: string) => string

export function createPolicyTitles({ policies }: ScanReport): PolicyTitles {
  const titles = new Map(
    policies.map(({ name, control }) => [name, control && `${name} (${control})`]),
  )
  return (policy) => titles.get(policy) || policy
}

/** The title of a finding's policy. No policy has seen what was not rendered. */
export function formatTitle(finding: ScanFinding, titleOf: PolicyTitles): string {
  return isUnrendered(finding) ? 'not rendered' : titleOf(finding.policy)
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

export function isSamePlace(a: InputPlace, b: InputPlace): boolean {
  return a.line === b.line && a.column === b.column && a.file === b.file
}

/** Formats the fields of a finding with their fixes and further places, and its suppression. */
export function formatDetails(
  { fields, place, waiver }: ScanFinding,
  shown = takeFirstFew(fields),
): string[] {
  const details = shown.map((field) =>
    isSamePlace(field.place, place)
      ? formatAdvice(field)
      : `${formatAdvice(field)} at ${formatPlace(field.place)}`,
  )
  if (details.length < fields.length)
    details.push(`and ${fields.length - details.length} more fields`)
  return waiver ? [...details, formatSuppression(waiver)] : details
}

/** A finding on one line, in the form that editors know from compilers. */
export function formatFindingLine(
  { object, finding }: ObjectFinding,
  titleOf: PolicyTitles,
): string {
  const { place, verdict, message } = finding
  return `${formatPlace(place)}: ${verdict}: ${formatSubject(object, finding)}: ${message} [${formatTitle(finding, titleOf)}]`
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

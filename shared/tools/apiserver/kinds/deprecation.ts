import { objectsAt, stringAt } from '../../../json/fields.ts'
import { formatApiVersion } from '../api-version.ts'
import type { ServedKind } from '../catalog.ts'

const BUILT_IN: Readonly<Record<string, { since: number; successor?: string }>> = {
  'v1 ComponentStatus': { since: 19 },
  'v1 Endpoints': { since: 33, successor: 'discovery.k8s.io/v1 EndpointSlice' },
}

/** The warning that comes with every request for a deprecated version of a kind. */
export function getDeprecationWarning(
  { gvk, custom }: ServedKind,
  minor: number,
): string | undefined {
  const title = `${formatApiVersion(gvk)} ${gvk.kind}`
  if (custom === undefined) {
    const entry = BUILT_IN[title]
    if (entry === undefined || minor < entry.since) return undefined
    return `${title} is deprecated in v1.${entry.since}+${advice(entry.successor)}`
  }
  const { deprecated, deprecationWarning } = custom.version
  if (deprecated !== true) return undefined
  if (typeof deprecationWarning === 'string') return deprecationWarning
  const newest = objectsAt(custom.definition, 'spec', 'versions')
    .filter((version) => version.served && !version.deprecated)
    .map((version) => stringAt(version, 'name'))
    .reduce((best, name) => (isPreferred(name, best) ? name : best), gvk.version)
  const successor = newest === gvk.version ? undefined : `${gvk.group}/${newest} ${gvk.kind}`
  return `${title} is deprecated${advice(successor)}`
}

function advice(successor: string | undefined): string {
  return successor === undefined ? '' : `; use ${successor}`
}

/** Kubernetes' priority: `v2`, `v1`, `v2beta1`, `v1alpha1`, then other names by the alphabet. */
function isPreferred(a: string, b: string): boolean {
  const [first, second] = [getRank(a), getRank(b)]
  const difference = first.map((part, index) => part - (second[index] ?? 0)).find(Boolean)
  return difference === undefined ? a < b : difference > 0
}

function getRank(version: string): number[] {
  const match = /^v(\d+)(?:(alpha|beta)(\d+))?$/.exec(version)
  if (match === null) return [-1, 0, 0]
  const [, major, stage = 'stable', step = 0] = match
  return [['alpha', 'beta', 'stable'].indexOf(stage), Number(major), Number(step)]
}

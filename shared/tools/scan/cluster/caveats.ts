import type { InputObject } from '../../apiserver/source.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import { getKind, WEBHOOK_KINDS } from './kinds.ts'

/** The first minor version whose feature gate MutatingAdmissionPolicy is on by default. */
const MUTATING_POLICIES_SINCE = 36

const NOT_CALLED = 'these webhooks allow everything unchanged; countersign simulate calls them'

/** What a scan has to assume if the cluster holds an object of a kind. */
const CAVEATS = new Map([
  ...WEBHOOK_KINDS.map((kind) => [kind, NOT_CALLED] as const),
  [
    'ResourceQuota',
    'nothing else adds to the usage of this quota while the scanned objects and their replicas are created, in their order',
  ],
])

export function reportCaveats(
  given: readonly InputObject[],
  minor: number,
  diagnostics: ScanDiagnostics,
): void {
  for (const each of given) {
    const caveat = CAVEATS.get(getKind(each))
    if (caveat) diagnostics.notice('assumed', caveat, each.locate?.('metadata.name'))
  }
  if (
    minor < MUTATING_POLICIES_SINCE &&
    given.some((each) => getKind(each) === 'MutatingAdmissionPolicy')
  )
    diagnostics.notice('assumed', 'the feature gate MutatingAdmissionPolicy is on')
}

import { getName, stringAt } from '../../../json/fields.ts'
import { findStaticNameError, RESERVED_SINCE } from '../../apiserver/configuration/static-names.ts'
import type { ClusterState } from '../../apiserver/context.ts'
import { fieldErrorText } from '../../apiserver/status.ts'
import { getNewestMinor } from '../../apiserver/versions.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { GivenObject } from './given.ts'
import { getKind, isAdmissionRule } from './kinds.ts'

/**
 * Reports the scanned policies and bindings that cannot be created under their names. They make no
 * request, as webhook configurations do. One with a uid is stored already, and may keep its name.
 */
export function reportStaticNames(
  given: readonly GivenObject[],
  cluster: ClusterState,
  diagnostics: ScanDiagnostics,
): void {
  if (getNewestMinor(cluster) < RESERVED_SINCE) return
  for (const each of given.filter((each) => each.from === 'files' && isAdmissionRule(each))) {
    const error = findStaticNameError(each.object)
    if (error === undefined || stringAt(each.object, 'metadata', 'uid') !== '') continue
    diagnostics.addError(
      `${getKind(each)} ${JSON.stringify(getName(each.object))} is invalid from Kubernetes 1.${RESERVED_SINCE} on: ${fieldErrorText(error)}; rename it, or give it with --policies if the API server reads it from a file`,
      each.locate?.(error.path),
    )
  }
}

import type { InputObject } from '../../apiserver/source.ts'
import { describeUnsupportedPolicy } from '../../apiserver/unsupported-policies.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import { getKind } from './kinds.ts'

/** Names a policy that the scan cannot run. It is an error if the user counts on its verdicts. */
export function reportUnsupported(
  policy: InputObject,
  isError: boolean,
  diagnostics: ScanDiagnostics,
): void {
  const [message, place] = [describeUnsupportedPolicy(policy), policy.locate?.('kind')]
  if (isError)
    diagnostics.addError(`${message}; --skip-kind ${getKind(policy)} leaves it out`, place)
  else diagnostics.notice('unsupported-policy', message, place)
}

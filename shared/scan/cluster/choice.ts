import type { ScanDiagnostics } from '../diagnostics.ts'
import type { ScanInput } from '../input.ts'
import type { ScanPolicy } from '../report.ts'

/** The policies that `only` and `skip` leave. A misspelled name is an error. */
export function choosePolicies(
  policies: readonly ScanPolicy[],
  { only = [], skip = [] }: ScanInput,
  diagnostics: ScanDiagnostics,
): ScanPolicy[] {
  const isNamed = ({ name, control }: ScanPolicy, names: readonly string[]) =>
    names.some((each) => each === name || each.toLowerCase() === control?.toLowerCase())
  for (const name of [...only, ...skip]) {
    if (policies.some((each) => isNamed(each, [name]))) continue
    diagnostics.addError(`no policy has the name or the control id ${JSON.stringify(name)}`)
  }
  const chosen = policies.filter(
    (each) => (only.length === 0 || isNamed(each, only)) && !isNamed(each, skip),
  )
  const left = policies.length - chosen.length
  if (left > 0)
    diagnostics.notice('info', `--only and --skip leave out ${left} of ${policies.length} policies`)
  return chosen
}

import { nameOf, objectAt, stringAt } from '../../chain/fields.ts'
import type { InputObject } from '../../chain/source.ts'
import type { ScanInput } from '../input.ts'
import type { ScanRemarks } from '../remarks.ts'
import type { ScanPolicy } from '../report.ts'
import { kindOf } from './kinds.ts'
import { controlOf } from './namesakes.ts'

/** Libraries have no common prefix for their annotations, so only the end of a key counts. */
export function describePolicy(input: InputObject): ScanPolicy {
  const annotations = objectAt(input.object, 'metadata', 'annotations')
  const annotated = (key: RegExp) =>
    stringAt(annotations, Object.keys(annotations).find((each) => key.test(each)) ?? '').trim()
  const control = controlOf(input)
  const description = annotated(/(^|\/)description$/)
  const url = annotated(/(^|\/)(controlUrl|url)$/)
  const severity = annotated(/(^|\/)severity$/)
  return {
    name: nameOf(input.object),
    kind: kindOf(input),
    ...(control && { control }),
    ...(description && { description }),
    ...(url && { url }),
    ...(severity && { severity }),
    place: input.locate?.('metadata.name'),
  }
}

/** The policies that `only` and `skip` leave. A misspelled name is a fault. */
export function chosenPolicies(
  policies: readonly ScanPolicy[],
  { only = [], skip = [] }: ScanInput,
  remarks: ScanRemarks,
): ScanPolicy[] {
  const isNamed = ({ name, control }: ScanPolicy, names: readonly string[]) =>
    names.some((each) => each === name || each.toLowerCase() === control?.toLowerCase())
  for (const name of [...only, ...skip]) {
    if (policies.some((each) => isNamed(each, [name]))) continue
    remarks.fault(`no policy has the name or the control id ${JSON.stringify(name)}`)
  }
  const chosen = policies.filter(
    (each) => (only.length === 0 || isNamed(each, only)) && !isNamed(each, skip),
  )
  const left = policies.length - chosen.length
  if (left > 0)
    remarks.notice('info', `--only and --skip leave out ${left} of ${policies.length} policies`)
  return chosen
}

import { counted } from '../../../numbers.ts'
import { isExpired } from '../../../policy/exemption.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isValidatingKind,
  policyId,
  policyKey,
} from '../../../policy/types.ts'
import type { Sample } from '../inspect/check/sample.ts'
import { listPodPolicies } from '../inspect/check/sampled-pod.ts'
import { note, type Problem } from '../inspect/problems.ts'
import type { Subject } from '../inspect/wanted.ts'

/** What the sample of running Pods shows of the policies and exceptions. `now` is epoch milliseconds. */
export function noteCoverage(subject: Subject & { now: number }, sample: Sample): Problem[] {
  const policies = listPodPolicies(subject)
  const audit = `\`countersign audit --cluster ${subject.cluster.name}\``
  return [...noteUnused(policies, sample, audit), ...noteEnded(subject, policies, sample, audit)]
}

function noteUnused(policies: readonly CompiledPolicy[], sample: Sample, audit: string): Problem[] {
  const { groups, idle, pods, seen } = sample
  if (pods === 0) return noteSelectors(policies, sample)
  const where = `${counted(pods, 'running Pod')} ${seen === 'all' ? 'that the webhooks cover' : 'in a sample'}`
  return policies
    .filter((each) => isImagePolicy(each) || isAboutPodsOnly(each))
    .filter((each) => !groups.some(({ policy }) => policy === policyId(each)))
    .map((policy) => {
      const isMatched =
        isImagePolicy(policy) && !idle.some((each) => policyId(each) === policyId(policy))
      const fields = isImagePolicy(policy)
        ? 'matchImageReferences, matchConstraints and matchConditions'
        : 'matchConstraints, matchConditions and exceptions'
      const check = `check its ${isMatched ? 'exceptions' : fields}`
      return note(
        'unused-policy',
        `policy ${policyKey(policy)} judges nothing in the ${where}`,
        seen === 'all' ? check : `run ${audit}, which reads all Pods, and ${check}`,
      )
    })
}

/** A typo in a selector leaves only namespaces without Pods. A new cluster gets no note. */
function noteSelectors(policies: readonly CompiledPolicy[], { elsewhere }: Sample): Problem[] {
  if (!elsewhere) return []
  return policies
    .filter(
      ({ matchConstraints }) => Object.keys(matchConstraints.namespaceSelector ?? {}).length > 0,
    )
    .map((policy) =>
      note(
        'unused-policy',
        `policy ${policyKey(policy)} judges nothing, because the Pods that were read run in namespaces that no webhook covers`,
        'check its namespaceSelector',
      ),
    )
}

/** The sample cannot tell whether a policy judges objects of other kinds. */
function isAboutPodsOnly({ kind, matchConstraints }: CompiledPolicy): boolean {
  return (
    isValidatingKind(kind) &&
    matchConstraints.resourceRules.every(({ resources }) =>
      resources.every((each) => each.split('/')[0] === 'pods'),
    )
  )
}

/** Where not all Pods were seen, the note stays until the exception is deleted. */
function noteEnded(
  { cluster, now }: Subject & { now: number },
  policies: readonly CompiledPolicy[],
  { ended, seen }: Sample,
  audit: string,
): Problem[] {
  const exceptions = policies
    .flatMap((policy) => policy.exceptions)
    .filter((each) => isExpired(each, now) && (cluster.exceptions?.includes(each.name) ?? true))
  const ends = new Map(exceptions.map(({ name, expiresAt = now }) => [name, expiresAt]))
  return [...ends].flatMap(([name, expiresAt]) => {
    const [first, ...others] = ended?.get(name) ?? []
    if (first === undefined && seen === 'all') return []
    const more =
      others.length > 0 ? ` and those of ${counted(others.length, 'other workload')}` : ''
    const effect = first
      ? `so it no longer exempts the running Pod ${first.name}${more}`
      : 'and not all Pods were read, so one may still depend on it'
    return note(
      'exception-ended',
      `exception ${name} ended at ${new Date(expiresAt).toISOString()}, ${effect}`,
      `run ${audit} to see what fails without it, then extend or delete the exception`,
    )
  })
}

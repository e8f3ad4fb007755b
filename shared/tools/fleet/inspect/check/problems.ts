import { denies } from '../../../../policy/decide.ts'
import { isDefaultDeny } from '../../../../policy/default-deny.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  policyId,
  policyKey,
} from '../../../../policy/types.ts'
import { selectPolicies } from '../../../webhook/cluster-options.ts'
import type { ProblemType } from '../problem-types.ts'
import { fail, note, type Problem, unknown } from '../problems.ts'
import type { DeployedCluster } from '../wanted.ts'
import { adviseOnError, adviseOnSeal, adviseOnSecret } from './advice.ts'
import type { CheckFinding, Evidence } from './findings.ts'
import { isRunning } from './question.ts'

/**
 * Turns these findings, which are some of `all`, into problems with their fixes. A finding that was
 * not tried gives no problem.
 */
export function describeFindings(
  findings: readonly CheckFinding[],
  subject: DeployedCluster,
  all = findings,
): Problem[] {
  const { deployment, cluster, hash } = subject
  const policies = selectPolicies(deployment, cluster, hash).filter(({ autogen }) => !autogen)
  const problems = findings.flatMap((finding) => {
    const [first] = finding.evidence
    if (first === undefined || isExplainedByKey(finding, all)) return []
    if (finding.type === 'seal' || finding.type === 'secret')
      return describeSealOrSecretFinding(finding, first, policies, subject)
    const policy = policies.find((each) => policyId(each) === finding.name)
    if (policy === undefined) return []
    const level = isEnforced(policy, subject) ? getLevel(finding) : note
    const problem = level(...describePolicyFinding(finding, first, policy, subject))
    return { ...problem, policies: [policyKey(policy)] }
  })
  // A Pod with images of two registries is in the findings of both.
  return [...new Map(problems.map((each) => [each.level + each.message, each])).values()]
}

function getLevel({ state, isLimited }: CheckFinding): typeof note {
  if (isLimited) return unknown
  return state === 'fails' || state === 'rejects-all' ? fail : note
}

function isEnforced(policy: CompiledPolicy, { cluster }: DeployedCluster): boolean {
  return cluster.mode !== 'audit' && denies(policy)
}

/** True if the policy fails only because its key cannot be read, which is reported by itself. */
function isExplainedByKey({ type, name, evidence }: CheckFinding, all: readonly CheckFinding[]) {
  const codes = all
    .filter((each) => each.type === 'key' && each.name === name)
    .flatMap((each) => each.evidence.map(({ code }) => code))
  return type === 'policy' && evidence.every(({ code }) => codes.includes(code))
}

/** Names the one function that has failed, or both. */
function nameFunctions({ evidence }: CheckFinding): string {
  const [phase, other] = new Set(evidence.map((each) => each.phase))
  return other === undefined ? `the ${phase} function` : 'the functions'
}

function describeSealOrSecretFinding(
  finding: CheckFinding,
  first: Evidence,
  policies: readonly CompiledPolicy[],
  subject: DeployedCluster,
): Problem {
  const { config } = subject.deployment
  const isSeal = finding.type === 'seal'
  const affected = isSeal ? policies.filter(isImagePolicy) : policies
  const level = affected.some((policy) => isEnforced(policy, subject)) ? fail : note
  // The validate function verifies the images again if it cannot open a seal, unless
  // `outcomes.onMissing` is `deny`.
  if (isSeal && first.state === 'ok')
    return (config.outcomes.onMissing === 'deny' ? level : note)(
      'key-fails',
      'the functions or their replicas have different sealing keys, so validate cannot verify the seals of mutate',
      'give all of them the same value for each secret of outcomes.key, and restart them',
    )
  const who = nameFunctions(finding)
  return isSeal
    ? level('key-fails', `${who} cannot use the sealing key`, adviseOnSeal(first, config))
    : level(
        'secret-fails',
        `${who} cannot read the stored variable ${finding.name}`,
        adviseOnSecret(first, config),
      )
}

function describePolicyFinding(
  finding: CheckFinding,
  first: Evidence,
  policy: CompiledPolicy,
  subject: DeployedCluster,
): [type: ProblemType, message: string, fix: string] {
  const { type, state, registry, evidence } = finding
  const name = `${isImagePolicy(policy) ? 'policy' : policy.kind} ${policyKey(policy)}`
  const why = first.message ?? first.code ?? '`countersign audit` shows the error'
  const pod = isRunning(first.answer.pod) ? `Pod ${first.answer.pod.name}` : 'the test Pod'
  const advice = adviseOnError(first, policy, subject)
  const who = nameFunctions(finding)
  if (type === 'key')
    return [
      'key-fails',
      `${name} cannot verify, because ${who} cannot use the key of attestor ${first.attestor}: ${why}`,
      advice,
    ]
  if (type === 'rewrite' && first.answer.pod.rewrites) {
    const [{ from, to, policies }] = first.answer.pod.rewrites
    const mutating = `MutatingPolicy ${policies.join(' or ')}`
    const isMissing = first.state === 'rejected' || first.cause === 'image-not-found'
    return [
      'rewrite-fails',
      `${mutating} ${from ? `rewrites ${from} to` : 'adds the image'} ${to}, so the replacement of ${pod} would fail ${name}: ${why}`,
      `correct ${mutating} and deploy; if the new image name is right, ${isMissing ? 'copy the image there with its signatures' : advice}`,
    ]
  }
  if (first.code === 'REGISTRY_REFUSED')
    return ['registry-fails', `${name} cannot verify ${pod}: ${why}`, advice]
  if (type === 'registry')
    return [
      'registry-fails',
      `${name} cannot verify ${pod}, because ${who} cannot read from ${first.host ?? registry} (${why})`,
      advice,
    ]
  const tried =
    evidence.length === 1
      ? `${pod}, the only one that was tried`
      : `all ${evidence.length} workloads that were tried, such as ${pod}`
  if (evidence.every((each) => each.state === 'error')) {
    const doubt = state === 'doubtful' ? 'if your Pods get this error too, ' : ''
    return ['policy-fails', `${name} ends in an error for ${tried}: ${why}`, doubt + advice]
  }
  const audit = `\`countersign audit --cluster ${subject.cluster.name}\``
  if (policy.isBlock)
    return [
      'policy-rejects',
      `${name} blocks an image of ${pod}, which still runs`,
      `give each workload that ${audit} lists another release`,
    ]
  // A default-deny policy has no attestors, and passes whatever the signers' policies verify.
  const correct = isDefaultDeny(policy)
    ? "add or correct the policy of the images' signer, with Deny, and deploy"
    : `correct ${isImagePolicy(policy) ? 'the attestors or attestations' : 'the policy'} in ${policy.source} and deploy`
  if (state === 'rejects-some')
    return [
      'policy-rejects',
      `${name} rejects ${pod}, which was verified when it was created: ${why}`,
      `if that is not intended, ${correct}; ${audit} lists all such workloads`,
    ]
  return [
    'policy-rejects',
    `${name} rejects ${tried}: ${why}`,
    state === 'doubtful'
      ? `run ${audit}, which lists what fails`
      : `${correct}, or ${nameOtherFix(policy)} that ${audit} lists`,
  ]
}

function nameOtherFix(policy: CompiledPolicy): string {
  if (isDefaultDeny(policy)) return 'exempt the images'
  return isImagePolicy(policy) ? 'sign the images' : 'fix the workloads'
}

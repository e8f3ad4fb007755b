import { createPolicySelector } from '../../../engine/selection.ts'
import { denies } from '../../../policy/decide.ts'
import { isDefaultDeny } from '../../../policy/default-deny.ts'
import { withoutStandIns } from '../../../policy/digest-reads.ts'
import { isPolicyKind } from '../../../policy/document/kinds.ts'
import { withoutIndex } from '../../../policy/policy-index.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isMutatingKind,
  isValidatingKind,
  policyKey,
  policyKeys,
} from '../../../policy/types.ts'
import { kyvernoPolicyKey } from '../../apiserver/input/kyverno-policies.ts'
import type { InputObject, InputPlace } from '../../apiserver/source.ts'
import { describePolicy } from '../describe.ts'
import type { JudgedRequest, KyvernoJudge, PolicyJudgement } from '../ports.ts'
import type { ScanFinding, ScanPolicy } from '../report.ts'
import { loadDocuments } from './documents.ts'
import { findImageFields } from './fields.ts'
import {
  admitImages,
  type PinnedImages,
  type RequestOutcomes,
  type ScanDeployment,
} from './request.ts'
import type { KyvernoSettings, PolicyCheck } from './types.ts'
import { getWebhooks } from './webhooks.ts'

const JSON_MODE =
  'evaluation.mode is JSON, so it applies to no admission request; countersign test runs it'
const UNMATCHED = 'its matchConstraints do not cover the request'

/** The kinds that share webhooks and a set of names. */
interface PolicyFamily {
  isOwnKind(kind: string): boolean
  /** Goes before a name in the report that a policy of another kind has taken. */
  prefix: string
  isLeftOut(policy: ScanPolicy): boolean
}

type ScanEngine = Omit<ScanDeployment, 'webhooks'>
type LoadedFamily = Awaited<ReturnType<typeof loadFamily>>

/** Evaluates requests as the functions would if deployed with these policies and exceptions. */
export async function createKyvernoJudge(
  documents: readonly InputObject[],
  settings: KyvernoSettings,
): Promise<KyvernoJudge> {
  const { choice } = settings
  const families: LoadedFamily[] = []
  async function add(family: PolicyFamily): Promise<LoadedFamily> {
    const names = families.flatMap(({ policies }) => policies.map(({ name }) => name))
    const taken = new Set([...(choice?.takenNames ?? []), ...names])
    const loaded = await loadFamily(documents, settings, family, taken)
    families.push(loaded)
    return loaded
  }
  const addIfGiven = (family: PolicyFamily) =>
    documents.some(({ object }) => family.isOwnKind(String(object.kind))) ? add(family) : undefined
  const images = await add({
    isOwnKind: (kind) => isPolicyKind(kind) && isImagePolicy({ kind }),
    prefix: '',
    isLeftOut: () => false,
  })
  const validating = await addIfGiven({
    isOwnKind: isValidatingKind,
    prefix: 'vpol:',
    isLeftOut: (policy) => choice?.isChosen(policy) === false,
  })
  const mutating = await addIfGiven({
    isOwnKind: isMutatingKind,
    prefix: 'mpol:',
    isLeftOut: (policy) => choice?.isSkipped(policy) === true,
  })
  const deployed = families.flatMap((family) => family.deployed)
  settings.services?.usePolicies?.(deployed)
  // A scan reports each policy, and which fields of the manifest it has read.
  const select = createPolicySelector(withoutIndex(deployed))
  const engine = { settings, select }
  const judgeImages = createJudge(images, engine, admitImages)
  const judgeOthers =
    validating && createJudge(validating, engine, (await import('./validating.ts')).admitValidating)
  return {
    hasRegistry: settings.services !== undefined,
    policies: families.flatMap(({ policies }) => policies),
    errors: families.flatMap(({ errors }) => errors),
    notices: families.flatMap(({ notices }) => notices),
    mutate: mutating && (await createMutator(mutating, engine)),
    async judge(asked) {
      const { pins, ...first } = await judgeImages(asked)
      const { judgements = [] } = (await judgeOthers?.(asked, pins)) ?? {}
      return { ...first, judgements: [...first.judgements, ...judgements] }
    },
  }
}

async function loadFamily(
  documents: readonly InputObject[],
  settings: KyvernoSettings,
  { isOwnKind, prefix, isLeftOut }: PolicyFamily,
  taken: ReadonlySet<string>,
) {
  const getName = (key: string) => (taken.has(key) ? `${prefix}${key}` : key)
  const describe = (input: InputObject): ScanPolicy => ({
    ...describePolicy(input),
    name: getName(kyvernoPolicyKey(input, settings.load.defaultNamespace)),
  })
  const leftOut = new Map<string, ScanPolicy>()
  const chosen = documents.filter((input) => {
    const policy = describe(input)
    if (!isOwnKind(policy.kind) || !isLeftOut(policy)) return true
    leftOut.set(policy.name, policy)
    return false
  })
  const { policies, written, errors, notices } = await loadDocuments(chosen, isOwnKind, settings)
  const deployed = policies.filter(({ mode }) => mode !== 'JSON')
  const deployedKeys = new Set(policyKeys(deployed))
  const webhooks = await getWebhooks(deployed, settings.cluster)
  // As in a denial, default deny comes last, since it may only repeat that a signer's policy has failed.
  const last = new Set(policyKeys(deployed.filter(isDefaultDeny)))
  const reporters = [...written]
    .sort(([a], [b]) => Number(last.has(a)) - Number(last.has(b)))
    .map(([key, input]) =>
      createReporter({ key, getName, input, isDeployed: deployedKeys.has(key) }, settings),
    )
  const described = [...[...written.values()].map(describe), ...leftOut.values()]
  return { policies: described, errors, notices, deployed, webhooks, reporters, getName }
}

function createJudge(
  { webhooks, reporters, getName }: LoadedFamily,
  engine: ScanEngine,
  admit: (
    asked: JudgedRequest,
    deployment: ScanDeployment,
    pins?: PinnedImages,
  ) => Promise<RequestOutcomes>,
) {
  return async (
    asked: JudgedRequest,
    pins?: PinnedImages,
  ): Promise<{ judgements: PolicyJudgement[] } & Omit<RequestOutcomes, 'outcomes'>> => {
    const due = reporters.filter(({ name }) => asked.asks(name))
    if (due.length === 0) return { judgements: [] }
    const asks = (key: string) => asked.asks(getName(key))
    const { outcomes, ...pinning } = await admit({ ...asked, asks }, { ...engine, webhooks }, pins)
    return { judgements: reportAll(due, outcomes), ...pinning }
  }
}

async function createMutator(
  { webhooks, reporters }: LoadedFamily,
  engine: ScanEngine,
): Promise<KyvernoJudge['mutate']> {
  const { admitMutating } = await import('./mutating.ts')
  const deployment = { ...engine, webhooks }
  return async (asked, reinvocation) => {
    const { outcomes, ...mutation } = await admitMutating(asked, deployment, reinvocation)
    return { judgements: reportAll(reporters, outcomes), ...mutation }
  }
}

function reportAll(
  reporters: LoadedFamily['reporters'],
  outcomes: RequestOutcomes['outcomes'],
): PolicyJudgement[] {
  const byKey = new Map(outcomes.map((each) => [policyKey(each.policy), each]))
  const judgements: PolicyJudgement[] = []
  for (const { key, report } of reporters) judgements.push(...report(byKey.get(key)))
  return judgements
}

interface ReportedPolicy {
  key: string
  /** Gives the name under which the report has a policy. */
  getName(key: string): string
  input: InputObject
  isDeployed: boolean
}

/** Turns one policy's outcomes into judgements. What thousands of objects share is made once. */
function createReporter(
  { key, getName, input, isDeployed }: ReportedPolicy,
  settings: KyvernoSettings,
) {
  const policy = getName(key)
  const passed: PolicyJudgement[] = [{ verdict: 'pass', policy }]
  const unmatched: PolicyJudgement[] = [
    { verdict: 'skip', policy, reason: isDeployed ? UNMATCHED : JSON_MODE },
  ]
  const places = new Map<string, InputPlace | undefined>()
  function locate(check: string): InputPlace | undefined {
    if (!places.has(check))
      places.set(check, input.locate?.(`spec.${check.replace(/]$/, '].expression')}`))
    return places.get(check)
  }
  function report(found: RequestOutcomes['outcomes'][number] | undefined): PolicyJudgement[] {
    if (found === undefined) return unmatched
    const { coverage, notes } = found.outcome
    const judgements = toJudgements(found)
    return coverage || notes ? judgements.map((each) => ({ ...each, coverage, notes })) : judgements
  }
  function toJudgements(found: RequestOutcomes['outcomes'][number]): PolicyJudgement[] {
    const { outcome, request } = found
    if ('skipped' in outcome) {
      const { skipped: reason, condition, leftOutBy } = outcome
      return [{ verdict: 'skip', policy, reason, condition, leftOutBy }]
    }
    if (outcome.isExempt) return [{ verdict: 'pass', policy, isExempt: true }]
    if (outcome.checks.length === 0) return passed
    return outcome.checks.map(({ status, check, message, fault, images, fields, sameCauseAs }) => ({
      verdict: getVerdict(status, found.policy, settings),
      policy,
      check,
      checkPlace: locate(check),
      message: withoutStandIns(message),
      fault,
      sameCauseAs: sameCauseAs?.map(getName),
      fields: fields ?? findImageFields(images, request),
    }))
  }
  return { key, name: policy, report }
}

function getVerdict(
  status: PolicyCheck['status'],
  policy: CompiledPolicy,
  { cluster }: KyvernoSettings,
): ScanFinding['verdict'] {
  if (status === 'unknown') return 'unknown'
  return status === 'failed' && denies(policy) && cluster?.mode !== 'audit' ? 'fail' : 'warn'
}

import { createPolicySelector } from '../../../engine/selection.ts'
import { isPolicyKind } from '../../../policy/document/kinds.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isValidatingKind,
  policyKey,
  policyKeys,
} from '../../../policy/types.ts'
import { imagePolicyKey } from '../../apiserver/input/image-policies.ts'
import type { InputObject, InputPlace } from '../../apiserver/source.ts'
import { describePolicy } from '../describe.ts'
import type { ImageJudge, JudgedRequest, PolicyJudgement } from '../ports.ts'
import type { ScanFinding, ScanPolicy } from '../report.ts'
import { loadDocuments } from './documents.ts'
import { findImageFields } from './fields.ts'
import { withoutStandIns } from './pinning.ts'
import { admitImages, type ImageDeployment, type RequestOutcomes } from './request.ts'
import type { ImageCheck, ImageSettings } from './types.ts'
import { getWebhooks } from './webhooks.ts'

const JSON_MODE =
  'evaluation.mode is JSON, so it applies to no admission request; countersign test runs it'
const UNMATCHED = 'its matchConstraints do not cover the request'

/** The kinds that share webhooks and a set of names, and how a request gets through them. */
interface PolicyFamily {
  isOwnKind(kind: string): boolean
  admit(asked: JudgedRequest, deployment: ImageDeployment): Promise<RequestOutcomes>
  /** A policy's name in the report. */
  getName(key: string): string
}

/** Evaluates requests as the functions would if deployed with these policies and exceptions. */
export async function createImageJudge(
  documents: readonly InputObject[],
  settings: ImageSettings,
): Promise<ImageJudge> {
  const images = await createFamilyJudge(documents, settings, {
    isOwnKind: (kind) => isPolicyKind(kind) && isImagePolicy({ kind }),
    admit: admitImages,
    getName: (key) => key,
  })
  if (!documents.some(({ object }) => isValidatingKind(String(object.kind)))) return images
  const { choice, load } = settings
  const taken = new Set([...(choice?.takenNames ?? []), ...images.policies.map(({ name }) => name)])
  const getName = (key: string) => (taken.has(key) ? `vpol:${key}` : key)
  const leftOut = new Map<string, ScanPolicy>()
  const chosen = documents.filter((input) => {
    const name = getName(imagePolicyKey(input, load.defaultNamespace))
    const policy = { ...describePolicy(input), name }
    if (!isValidatingKind(policy.kind) || choice?.isChosen(policy) !== false) return true
    leftOut.set(name, policy)
    return false
  })
  const others = await createFamilyJudge(chosen, settings, {
    isOwnKind: isValidatingKind,
    admit: (await import('./validating.ts')).admitValidating,
    getName,
  })
  return {
    policies: [...images.policies, ...others.policies, ...leftOut.values()],
    errors: [...images.errors, ...others.errors],
    notices: [...images.notices, ...others.notices],
    async judge(asked) {
      const first = await images.judge(asked)
      // Validating webhooks get the object with the digests that mutate adds.
      const request = first.pinned ? { ...asked.request, object: first.pinned } : asked.request
      const { judgements } = await others.judge({ ...asked, request })
      return { ...first, judgements: [...first.judgements, ...judgements] }
    },
  }
}

async function createFamilyJudge(
  documents: readonly InputObject[],
  settings: ImageSettings,
  { isOwnKind, admit, getName }: PolicyFamily,
): Promise<ImageJudge> {
  const { policies, written, errors, notices } = await loadDocuments(documents, isOwnKind, settings)
  const deployed = policies.filter(({ mode }) => mode !== 'JSON')
  const deployedKeys = new Set(policyKeys(deployed))
  const deployment = {
    settings,
    webhooks: await getWebhooks(deployed, settings.cluster),
    select: createPolicySelector(deployed),
  }
  const reporters = [...written].map(([key, input]) =>
    createReporter({ key, name: getName(key), input, isDeployed: deployedKeys.has(key) }, settings),
  )
  return {
    policies: [...written].map(([key, input]) => ({
      ...describePolicy(input),
      name: getName(key),
    })),
    errors,
    notices,
    async judge(asked) {
      const due = reporters.filter(({ name }) => asked.asks(name))
      if (due.length === 0) return { judgements: [] }
      const asks = (key: string) => asked.asks(getName(key))
      const { outcomes, ...pinning } = await admit({ ...asked, asks }, deployment)
      const byKey = new Map(outcomes.map((each) => [policyKey(each.policy), each]))
      const judgements: PolicyJudgement[] = []
      for (const { key, report } of due) judgements.push(...report(byKey.get(key)))
      return { judgements, ...pinning }
    },
  }
}

interface ReportedPolicy {
  key: string
  name: string
  input: InputObject
  isDeployed: boolean
}

/** Turns one policy's outcomes into judgements. What thousands of objects share is made once. */
function createReporter({ key, name, input, isDeployed }: ReportedPolicy, settings: ImageSettings) {
  const policy = name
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
    const { outcome, request } = found
    if ('skipped' in outcome)
      return [{ verdict: 'skip', policy, reason: outcome.skipped, condition: outcome.condition }]
    if (outcome.checks.length === 0) return passed
    return outcome.checks.map(({ status, check, message, fault, images, fields }) => ({
      verdict: getVerdict(status, found.policy, settings),
      policy,
      check,
      checkPlace: locate(check),
      message: withoutStandIns(message),
      fault,
      fields: fields ?? findImageFields(images, request),
    }))
  }
  return { key, name, report }
}

function getVerdict(
  status: ImageCheck['status'],
  { validationActions }: CompiledPolicy,
  { cluster }: ImageSettings,
): ScanFinding['verdict'] {
  if (status === 'unknown') return 'unknown'
  return status === 'failed' && validationActions.includes('Deny') && cluster?.mode !== 'audit'
    ? 'fail'
    : 'warn'
}

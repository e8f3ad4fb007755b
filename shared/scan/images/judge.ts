import type { InputObject } from '../../apiserver/source.ts'
import { createPolicySelector } from '../../engine/selection.ts'
import { type CompiledPolicy, policyKey, policyKeys } from '../../policy/types.ts'
import { describePolicy } from '../describe.ts'
import type { ImageJudge, PolicyJudgement } from '../ports.ts'
import type { ScanFinding } from '../report.ts'
import { loadDocuments } from './documents.ts'
import { findImageFields } from './fields.ts'
import { withoutStandIns } from './pinning.ts'
import { admitImages } from './request.ts'
import type { ImageCheck, ImageSettings } from './types.ts'
import { getWebhooks } from './webhooks.ts'

const JSON_MODE =
  'evaluation.mode is JSON, so it applies to no admission request; countersign test runs it'
const UNMATCHED = 'its matchConstraints do not cover the request'

/** Evaluates requests as the functions would if deployed with these policies and exceptions. */
export async function createImageJudge(
  documents: readonly InputObject[],
  settings: ImageSettings,
): Promise<ImageJudge> {
  const { policies, written, errors } = await loadDocuments(documents, settings)
  const deployed = policies.filter(({ mode }) => mode !== 'JSON')
  const deployedKeys = new Set(policyKeys(deployed))
  const deployment = {
    settings,
    webhooks: await getWebhooks(deployed, settings.cluster),
    select: createPolicySelector(deployed),
  }
  return {
    policies: [...written].map(([name, input]) => ({ ...describePolicy(input), name })),
    errors,
    async judge(asked) {
      const keys = [...written.keys()].filter((key) => asked.asks(key))
      if (keys.length === 0) return { judgements: [] }
      const { outcomes, ...pinning } = await admitImages(asked, deployment)
      const byKey = new Map(outcomes.map((each) => [policyKey(each.policy), each]))
      const judgements = keys.flatMap((policy): PolicyJudgement[] => {
        const found = byKey.get(policy)
        if (found === undefined)
          return [
            { verdict: 'skip', policy, reason: deployedKeys.has(policy) ? UNMATCHED : JSON_MODE },
          ]
        const { outcome, request } = found
        if ('skipped' in outcome) return [{ verdict: 'skip', policy, reason: outcome.skipped }]
        if (outcome.checks.length === 0) return [{ verdict: 'pass', policy }]
        return outcome.checks.map(({ status, check, message, images }) => ({
          verdict: getVerdict(status, found.policy, settings),
          policy,
          check,
          checkPlace: written.get(policy)?.locate?.(`spec.${check.replace(/]$/, '].expression')}`),
          message: withoutStandIns(message),
          fields: findImageFields(images, request),
        }))
      })
      return { judgements, ...pinning }
    },
  }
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

import { ANY_ATTESTATION } from '../../../policy/default-deny.ts'
import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import { listAffectedByDefaults, OLDER_DEFAULTS_MAY_ADMIT } from '../../older-defaults.ts'
import { admitImages, type RequestOutcomes } from './request.ts'
import { NO_CONFIG, type PolicyCheck } from './types.ts'
import { getWebhooks } from './webhooks.ts'

type Outcome = RequestOutcomes['outcomes'][number]

/**
 * Returns `admitImages` for a scan without a config. It adds a remark to each image that default
 * deny fails, but might pass in a project with older `defaults`.
 */
export async function createAdmitWithoutConfig(
  policies: readonly CompiledPolicy[],
): Promise<typeof admitImages> {
  const affected = listAffectedByDefaults(policies)
  if (affected.size === 0) return admitImages
  const cluster = { ...NO_CONFIG, ...ANY_ATTESTATION }
  const webhooks = await getWebhooks(policies, cluster)
  const isFailing = (each: Outcome) =>
    affected.has(policyKey(each.policy)) && listFailed(each).length > 0
  return async (asked, deployment) => {
    const result = await admitImages(asked, deployment)
    if (!result.outcomes.some(isFailing)) return result
    const settings = { ...deployment.settings, cluster }
    const older = await admitImages(asked, { ...deployment, settings, webhooks })
    const outcomes = result.outcomes.map((each) =>
      isFailing(each) ? withRemarks(each, older.outcomes) : each,
    )
    return { ...result, outcomes }
  }
}

function listFailed({ outcome }: Outcome): PolicyCheck[] {
  return 'checks' in outcome ? outcome.checks.filter(({ status }) => status === 'failed') : []
}

function withRemarks(found: Outcome, older: readonly Outcome[]): Outcome {
  const { outcome } = found
  if (!('checks' in outcome)) return found
  const getKey = ({ check, images }: PolicyCheck) => [check, ...images].join()
  const alsoFailed = new Set(
    older
      .filter(({ policy }) => policy === found.policy)
      .flatMap(listFailed)
      .map(getKey),
  )
  const checks = outcome.checks.map((each) =>
    each.status === 'failed' && !alsoFailed.has(getKey(each))
      ? { ...each, message: `${each.message}; ${OLDER_DEFAULTS_MAY_ADMIT}` }
      : each,
  )
  return { ...found, outcome: { ...outcome, checks } }
}

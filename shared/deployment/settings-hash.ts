import { toHex, utf8 } from '../bytes.ts'
import { canonicalJson } from '../json.ts'
import type { HashPort } from '../ports.ts'
import type { ClusterConfig, Config } from './config.ts'

/**
 * A hash of the settings, apart from policies and mode, that decide who may call as this cluster and
 * what is admitted. It leaves out what a build or the chart rewrites, such as files and pinned keys.
 */
export function hashSettings(config: Config, cluster: ClusterConfig, hash: HashPort): string {
  const { tokens, bearer, cidrs, mtls, notAfter, pin, limits, imageReview, api } = cluster
  const { staleWebhooks, outcomes, registries, revocation, http, policyBundle } = config
  const { noReferrersApi } = registries
  const settings = [
    { tokens, bearer, cidrs, mtls, notAfter, pin, limits },
    { reviewed: imageReview && (imageReview.policies ?? true), api: api?.server },
    { staleWebhooks, onMissing: outcomes.onMissing, revocation, http, noReferrersApi },
    [registries.allow, registries.plainHttp, registries.mirrors, registries.credentials],
    [policyBundle?.onUnavailable, policyBundle?.minSequence],
  ]
  const text = canonicalJson(JSON.parse(JSON.stringify(settings)))
  return toHex(hash.sha256(utf8(text))).slice(0, 12)
}

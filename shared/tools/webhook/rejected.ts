import type { Prepared } from './entries.ts'
import { PLATFORMS } from './platforms.ts'
import { type Resource, toWebhookRules } from './rules.ts'
import { describePolicy, getForms, mutates } from './sources.ts'
import type { WebhookNote, WebhookOptions, WebhookRule } from './types.ts'

// Names the policies whose webhooks the cluster's platform would refuse to store.

/** False if the platform refuses every MutatingWebhookConfiguration, or may, in an unknown version. */
export function acceptsMutating({ platform, minor = 0 }: WebhookOptions): boolean {
  return minor >= ((platform && PLATFORMS[platform].firstMutatingMinor) ?? 0)
}

/** `mutating` are those of the policies that get a mutating webhook. */
export function findRejected(
  policies: readonly Prepared[],
  mutating: readonly Prepared[],
  options: WebhookOptions,
): WebhookNote[] {
  if (options.platform === undefined) return []
  const { title, rejected, firstMutatingMinor } = PLATFORMS[options.platform]
  const unsupported = (acceptsMutating(options) ? [] : mutating).map(({ source }) => ({
    path: describePolicy(source),
    message: explainNoMutating(title, `1.${firstMutatingMinor}`, options, mutates(source)),
  }))
  const matching = (rejected?.phase === 'mutate' ? mutating : policies).flatMap(({ source }) => {
    const rules = toWebhookRules(getForms(source))
    const named = (rejected?.resources ?? []).filter((each) => namesResource(rules, each))
    if (named.length === 0) return []
    const resources = named.map(({ resource }) => resource).join(', ')
    const message = `${title} rejects ${rejected?.phase ? 'mutating ' : ''}webhooks whose rules match ${resources}, even by a wildcard: list other resources in resourceRules, or leave the policy out of this cluster's policies`
    return [{ path: describePolicy(source), message }]
  })
  return [...unsupported, ...matching]
}

function explainNoMutating(
  title: string,
  version: string,
  { minor, onMissing }: WebhookOptions,
  isMutating: boolean,
): string {
  const upgrade =
    minor === undefined
      ? `set the cluster's kubernetes if it has ${version} or later`
      : "upgrade the cluster and set the cluster's kubernetes"
  const settings = `validationConfigurations.mutateDigest: false${onMissing === 'deny' ? ' and outcomes.onMissing: verify' : ''}`
  const otherwise = isMutating
    ? "leave the policy out of this cluster's policies"
    : `name images by digest and set ${settings}, which also ends the policy's pinning in your other clusters`
  return `needs a mutating webhook, which ${title} refuses before Kubernetes ${version}: ${upgrade}, or ${otherwise}`
}

/** Platforms look at groups and resources alone, and count a subresource as its resource. */
function namesResource(rules: readonly WebhookRule[], { group, resource }: Resource): boolean {
  return rules.some(
    ({ apiGroups, resources }) =>
      apiGroups.some((each) => each === '*' || each === group) &&
      resources.some((entry) => ['*', resource].includes(entry.split('/')[0] ?? '')),
  )
}

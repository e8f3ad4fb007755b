import type { Phase } from '#shared/admission/response.ts'
import type { JsonObject } from '#shared/json.ts'

/** One entry of a webhook configuration, as far as a call needs it. */
export interface CalledWebhook {
  /** `webhooks[].name`, such as `validate.countersign.dev`. */
  name: string
  /** `clientConfig.url`. */
  url: string
  timeoutSeconds?: number
  failurePolicy?: 'Fail' | 'Ignore'
  /** Mutating webhooks only. */
  reinvocationPolicy?: 'Never' | 'IfNeeded'
}

/** A configuration whose webhooks are called for every request. `ca` is PEM. */
export function catchAll(phase: Phase, webhooks: readonly CalledWebhook[], ca = ''): JsonObject {
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: phase === 'mutate' ? 'MutatingWebhookConfiguration' : 'ValidatingWebhookConfiguration',
    metadata: { name: 'local' },
    webhooks: webhooks.map(({ url, ...settings }) => ({
      ...settings,
      clientConfig: { url, caBundle: btoa(ca) },
      rules: [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*/*'] }],
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
    })),
  }
}

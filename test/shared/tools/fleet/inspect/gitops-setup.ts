import type { JsonObject } from '#shared/json.ts'

const SERVER_SIDE = '--server-side --force-conflicts --field-manager'
const ARGO = {
  annotations: {
    'argocd.argoproj.io/tracking-id':
      'hooks:admissionregistration.k8s.io/MutatingWebhookConfiguration:/shared.example.com',
  },
}
const fromFlux = (group: string) => ({
  labels: { [`${group}/name`]: 'hooks', [`${group}/namespace`]: 'flux-system' },
})

/** The flags with which kubectl applies as each tool does, and the metadata that the tool adds. */
export const TOOLS = {
  Flux: {
    flags: `${SERVER_SIDE}=kustomize-controller`,
    marks: fromFlux('kustomize.toolkit.fluxcd.io'),
  },
  'Helm on the server': {
    flags: `${SERVER_SIDE}=helm-controller`,
    marks: fromFlux('helm.toolkit.fluxcd.io'),
  },
  'Argo CD on the server': { flags: `${SERVER_SIDE}=argocd-controller`, marks: ARGO },
  'Argo CD on the client': { flags: '--field-manager=argocd-controller', marks: ARGO },
}

/** A webhook with all defaults and no rules, so that nothing calls it. */
function webhook(name: string, conditions: string[] = [], client: JsonObject = {}): JsonObject {
  const matchConditions = conditions.map((each) => ({ name: each, expression: 'true' }))
  return {
    name: `${name}.example.com`,
    clientConfig: { url: 'https://127.0.0.1:1', ...client },
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    failurePolicy: 'Ignore',
    matchPolicy: 'Equivalent',
    reinvocationPolicy: 'Never',
    timeoutSeconds: 10,
    namespaceSelector: {},
    objectSelector: {},
    ...(conditions.length > 0 && { matchConditions }),
  }
}

/** What a sync has written, what the tool applies afterwards, and what the files have in the end. */
export const SYNCED = [
  webhook('first'),
  webhook('old'),
  webhook('kept', ['new', 'old'], { caBundle: 'Y2E=' }),
  webhook('last'),
]
export const WANTED = [webhook('first'), webhook('kept', ['new']), webhook('last')]
export const COMMITTED = [...WANTED, webhook('committed')]

export function configuration(webhooks: JsonObject[], marks: JsonObject = {}): JsonObject {
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'MutatingWebhookConfiguration',
    metadata: { name: 'shared.example.com', ...marks },
    webhooks,
  }
}

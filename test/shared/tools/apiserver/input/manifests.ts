import { stringify } from 'yaml'

const ADMISSION = 'admissionregistration.k8s.io/v1'

export function yamlOf(...objects: object[]): string {
  return objects.map((each) => stringify(each, { aliasDuplicateObjects: false })).join('---\n')
}

export function manifest(apiVersion: string, kind: string, name: string, fields: object = {}) {
  return { apiVersion, kind, metadata: { name }, ...fields }
}

export const TEMPLATE = {
  metadata: { labels: { app: 'web' } },
  spec: { containers: [{ name: 'web', image: 'registry.example.com/web:1' }] },
}

export function workload(kind: string, spec: object = {}) {
  const selector = { matchLabels: TEMPLATE.metadata.labels }
  return manifest('apps/v1', kind, 'web', { spec: { selector, template: TEMPLATE, ...spec } })
}

export const POD = manifest('v1', 'Pod', 'web', { spec: TEMPLATE.spec })
export const DEPLOYMENT = workload('Deployment')

function rulesFor(resources: string[]) {
  return [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources }]
}

type Webhook = { name: string; resources?: string[] } & Record<string, unknown>

/** A configuration whose webhooks are, unless they say otherwise, about Pods and behind a Service. */
export function webhooks(phase: 'Mutating' | 'Validating', ...entries: Webhook[]) {
  return manifest(ADMISSION, `${phase}WebhookConfiguration`, 'hooks', {
    webhooks: entries.map(({ name, resources = ['pods'], ...fields }) => ({
      name,
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      clientConfig: { service: { namespace: 'mesh', name: 'injector' } },
      rules: rulesFor(resources),
      ...fields,
    })),
  })
}

/** A ValidatingAdmissionPolicy with one validation, and a binding that denies. */
export function boundPolicy(resource: string, expression: string, policy = {}, binding = {}) {
  const matchConstraints = { resourceRules: rulesFor([resource]) }
  return [
    manifest(ADMISSION, 'ValidatingAdmissionPolicy', 'rule', {
      spec: { matchConstraints, validations: [{ expression }], ...policy },
    }),
    manifest(ADMISSION, 'ValidatingAdmissionPolicyBinding', 'everywhere', {
      spec: { policyName: 'rule', validationActions: ['Deny'], ...binding },
    }),
  ]
}

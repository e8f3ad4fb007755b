import { policyDocument } from '#test/shared/policy/documents.ts'
import { about, policy } from './scanned.ts'

export const PRIVILEGED = { securityContext: { privileged: true } }
export const UNPRIVILEGED =
  'object.spec.containers.all(c, !has(c.securityContext) || c.securityContext.privileged == false)'

export const onPods = (expression = UNPRIVILEGED) => policy('p', expression, about(['pods']))

/** An image policy that needs no registry. */
export const OWN_IMAGES = policyDocument(
  {
    validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
    validations: [{ expression: "images.containers.all(i, i.startsWith('good.test/'))" }],
  },
  'p',
)

/** `type` is an `apiVersion` and a kind, with a space between them. */
export function resource(type: string, spec: object = {}, namespace = 'shop') {
  const [apiVersion, kind] = type.split(' ')
  return { apiVersion, kind, metadata: { name: 'web', namespace }, spec }
}

export function template(container: object = {}) {
  const containers = [{ name: 'web', image: 'good.test/web:1', ...container }]
  return { metadata: { labels: { app: 'web' } }, spec: { containers } }
}

export function rollout(container: object = {}, spec: object = {}) {
  return resource('argoproj.io/v1alpha1 Rollout', { template: template(container), ...spec })
}

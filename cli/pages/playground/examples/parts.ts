import type { PlaygroundState } from '../state.ts'

export interface PlaygroundExample {
  title: string
  /** What the result shows, and what to try next. */
  lesson: string
  state: PlaygroundState
}

export const POD = `apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: shop
  labels: {app: web}
spec:
  containers:
    - name: app
      image: registry.example.com/shop/web:1.4.2
`

export const POD_RULE = `{apiGroups: [""], apiVersions: [v1],
       operations: [CREATE], resources: [pods]}`

export const ADD_SIDECAR = `  delaySeconds: 0.12
  patch:
    - op: add
      path: /spec/containers/-
      value: {name: proxy, image: "mesh.example.net/proxy:2.1"}`

/** These documents, followed by the Namespace of `POD`. */
export function joinDocuments(...documents: string[]): string {
  const namespace = `apiVersion: v1
kind: Namespace
metadata:
  name: shop
  labels: {environment: production}
`
  return [...documents, namespace].join('\n---\n')
}

/** A configuration with one webhook for Pods, `<name>.example.com`. */
export function webhook(
  phase: 'Mutating' | 'Validating',
  name: string,
  ...settings: string[]
): string {
  return `apiVersion: admissionregistration.k8s.io/v1
kind: ${phase}WebhookConfiguration
metadata: {name: ${name}}
webhooks:
  - ${[`name: ${name}.example.com`, ...settings].join('\n    ')}
    rules:
    - ${POD_RULE}
    clientConfig: {url: "https://${name}.example.com"}
    sideEffects: None
    admissionReviewVersions: [v1]`
}

/** A ValidatingAdmissionPolicy with these lines in its spec, and a binding that denies. */
export function validatingPolicy(name: string, spec: string, rule = POD_RULE): string {
  return `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: ${name}}
spec:${spec}
  matchConstraints:
    resourceRules:
    - ${rule}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: ${name}}
spec:
  policyName: ${name}
  validationActions: [Deny]`
}

/** An answer that sets a label. */
export function setLabel(key: string, value: string): string {
  return `  delaySeconds: 0.04
  patch: [{op: add, path: /metadata/labels/${key}, value: ${value}}]`
}

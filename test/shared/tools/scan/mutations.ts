import { validatingPolicy } from './scanned.ts'

/** A MutatingPolicy for Pods. An expression with `JSONPatch` in it is a JSON patch. */
export function mutatingPolicy(name: string, expressions: string | string[], spec: object = {}) {
  const {
    spec: { matchConstraints },
    ...head
  } = validatingPolicy(name, [])
  const mutations = [expressions]
    .flat()
    .map((expression) =>
      expression.includes('JSONPatch')
        ? { patchType: 'JSONPatch', jsonPatch: { expression } }
        : { patchType: 'ApplyConfiguration', applyConfiguration: { expression } },
    )
  return { ...head, kind: 'MutatingPolicy', spec: { matchConstraints, mutations, ...spec } }
}

export const setTeam = (value = '"shop"') =>
  `Object{metadata: Object.metadata{labels: {"team": string(${value})}}}`

export const PREPEND_CACHE =
  'Object{spec: Object.spec{containers: object.spec.containers.map(c, Object.spec.containers{name: c.name, image: "cache.test/" + c.image})}}'

export const BROKEN_PATCH = '[JSONPatch{op: "remove", path: "/spec/nothing"}]'

export function webPod(metadata: object = {}, image = 'web:1') {
  const spec = { containers: [{ name: 'web', image }] }
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web', ...metadata }, spec }
}

export function webDeployment(name = 'web') {
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: webPod().spec }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template },
  }
}

export const WIDGET = {
  apiVersion: 'example.com/v1',
  kind: 'Widget',
  metadata: { name: 'web' },
  spec: { tags: ['a'] },
}

const tags = { type: 'array', 'x-kubernetes-list-type': 'set', items: { type: 'string' } }
const openAPIV3Schema = {
  type: 'object',
  properties: { spec: { type: 'object', properties: { tags } } },
}

export const WIDGET_CRD = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'widgets', kind: 'Widget' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
  },
}

export const TAG_WIDGETS = mutatingPolicy('tag', 'Object{spec: Object.spec{tags: ["added"]}}', {
  matchConstraints: {
    resourceRules: [
      {
        apiGroups: ['example.com'],
        apiVersions: ['v1'],
        operations: ['CREATE'],
        resources: ['widgets'],
      },
    ],
  },
})

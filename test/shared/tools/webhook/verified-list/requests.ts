import type { JsonObject } from '#shared/json.ts'
import {
  MAX_LISTED_ITEMS,
  PINNED_VERB,
  toEntryName,
  toHourVerb,
  VERIFIED_ACCOUNT,
  VERIFIED_BINDING,
  VERIFIED_GROUP,
  VERIFIED_ROLE,
} from '#shared/tools/webhook/verified-list/names.ts'

// Requests and what the conditions make of them, for the model of the API server and a real one.

const RBAC = { apiVersion: 'rbac.authorization.k8s.io/v1' }
const HOUR_MS = 3_600_000

const [APP, SIDECAR, DATA] = ['app', 'sidecar', 'data'].map(
  (name) => `registry.example.com/shop/${name}@sha256:${'a'.repeat(64)}`,
) as [string, string, string]

const containers = (...images: string[]) => images.map((image, at) => ({ name: `c${at}`, image }))
const OWNER = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: '1' }

const ONE = { containers: containers(APP) }
const TWO = { containers: containers(APP, SIDECAR) }
const FULL = {
  ...ONE,
  initContainers: [{ name: 'init', image: SIDECAR }],
  volumes: [
    { name: 'scratch', emptyDir: {} },
    { name: 'data', image: { reference: DATA } },
  ],
}
const copies = (count: number, image: string) => ({
  containers: containers(...Array.from({ length: count }, () => image)),
})
const LARGEST = copies(MAX_LISTED_ITEMS, 'a'.repeat(800))

export function ownedPod(spec: object = ONE, metadata: object = {}): JsonObject {
  const ownerReferences = [{ ...OWNER, controller: true }]
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web', namespace: 'default', ownerReferences, ...metadata },
    spec: { ...spec },
  }
}

/** The role that lists some Pods of the namespace `default` for the hours around `now`. */
export function listingRole(hash: string, now: number, rule: object = {}): JsonObject {
  const hours = [-1, 0, 1].map((offset) => toHourVerb(now + offset * HOUR_MS))
  const resourceNames = [ONE, TWO, FULL, LARGEST].map((spec) => toEntryName('default', spec)!)
  const verbs = [PINNED_VERB, ...hours]
  return {
    ...RBAC,
    kind: 'ClusterRole',
    metadata: { name: VERIFIED_ROLE },
    rules: [{ apiGroups: [VERIFIED_GROUP], resources: [hash], verbs, resourceNames, ...rule }],
  }
}

export function listingBinding(role: string = VERIFIED_ROLE): JsonObject {
  return {
    ...RBAC,
    kind: 'ClusterRoleBinding',
    metadata: { name: VERIFIED_BINDING },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: role },
    subjects: [{ kind: 'ServiceAccount', ...VERIFIED_ACCOUNT }],
  }
}

export type Fate = 'skipped' | 'sent'

export const CREATIONS: [string, JsonObject, Fate][] = [
  ['a listed Pod', ownedPod(), 'skipped'],
  ['one with two containers', ownedPod(TWO), 'skipped'],
  ['one with an init container and an image volume', ownedPod(FULL), 'skipped'],
  ['the largest that can be listed', ownedPod(LARGEST), 'skipped'],
  ['one container more than that', ownedPod(copies(MAX_LISTED_ITEMS + 1, APP)), 'sent'],
  ['very long images', ownedPod(copies(MAX_LISTED_ITEMS, 'a'.repeat(7000))), 'sent'],
  ['a Pod without an owner', ownedPod(ONE, { ownerReferences: [] }), 'sent'],
  ['one whose owner is no controller', ownedPod(ONE, { ownerReferences: [OWNER] }), 'sent'],
  ['another namespace', ownedPod(ONE, { namespace: 'kube-public' }), 'sent'],
  ['a tag', ownedPod({ containers: containers('registry.example.com/shop/app:1') }), 'sent'],
  ['a further container', ownedPod({ containers: containers(APP, SIDECAR, DATA) }), 'sent'],
  ['two images in one', ownedPod({ containers: containers(`${APP},${SIDECAR}`) }), 'sent'],
  ['an image in another list', ownedPod({ ...ONE, initContainers: FULL.initContainers }), 'sent'],
  ['a further image volume', ownedPod({ ...ONE, volumes: FULL.volumes }), 'sent'],
]

/** A stored Pod that is not listed. */
export const STORED = ownedPod(
  { containers: containers(DATA) },
  { finalizers: ['example.com/a', 'example.com/b'], labels: { tier: 'test' } },
)

const ONE_LESS = { finalizers: ['example.com/b'] }

/** Merge patches of `STORED`. */
export const UPDATES: [string, JsonObject, Fate][] = [
  ['removes a finalizer', { metadata: ONE_LESS }, 'skipped'],
  ['removes all of them', { metadata: { finalizers: null } }, 'skipped'],
  ['swaps two for another', { metadata: { finalizers: ['example.com/c'] } }, 'sent'],
  ['changes a label', { metadata: { labels: { tier: 'prod' } } }, 'sent'],
  ['also changes a label', { metadata: { ...ONE_LESS, labels: { tier: 'prod' } } }, 'sent'],
  ['also removes the labels', { metadata: { ...ONE_LESS, labels: null } }, 'sent'],
  ['also adds an annotation', { metadata: { ...ONE_LESS, annotations: { a: 'b' } } }, 'sent'],
  ['also changes the spec', { metadata: ONE_LESS, spec: { activeDeadlineSeconds: 9 } }, 'sent'],
]

const named = (name: string, object: JsonObject) => ({ ...object, metadata: { name } })
const ROLE = listingRole('0', 0)

/** Creations under a ValidatingPolicy about roles and bindings. */
export const RBAC_WRITES: [string, JsonObject, Fate][] = [
  ['the role', ROLE, 'skipped'],
  ['the role without rules', { ...ROLE, rules: null }, 'skipped'],
  ['the binding', listingBinding(), 'skipped'],
  ['another role', named('other', ROLE), 'sent'],
  ['another binding', named('other', listingBinding()), 'sent'],
  ['the role with another group', listingRole('0', 0, { apiGroups: ['*'] }), 'sent'],
  [
    'the role as an aggregate',
    { ...ROLE, aggregationRule: { clusterRoleSelectors: [{ matchLabels: { a: 'b' } }] } },
    'sent',
  ],
  ['the binding to another role', listingBinding('cluster-admin'), 'sent'],
]

export const RBAC_RULE = {
  apiGroups: ['rbac.authorization.k8s.io'],
  apiVersions: ['v1'],
  operations: ['CREATE', 'UPDATE', 'DELETE'],
  resources: ['clusterroles', 'clusterrolebindings'],
}

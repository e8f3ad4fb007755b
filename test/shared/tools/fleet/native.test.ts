import { expect, test } from 'vitest'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { JsonObject } from '#shared/json.ts'
import { createApiSource } from '#shared/tools/fleet/audit/resources.ts'
import { openNativePolicies } from '#shared/tools/fleet/native/open.ts'
import { MUTATING_KIND, VALIDATING_KIND } from '#shared/tools/fleet/native/read.ts'
import { createBreakGlassPolicies } from '#shared/tools/fleet/rbac/break-glass.ts'
import { changing, requiring } from '#test/fakes/native-policies.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { ownedPod } from '#test/fakes/workloads.ts'

const V1 = '/apis/admissionregistration.k8s.io/v1'
const BETA = `${V1}beta1`
const RBAC = '/apis/rbac.authorization.k8s.io/v1'
const POLICIES = `${V1}/validatingadmissionpolicies`
const BINDINGS = `${V1}/validatingadmissionpolicybindings`
const GATE = `${RBAC}/clusterroles/gate`

/** The body or the status code for each path. Any other path is forbidden. */
type Answers = Record<string, object | number>

const serving = (kind: string) => ({
  resources: [
    { kind, name: kind.toLowerCase().replace(/y$/, 'ies') },
    { kind: `${kind}Binding`, name: `${kind.toLowerCase()}bindings` },
  ],
})
const groups = (...paths: string[]) => ({
  groups: paths.map((path) => ({ versions: [{ groupVersion: path.replace('/apis/', '') }] })),
})
const toList = ({ apiVersion: _, kind: __, ...item }: JsonObject = {}) => ({ items: [item] })

const [policy, binding] = requiring("params.metadata.labels.open == 'yes'", {
  spec: { paramKind: { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole' } },
  binding: { paramRef: { name: 'gate', parameterNotFoundAction: 'Deny' } },
})
const [mutating, mutatingBinding] = changing('Object{spec: Object.spec{hostname: object.spec.a}}')
const [recorder, recorderBinding] = createBreakGlassPolicies().slice(-2) as JsonObject[]

const USUAL: Answers = {
  '/version': { gitVersion: 'v1.34.0' },
  '/apis': groups(V1, RBAC),
  [V1]: serving(VALIDATING_KIND),
  [RBAC]: { resources: [{ kind: 'ClusterRole', name: 'clusterroles' }] },
  [POLICIES]: toList(policy),
  [BINDINGS]: toList(binding),
  [GATE]: { metadata: { name: 'gate', labels: { open: 'yes' } } },
}
const WITH_BETA = { '/apis': groups(V1, BETA, RBAC), [BETA]: serving(MUTATING_KIND) }

// biome-ignore format: one row per line
test.each<[string, Answers, string[]]>([
  ['serves no mutating policies, and a parameter that admits', {}, []],
  ['has an empty list without items', { [BINDINGS]: { kind: 'ValidatingAdmissionPolicyBindingList' }, [POLICIES]: 500 }, []],
  ['has a policy that only records, which needs no model', { [POLICIES]: toList(recorder), [BINDINGS]: toList(recorderBinding), '/version': 500 }, []],
  ['lacks the parameter', { [GATE]: 404 }, ['refused']],
  ['does not serve the kind of the parameter', { '/apis': groups(V1) }, ['refused']],
  ['withholds the parameter', { [GATE]: 403 }, ['undecided']],
  ['withholds the bindings', { [BINDINGS]: 403 }, [`unread ${VALIDATING_KIND}`]],
  ['fails to list the policies', { [POLICIES]: 500 }, [`unread ${VALIDATING_KIND}`]],
  ['fails to give its version', { '/version': 500 }, [`unread ${VALIDATING_KIND}`]],
  ['fails in discovery', { '/apis': 500 }, [`unread ${MUTATING_KIND}`, `unread ${VALIDATING_KIND}`]],
  ['withholds the mutating policies of a beta', WITH_BETA, [`unread ${MUTATING_KIND}`]],
  ['has one of those that fails', { ...WITH_BETA, [`${BETA}/mutatingadmissionpolicies`]: toList(mutating), [`${BETA}/mutatingadmissionpolicybindings`]: toList(mutatingBinding) }, ['refused']],
])('an API server that %s', async (_, given, expected) => {
  const client = new KubeClient(async (address) => {
    const answer = { ...USUAL, ...given }[address.replace(/\?.*/, '')] ?? 403
    if (typeof answer !== 'number') return Response.json(answer)
    return Response.json({ kind: 'Status', message: 'no' }, { status: answer })
  }, new AbortController().signal)
  const kinds = [MUTATING_KIND, VALIDATING_KIND] as const
  const { model, unread } = await openNativePolicies(createApiSource(client), kinds, undefined)
  const pod = ownedPod('db', ['db:1'])
  const creation = { user: {}, isUserKnown: true, getNamespace: () => storedNamespace('shop') }
  const faults = model
    ? [...model.mutate(pod, creation).finish().faults, ...model.validate(pod, creation)]
    : []
  expect([
    ...unread.map(({ kind }) => `unread ${kind}`),
    ...new Set(faults.map(({ isRefusal }) => (isRefusal ? 'refused' : 'undecided'))),
  ]).toEqual(expected)
})

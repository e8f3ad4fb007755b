import * as fc from 'fast-check'
import type { Submission } from '#cli/http/submission.ts'
import type { EngineCall } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { ownedPod, storedWorkload, toSpec } from '#test/fakes/workloads.ts'
import { type PushedImage, podWith, type World } from '#test/fakes/world.ts'
import { by, createDocuments, exception, forEvery } from '#test/functions/default-deny/setup.ts'
import { keyAttestor } from '#test/shared/policy/documents.ts'

// Projects and requests in which it matters whether a policy is skipped.

/** Draws the first choice most often, so that policies are alike and form groups. */
function mostly<T>(usual: T, ...others: T[]): fc.Arbitrary<T> {
  return fc.oneof(
    { arbitrary: fc.constant(usual), weight: 3 },
    { arbitrary: fc.constantFrom(...others), weight: 1 },
  )
}

const PODS = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'] }
const ONLY_PODS = { resourceRules: [{ ...PODS, resources: ['pods'] }] }
const requiring = (expression: string) => ({ variables: [], validations: [{ expression }] })
const FAILING = [{ name: 'team', expression: 'object.metadata.labels.team == "a"' }]

const SCOPES = mostly<object>(
  {},
  { matchConstraints: ONLY_PODS, matchConditions: [], images: [] },
  { matchConditions: FAILING },
  { matchConditions: FAILING, failurePolicy: 'Ignore' },
  { matchConstraints: { ...ONLY_PODS, namespaceSelector: { matchLabels: { team: 'a' } } } },
  { validationActions: ['Audit'] },
)

const CHECKS = fc.oneof(
  fc.constant({}),
  fc.constantFrom<object>(
    requiring(`images.containers.all(i, ${by('release')} > 0)`),
    { ...forEvery('false'), validationConfigurations: { required: false } },
    // This takes its evidence from other policies.
    { ...requiring('true'), attestors: [] },
    forEvery(`has(object.metadata.labels) || ${by('release')} > 0`),
    // None of these is proved to pass without images.
    requiring('images.containers.size() > 0'),
    requiring('object == null || object.metadata.?labels.team.orValue("") != "b"'),
    { auditAnnotations: [{ key: 'count', valueExpression: 'string(images.containers.size())' }] },
  ),
)

export function drawProject(world: World, pushed: readonly PushedImage[]) {
  const { host } = world.registry
  const { signer, defaultDeny } = createDocuments(world)
  const own = {
    attestors: [keyAttestor('release', { data: world.keys.release })],
    ...forEvery(`${by('release')} > 0`),
  }
  const globs = [
    ...['a/app:*', 'a/*', 'a/app*', 'a/ap?:1.0', 'b/app:*', '{a,b}/app:*', 'c/*'].map(
      (each) => `${host}/${each}`,
    ),
    ...pushed.map(({ reference, digest }) => `${reference}@${digest}`),
    ...['docker.io/library/nginx:*', 'index.docker.io/acme/*', 'library/nginx*', 'acme/tool:*'],
    ...['nginx:*', 'quay.test/acme/*', 'quay.test:443/other/*', '*/app:*'],
  ]
  const reference = fc.oneof(
    { arbitrary: fc.constantFrom(...globs).map((glob): object => ({ glob })), weight: 15 },
    { arbitrary: fc.constant({ expression: 'ref.contains("/b/")' }), weight: 1 },
  )
  const policy = fc
    .tuple(fc.array(reference, { minLength: 1, maxLength: 2 }), SCOPES, CHECKS)
    .map(([matchImageReferences, scope, checks]) => ({ matchImageReferences, ...scope, ...checks }))
  const exempt = fc.tuple(
    fc.subarray(['p0', 'p1', 'p2'], { minLength: 1 }),
    fc.constantFrom({}, { images: [`${host}/b/app:1.0`] }, { images: ['docker.io/*'] }),
  )
  return fc
    .record({
      specs: fc.array(policy, { minLength: 4, maxLength: 8 }),
      exempted: fc.option(exempt, { freq: 2 }),
      hasDefaultDeny: fc.boolean(),
      rewrites: fc.boolean(),
    })
    .map(({ specs, exempted, hasDefaultDeny, rewrites }) => [
      ...specs.map((spec, at) => signer(`p${at}`, 'release', { ...own, ...spec })),
      ...(exempted ? [exception(...exempted)] : []),
      ...(hasDefaultDeny ? [defaultDeny()] : []),
      ...(rewrites ? [rewriting('quay.test/acme', `${host}/a`)] : []),
    ])
}

const KINDS = ['Pod', 'owned Pod', 'Deployment', 'ReplicaSet', 'CronJob'] as const

function toObject(kind: (typeof KINDS)[number], spec: JsonObject, team: string): JsonObject {
  const labels = team === '' ? {} : { team }
  if (kind === 'Pod')
    return { ...podWith([], { name: 'web', namespace: 'shop', ...(team && { labels }) }), spec }
  if (kind === 'owned Pod') return ownedPod('web', spec, { labels })
  const owner = kind === 'ReplicaSet' && { owner: ['apps/v1', 'Deployment', 'web'] as const }
  return storedWorkload(kind, 'web', spec, { labels, ...owner })
}

export function drawSubmission(pushed: readonly PushedImage[]): fc.Arbitrary<Submission> {
  const digest = `@${pushed[0]!.digest}`
  const image = fc.oneof(
    {
      arbitrary: fc.constantFrom(...pushed.flatMap((each) => [each.tagged, each.pinned])),
      weight: 3,
    },
    fc.constantFrom(
      ...['nginx', 'Docker.io/library/nginx:1', `registry-1.docker.io/nginx${digest}`],
      ...['acme/tool', `docker.io:443/acme/tool:1${digest}`, 'quay.test/acme/app:1.0'],
      ...['QUAY.test:0443/other/app:1', 'stranger.test/app:1', 'x'.repeat(5000)],
    ),
  )
  const volume = fc.oneof(
    fc.constant(null),
    fc.constant(null),
    mostly<unknown>(pushed[1]!.tagged, 'nginx', 7),
  )
  const spec = fc
    .tuple(fc.array(image, { minLength: 1, maxLength: 2 }), volume)
    .map(([images, reference]) => ({
      ...toSpec(images),
      ...(reference !== null && { volumes: [{ name: 'v', image: { reference } }] }),
    })) as fc.Arbitrary<JsonObject>
  const team = fc.constantFrom('', 'a', 'b')
  const change = fc.constantFrom('create', 'create', 'images', 'labels', 'debug')
  return fc
    .tuple(fc.constantFrom(...KINDS), change, spec, spec, team, image)
    .map(([kind, how, now, before, label, added]): Submission => {
      const object = toObject(kind, now, label)
      if (how === 'create') return { operation: 'CREATE', object }
      if (how !== 'debug') {
        const oldObject = toObject(kind, how === 'images' ? before : now, 'old')
        return { operation: 'UPDATE', object, oldObject }
      }
      const debugged = { ...now, ephemeralContainers: [{ name: 'debug', image: added }] }
      return {
        operation: 'UPDATE',
        subResource: 'ephemeralcontainers',
        object: toObject('Pod', debugged, label),
        oldObject: toObject('Pod', now, label),
      }
    })
}

export const CALLS: fc.Arbitrary<Partial<EngineCall>> = fc.record(
  {
    forCommand: mostly(undefined, { listsUnmatched: true }),
    pin: fc.constantFrom('pods', 'workloads', 'nothing'),
    pinsOldTags: fc.boolean(),
    webhookSelects: fc.boolean(),
    policies: mostly([], ['p0', 'p1', 'p3', 'default-deny'], ['default-deny'], ['p1', 'p2']),
    stale: mostly(undefined, { selector: undefined, hasOtherSelectors: true }),
    granted: mostly(undefined, new Set(['p1', 'p2', 'p3', 'default-deny', 'rewrite'])),
  },
  { requiredKeys: [] },
) as fc.Arbitrary<Partial<EngineCall>>

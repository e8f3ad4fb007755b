import { readdirSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { deduplicateCalls } from '#shared/engine/host-calls/deduplicate.ts'
import type { JsonObject } from '#shared/json.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { DIGEST_MANAGERS_ANNOTATION } from '#shared/seal/annotation.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { FOLDER, objectsOf, publishImages, registries, sigstore } from '#test/contract/fixtures.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { NO_KMS, START } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { FAILING, mutating } from '#test/shared/engine/mutating/setup.ts'
import { validatingPolicy } from '../scanned.ts'
import { playInEngine, playInScan, type Scene, type Verdicts } from './both.ts'

// Fails if the engine or the scan gains a denial, an excuse or a remark that the other lacks.

const now = () => START
const live = deduplicateCalls({
  registry: createRegistryClient({
    fetch: registries.fetch,
    now,
    credentials: async () => undefined,
    callTimeoutMs: 60_000,
  }),
  verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }),
})

beforeAll(publishImages)
afterAll(() => registries.close())

async function expectSame(scene: Omit<Scene, 'live'>): Promise<Verdicts> {
  const verdicts = await playInEngine({ ...scene, live })
  const scanned = Object.entries(await playInScan({ ...scene, live })).map(([name, said]) => [
    name,
    // The scan also knows that a tag is missing where the engine only misses a digest.
    said.filter((each) => each !== 'tag not found' || verdicts[name]?.includes(each)),
  ])
  expect(Object.fromEntries(scanned)).toEqual(verdicts)
  return verdicts
}

describe('the scan says what the engine says about the fixture', () => {
  const hasRequests = (name: string) => objectsOf(name, 'expect.yaml')[0]?.requests !== undefined
  // No manifest is a request to a subresource, and a registry that is down is unknown in a scan.
  const others = ['ephemeral-containers', 'image-data-arch', 'mutate-unreachable']
  const names = readdirSync(FOLDER).filter((name) => !others.includes(name))

  testVariants(names.filter(hasRequests), oneIn(2))('%s', async (name) => {
    await expectSame({
      documents: [...objectsOf(name, 'policy.yaml'), ...objectsOf(name, 'exceptions.yaml')],
      existing: objectsOf(name, 'existing.yaml'),
      objects: objectsOf(name, 'resources.yaml'),
      load: { trustedRoot: () => JSON.stringify(sigstore.trustedRoot()) },
    })
  })
})

const IMAGE = 'ghcr.io/kyverno/test-verify-image'
const IMAGES = { signed: `${IMAGE}:signed`, unsigned: `${IMAGE}:unsigned`, gone: `${IMAGE}:gone` }
const NODE = { username: 'system:node:n1', groups: ['system:nodes'] }
const MIRROR = { annotations: { 'kubernetes.io/config.mirror': 'a' } }
const OWNED = {
  ownerReferences: [{ apiVersion: 'a.test/v1', kind: 'A', name: 'a', uid: '1', controller: true }],
}
const BAD = { labels: { bad: 'yes' } }
const NOT_BAD = '!object.metadata.?labels.bad.hasValue()'
const BY_CONTROLLERS = "request.userInfo.username.startsWith('system:serviceaccount:kube-system:')"
const ENDED = { expiresAt: '2026-01-01T00:00:00Z' }
const API_VERSIONS: Record<string, string> = { Pod: 'v1', Rollout: 'argoproj.io/v1alpha1' }
const ROLLOUTS = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'rollouts.argoproj.io' },
  spec: {
    group: 'argoproj.io',
    scope: 'Namespaced',
    names: { kind: 'Rollout', plural: 'rollouts' },
    versions: [
      {
        name: 'v1alpha1',
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
}

function running(kind: string, image: string, metadata: JsonObject = {}, replicas = 1) {
  const spec = { nodeName: 'n1', containers: [{ name: 'app', image }] }
  const labels = { app: 'web' }
  const template = { metadata: { ...(metadata === MIRROR && MIRROR), labels }, spec }
  return {
    apiVersion: API_VERSIONS[kind] ?? 'apps/v1',
    kind,
    metadata,
    spec: kind === 'Pod' ? spec : { replicas, selector: { matchLabels: labels }, template },
  }
}

/** The object of each request, and its stored version. */
function listRequests(image: string): Record<string, JsonObject[]> {
  const pod = (metadata = {}) => running('Pod', image, metadata)
  const deployment = (metadata = {}) => running('Deployment', image, metadata)
  const replicaSet = (metadata = {}, count = 1) => running('ReplicaSet', image, metadata, count)
  return {
    pod: [pod()],
    'bad-pod': [pod(BAD)],
    'mirror-pod': [pod({ ...MIRROR, ...BAD })],
    'labelled-pod': [pod(BAD), pod()],
    'relabelled-pod': [pod({ labels: { bad: 'still' } }), pod(BAD)],
    'finalized-pod': [pod(BAD), pod({ ...BAD, finalizers: ['a.test/a'] })],
    deployment: [deployment()],
    'same-deployment': [deployment(), deployment()],
    'new-image': [deployment(), running('Deployment', `${IMAGE}:latest`)],
    owned: [deployment(OWNED)],
    'owned-labelled': [deployment({ ...OWNED, ...BAD }), deployment(OWNED)],
    'owned-replica-set': [replicaSet(OWNED)],
    'empty-replica-set': [replicaSet({}, 0)],
    'scaled-down': [replicaSet({}, 1), replicaSet({}, 2)],
    rollout: [running('Rollout', image)],
    'referring-rollout': [{ ...running('Rollout', image), spec: { workloadRef: { name: 'web' } } }],
    'bare-rollout': [{ ...running('Rollout', image), spec: { image } }],
    'mirror-rollout': [running('Rollout', image, MIRROR)],
  }
}

function listObjects(position: 0 | 1): JsonObject[] {
  return Object.entries(IMAGES).flatMap(([state, image]) =>
    Object.entries(listRequests(image))
      .filter(([name]) => state !== 'gone' || ['pod', 'owned'].includes(name))
      .flatMap(([name, { [position]: object }]) =>
        object
          ? { ...object, metadata: { ...Object(object.metadata), name: `${name}-${state}` } }
          : [],
      ),
  )
}

/** A policy that requires a Notary signature of the images of Pods and of what makes them. */
function signed(spec: object = {}, name = 'signed') {
  const { attestors } = Object(objectsOf('notary-basic', 'policy.yaml')[0]?.spec)
  const expression = `images.containers.all(i, verifyImageSignatures(i, [attestors.${attestors[0].name}]) > 0)`
  const controllers = ['deployments', 'replicasets', 'rollouts.v1alpha1.argoproj.io']
  const own = { attestors, autogen: { podControllers: { controllers } }, ...spec }
  return { ...validatingPolicy(name, expression, own), kind: 'ImageValidatingPolicy' }
}

const checking = (expression: string, spec: object = {}) =>
  signed({ validations: [{ expression }], ...spec }, 'checks')
const when = (expression: string) => ({ matchConditions: [{ name: 'when', expression }] })
const only = (group: string, resource: string) => ({
  autogen: undefined,
  matchConstraints: {
    resourceRules: [
      { apiGroups: [group], apiVersions: ['v1'], operations: ['*'], resources: [resource] },
    ],
  },
})
const exempting = ({ kind, metadata }: { kind: string; metadata: object }, spec: object) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'some' },
  spec: { policyRefs: [{ kind, ...metadata }], ...spec },
})
const LABELS = validatingPolicy('labels', NOT_BAD)
const BROKEN = mutating('broken', [FAILING])
const NO_PINS = { validationConfigurations: { mutateDigest: false, verifyDigest: false } }

/** Each row names one verdict, so that it cannot pass because both sides say nothing. */
type Row = [name: string, documents: () => object[], object: string, verdict: string[]]

const PINNING_ROWS: Row[] = [
  ['a signature', () => [signed()], 'mirror-pod-unsigned', ['mirrors a static Pod', 'warn signed']],
  ['no pins', () => [signed(NO_PINS)], 'owned-unsigned', []],
  [
    'Deployments alone',
    () => [signed(only('apps', 'deployments'))],
    'owned-gone',
    ['fail signed', 'tag not found'],
  ],
  [
    'digests that another policy resolves',
    () => [
      signed(),
      checking('true', {
        ...only('apps', 'deployments'),
        validationConfigurations: { mutateDigest: false },
      }),
    ],
    'deployment-signed',
    [],
  ],
]

const ROWS: Row[] = [
  [
    'evidence from a policy that an update does not concern',
    () => [signed(), checking(NOT_BAD)],
    'relabelled-pod-signed',
    ['already failing', 'warn checks'],
  ],
  [
    'evidence from an exempt image',
    () => [signed(), checking('true'), exempting(signed(), { images: [`${IMAGE}:*`] })],
    'pod-unsigned',
    ['fail checks'],
  ],
  [
    'an exception for controllers',
    () => [signed(), exempting(signed(), when(BY_CONTROLLERS))],
    'owned-unsigned',
    ['fail signed'],
  ],
  [
    'an exception that has ended',
    () => [signed(), exempting(signed(), { ...ENDED, images: [IMAGES.unsigned] })],
    'pod-unsigned',
    ['exception shop/some expired', 'fail signed'],
  ],
  [
    'a condition with an error',
    () => [signed(when('object.metadata.labels.bad == object.missing'))],
    'relabelled-pod-signed',
    ['already failing', 'warn signed'],
  ],
  [
    'a condition that fails open',
    () => [signed({ ...when('object.missing == 1'), failurePolicy: 'Ignore' })],
    'pod-unsigned',
    ['warn signed'],
  ],
  [
    'a ValidatingPolicy with an exception that has ended',
    () => [LABELS, exempting(LABELS, ENDED)],
    'relabelled-pod-signed',
    ['exception shop/some expired', 'fail labels'],
  ],
  [
    'a MutatingPolicy with an error and an exception that has ended',
    () => [BROKEN, exempting(BROKEN, ENDED)],
    'pod-signed',
    ['exception shop/some expired', 'fail broken'],
  ],
  [
    'a rewrite out of a policy',
    () => [
      rewriting('ghcr.io', 'cache.test'),
      signed({ ...NO_PINS, matchImageReferences: [{ glob: 'ghcr.io/*' }] }),
    ],
    'pod-signed',
    ['fail rewrite'],
  ],
  [
    'a rewrite into a policy',
    () => [rewriting(':unsigned', ':signed'), signed()],
    'pod-unsigned',
    [],
  ],
]

describe('the scan says what the engine says about updates, owners and mirror Pods', () => {
  const play = (documents: object[], pin: string) =>
    expectSame({
      documents,
      existing: [ROLLOUTS],
      objects: listObjects(0),
      old: listObjects(1),
      user: NODE,
      cluster: { pin },
    })

  testVariants([...PINNING_ROWS, ...ROWS], oneIn(3))(
    'with %s',
    async (_, documents, object, verdict) => {
      expect((await play(documents(), 'workloads'))[object]).toEqual(verdict)
    },
  )

  testVariants(PINNING_ROWS, oneIn(2))('with %s under pin: pods', async (_, documents) => {
    await play(documents(), 'pods')
  })

  test('with a digest set by hand behind an unsigned tag', async () => {
    const image = `${IMAGES.unsigned}@sha256:${'a'.repeat(64)}`
    const record = {
      'spec.template.spec.containers[app].image': { image, manager: 'kubectl-set' },
    }
    const annotations = { [DIGEST_MANAGERS_ANNOTATION]: JSON.stringify(record) }
    const verdicts = await expectSame({
      documents: [signed()],
      objects: [running('Deployment', IMAGES.unsigned, { name: 'web' })],
      old: [running('Deployment', image, { name: 'web', annotations })],
      cluster: { pin: 'pods' },
    })
    expect(verdicts).toEqual({ web: ['fail signed'] })
  })

  test('with a policy on trial, whose digests another policy does not get', async () => {
    const validationConfigurations = { mutateDigest: false, required: false }
    const documents = [
      signed({ validationActions: ['Audit'] }),
      checking('true', { ...only('apps', 'deployments'), validationConfigurations }),
    ]
    expect(await play(documents, 'workloads')).toMatchObject({
      'pod-unsigned': ['warn signed'],
      'deployment-signed': ['fail checks'],
    })
  })
})

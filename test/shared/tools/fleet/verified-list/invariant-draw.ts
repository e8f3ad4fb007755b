import { parse } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import type { Submission } from '#cli/http/submission.ts'
import { objectAt, objectsAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'
import { labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { ownedPod, toSpec } from '#test/fakes/workloads.ts'
import type { PushedImage, World } from '#test/fakes/world.ts'
import type { Random } from '#test/generator/random.ts'
import {
  keyAttestor,
  POD_RULE,
  policyDocument,
  validatingDocument,
} from '#test/shared/policy/documents.ts'

// Policies, exceptions and Pods in which every way to be spared a policy comes up.

export interface Supply {
  world: World
  /** By the release key, and the last of them by the other key too. */
  signed: readonly PushedImage[]
  unsigned: readonly PushedImage[]
}

export const NAMESPACES = ['shop', 'tools']

const ALL = '(images.containers + images.initContainers)'
const by = (key: string) => `verifyImageSignatures(i, [attestors.${key}])`
const SIGNED = `${ALL}.all(i, ${by('release')} > 0)`

const IS_STRICT = "object.metadata.?labels.?tier.orValue('') == 'strict'"

/** Each passes some Pods that another fails. */
const VALIDATIONS = [
  SIGNED,
  SIGNED,
  `images.map(n, images[n]).flatten().all(i, ${by('release')} > 0)`,
  `${ALL}.all(i, ${by('other')} > 0)`,
  `${ALL}.all(i, ${by('other')} > 0)`,
  `${ALL}.all(i, ${by('other')} == 0)`,
  `${ALL}.all(i, i.contains('/'))`,
  `request.namespace == 'tools' || ${SIGNED}`,
]

/** These pass a Pod, and fail another with the same images. */
const UNLISTABLE = [
  `${ALL}.exists(i, ${by('release')} > 0)`,
  `${ALL}.all(i, 'any' in exceptions.allowedValues || ${by('release')} > 0)`,
  `!(${IS_STRICT}) || ${SIGNED}`,
  `${SIGNED} && request.userInfo.username != 'mallory'`,
]

const CONDITIONS = [
  IS_STRICT,
  `!(${IS_STRICT})`,
  `!(${IS_STRICT})`,
  "request.namespace == 'tools'",
  // This one fails for a Pod without the label.
  "object.metadata.labels.tier == 'strict'",
  "request.userInfo.username != 'mallory'",
  '!has(object.metadata.finalizers)',
]

const EXCLUDED = { excludeResourceRules: [{ ...POD_RULE, resourceNames: ['db-0'] }] }
const NO_BACKGROUND = { evaluation: { background: { enabled: false } } }

function getCommonSpec({ registry, keys }: World) {
  return {
    matchImageReferences: [{ glob: `${registry.host}/*` }],
    attestors: (['release', 'other'] as const).map((key) => keyAttestor(key, { data: keys[key] })),
  }
}

function toException({ kind, metadata: { name } }: ReturnType<typeof drawPolicy>, spec: object) {
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace: 'shop' },
    spec: { policyRefs: [{ kind, name }], ...spec },
  }
}

function maybe(random: Random, chance: number, ...choices: object[]): object {
  return random.chance(chance) ? random.pick(choices) : {}
}

function drawCondition(random: Random) {
  return { matchConditions: [{ name: 'when', expression: random.pick(CONDITIONS) }] }
}

/** Policies with the same of these share a webhook. */
function drawWebhook(random: Random) {
  return {
    failurePolicy: random.pick(['Fail', 'Fail', 'Fail', 'Ignore']),
    selectors: maybe(
      random,
      0.3,
      { objectSelector: { matchLabels: { tier: 'strict' } } },
      { namespaceSelector: { matchLabels: { zone: 'prod' } } },
    ),
  }
}

function drawPolicy(
  random: Random,
  world: World,
  name: string,
  { failurePolicy, selectors }: ReturnType<typeof drawWebhook>,
): { kind: string; metadata: { name: string; namespace?: string } } {
  const glob = `${world.registry.host}/*`
  if (random.chance(0.1)) {
    const text = renderPolicy({ publicKey: world.keys.release, action: 'Deny', images: [glob] })
    return { ...parse(text), metadata: { name } }
  }
  const spec = {
    validationActions: [random.chance(0.85) ? 'Deny' : 'Audit'],
    failurePolicy,
    matchConstraints: {
      resourceRules: [{ ...POD_RULE, resources: ['pods'] }],
      ...selectors,
      ...maybe(random, 0.3, EXCLUDED),
    },
    ...getCommonSpec(world),
    validations: [{ expression: random.pick(random.chance(0.15) ? UNLISTABLE : VALIDATIONS) }],
    ...maybe(random, 0.25, drawCondition(random)),
    ...maybe(random, 0.3, { images: [{ name: 'volumes', expression: IMAGE_VOLUMES }] }),
    ...maybe(random, 0.3, NO_BACKGROUND),
    validationConfigurations: maybe(
      random,
      0.3,
      { required: false },
      { mutateDigest: false },
      { mutateDigest: false, verifyDigest: false },
    ),
  }
  const document = policyDocument(spec, name)
  return random.chance(0.1) && !('namespaceSelector' in selectors)
    ? { ...document, kind: `Namespaced${document.kind}`, metadata: { name, namespace: 'shop' } }
    : document
}

type Document = ReturnType<typeof drawPolicy> & { spec?: object }

/** A registry that no policy covers, until a MutatingPolicy rewrites its images. */
const ELSEWHERE = 'other.test'

/** Half of them are such that a condition can repeat them. */
function drawException(random: Random, { registry, clock }: World, policy: Document) {
  const at = (hours: number) => ({
    expiresAt: new Date(clock.now + hours * 3_600_000).toISOString(),
  })
  const inShop = { matchConditions: [{ name: 'when', expression: "request.namespace == 'shop'" }] }
  const images = ['*', 'unsigned*', 'foreign:*'].map((end) => ({
    images: [`${registry.host}/${end}`],
  }))
  const effects = policy.kind.includes('Image')
    ? [...images, ...images, { allowedValues: ['any'] }, { reportResult: 'pass' }]
    : [{}]
  return toException(policy, {
    ...random.pick([{}, inShop, drawCondition(random), drawCondition(random)]),
    ...maybe(random, 0.8, ...effects),
    ...maybe(random, 0.3, at(-1), at(1)),
  })
}

function drawMutation(random: Random, { registry }: World, failurePolicy: string): Document {
  const rewrite = rewriting(ELSEWHERE, registry.host)
  const policy = random.chance(0.8) ? rewrite : labelling('rewrite', 'seen', "'yes'")
  const spec = { ...policy.spec, failurePolicy, ...maybe(random, 0.4, drawCondition(random)) }
  return { ...policy, metadata: { name: 'rewrite' }, spec }
}

function drawValidating(random: Random): Document {
  const expression = random.pick([`!(${IS_STRICT})`, 'size(object.spec.containers) == 1'])
  const { metadata: _, ...policy } = validatingDocument({ validations: [{ expression }] })
  return { ...policy, metadata: { name: 'rule' } }
}

const IMAGES = '(object.spec.containers + object.spec.?initContainers.orValue([])).map(c, c.image)'

/** ValidatingPolicies whose verdict on a tag depends on whether mutate has pinned it. */
function listDigestReaders({
  signed,
  unsigned,
}: Supply): [requiring: Document, blocking: Document] {
  const reading = (test: string) => ({
    ...validatingDocument({ validations: [{ expression: `${IMAGES}.all(i, ${test})` }] }),
    metadata: { name: 'digests' },
  })
  const blocked = [signed[0]!, unsigned[0]!].map(({ digest }) => `!i.endsWith('${digest}')`)
  return [reading("i.contains('@')"), reading(blocked.join(' && '))]
}

/** In an outage a block of a digest misses an exempt tag, so not every test can draw these. */
export function drawWithDigestReader(random: Random, supply: Supply): Document[] {
  const documents = drawDocuments(random, supply)
  return random.chance(0.5) ? [...documents, random.pick(listDigestReaders(supply))] : documents
}

export function drawDocuments(random: Random, { world }: Supply): Document[] {
  const usual = drawWebhook(random)
  const policies = [
    ...['a', 'b', 'c']
      .slice(0, random.pick([1, 1, 2, 2, 3]))
      .map((name) =>
        drawPolicy(random, world, name, random.chance(0.8) ? usual : drawWebhook(random)),
      ),
    ...(random.chance(0.25) ? [drawValidating(random)] : []),
  ]
  const exceptions = policies
    .filter(() => random.chance(0.7))
    .map((each) => drawException(random, world, each))
  return [
    ...policies,
    ...exceptions,
    ...(random.chance(0.25)
      ? [drawMutation(random, world, random.pick(['Ignore', 'Ignore', 'Fail']))]
      : []),
  ]
}

/** Combinations that decide the invariant, and that a few draws rarely give. */
export function listRareDocuments(supply: Supply): Document[][] {
  const { world } = supply
  const resourceRules = [{ ...POD_RULE, resources: ['pods'] }]
  const policy = (name: string, expression: string, spec: object = {}) =>
    policyDocument(
      {
        ...getCommonSpec(world),
        matchConstraints: { resourceRules },
        validations: [{ expression }],
        ...spec,
      },
      name,
    )
  const matching = (more: object) => ({ matchConstraints: { resourceRules, ...more } })
  const when = (expression: string) => ({ matchConditions: [{ name: 'when', expression }] })
  const allowing = toException(policy('a', ''), { ...when(IS_STRICT), allowedValues: ['any'] })
  const allowed = `${ALL}.all(i, 'any' in exceptions.allowedValues || ${by('release')} > 0)`
  const relying = policy('b', `${ALL}.all(i, i.contains('/'))`)
  const [requiring, blocking] = listDigestReaders(supply)
  const exempting = (...ends: string[]) =>
    toException(policy('a', ''), { images: ends.map((end) => `${world.registry.host}/${end}`) })
  const volumes = { images: [{ name: 'volumes', expression: IMAGE_VOLUMES }] }
  const slow = { webhookConfiguration: { timeoutSeconds: 30 }, failurePolicy: 'Ignore' }
  const wanting = { validationConfigurations: { mutateDigest: false, required: false } }
  return [
    [policy('a', SIGNED), policy('b', `${ALL}.all(i, ${by('other')} > 0)`, NO_BACKGROUND)],
    [policy('a', SIGNED, matching(EXCLUDED)), relying],
    [policy('a', SIGNED, matching({ objectSelector: { matchLabels: { tier: 'strict' } } }))],
    [policy('a', SIGNED, when("object.metadata.labels.tier == 'strict'"))],
    [policy('a', allowed), allowing],
    [policy('a', allowed, { validationConfigurations: { required: false } }), relying, allowing],
    [policy('a', SIGNED, volumes), exempting('*'), requiring],
    [policy('a', SIGNED), exempting('*'), blocking],
    [policy('a', SIGNED), exempting('*:*'), blocking],
    [policy('a', SIGNED, { failurePolicy: 'Ignore' }), exempting('*'), blocking],
    // The slow policy needs the digests of exempt tags, and is shortened to leave time for a twin.
    [policy('a', SIGNED), exempting('*'), blocking, policy('b', 'true', { ...slow, ...wanting })],
  ]
}

function drawImage(random: Random, { world, signed, unsigned }: Supply): string {
  const { pinned, tagged } = random.pick(random.chance(0.7) ? signed : unsigned)
  const image = random.chance(0.85) ? pinned : tagged
  return random.chance(0.2) ? image.replace(world.registry.host, ELSEWHERE) : image
}

export function drawLabels(random: Random): Record<string, string> {
  return random.pick([{}, { tier: 'strict' }])
}

export function drawSpec(random: Random, supply: Supply): JsonObject {
  const image = () => drawImage(random, supply)
  return {
    ...toSpec(random.chance(0.7) ? [image()] : [image(), image()]),
    ...(random.chance(0.3) && { initContainers: [{ name: 'init', image: image() }] }),
    ...(random.chance(0.2) && { volumes: [{ name: 'data', image: { reference: image() } }] }),
  }
}

/** A Pod as it is sent: without a uid, and with a finalizer. */
export function toNewPod(
  name: string,
  spec: JsonObject,
  namespace: string,
  labels: Record<string, string>,
) {
  const pod = ownedPod(name, spec, { namespace, labels })
  return withMetadata(pod, { uid: undefined, finalizers: ['example.com/hold'] })
}

/** Requests about a Pod that the refresh has seen, each with a word for what it does. */
export function drawRequests(
  random: Random,
  supply: Supply,
  sent: JsonObject,
  stored: JsonObject,
): Record<'creations' | 'updates', [string, Submission][]> {
  const image = drawImage(random, { ...supply, signed: supply.unsigned })
  const owner = { apiVersion: 'v1', kind: random.pick(['Secret', 'Node']), name: 'a', uid: 'a' }
  const madeUp = { ownerReferences: [{ ...owner, controller: true }] }
  const withSpec = (pod: JsonObject, change: JsonObject) => ({
    ...pod,
    spec: { ...objectAt(pod, 'spec'), ...change },
  })
  const swap = (pod: JsonObject) => {
    const [first, ...others] = objectsAt(pod, 'spec', 'containers')
    return withSpec(pod, { containers: [{ ...first, image }, ...others] })
  }
  const create = (object: JsonObject): Submission => ({ operation: 'CREATE', object })
  const update = (object: JsonObject): Submission => ({
    operation: 'UPDATE',
    object,
    oldObject: stored,
  })
  const released = withMetadata(stored, { finalizers: undefined })
  const strict = { labels: { tier: 'strict' } }
  const namespace = NAMESPACES.find((each) => each !== objectAt(sent, 'metadata').namespace)
  const extra = { name: 'extra', image }
  const other = { name: 'db-0', labels: {}, finalizers: undefined }
  const altered = [
    swap(sent),
    withMetadata(sent, { namespace }),
    withSpec(sent, { containers: [...objectsAt(sent, 'spec', 'containers'), extra] }),
    withSpec(sent, { initContainers: [extra] }),
    withSpec(sent, { volumes: [{ name: 'extra', image: { reference: image } }] }),
  ]
  return {
    creations: [
      ['strict', create(withMetadata(sent, { name: 'other', ...strict }))],
      ['other', { ...create(withMetadata(sent, other)), userInfo: { username: 'mallory' } }],
      ['made up', create(withMetadata(random.pick([sent, ...altered]), madeUp))],
      ['altered', create(withMetadata(random.pick(altered), strict))],
    ],
    updates: [
      ['released', update(released)],
      ['relabelled', update(withMetadata(released, strict))],
      ['swapped', update(swap(released))],
    ],
  }
}

import { beforeEach, describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { OCI_INDEX, pushManifest } from '#cli/emulators/publish/push.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { runningPod } from '#test/fakes/running.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { type PushedImage, policyText } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { startAudits, WIDE_EXCEPTIONS } from './setup.ts'

useHeldTimers()

const { world, signed, unsigned, ...audits } = await startAudits(WIDE_EXCEPTIONS)
beforeEach(() => world.reset())

async function audit(pod: JsonObject, policies = [policyText(world.keys)], registries = {}) {
  const { workloads } = await audits.audit([pod], { policies, registries })
  const findings = workloads.flatMap((each) => each.findings)
  return { findings, types: findings.map(({ type }) => type) }
}

/** One text is a manifest for amd64. Texts by architecture are an index. */
type Content = string | Record<string, string>

/** Pushes `REPOSITORY:TAG`. Each index has a digest of its own, like one that was built again. */
async function push(name: string, content: Content, isSigned = false) {
  const [repository = '', tag = ''] = name.split(':')
  const target = { url: world.registry.url, repository }
  const pushIndex = async (texts: Record<string, string>) => {
    const manifests = []
    for (const [architecture, text] of Object.entries(texts)) {
      const image = await pushImage(target, { text, architecture: architecture as 'amd64' })
      manifests.push({ ...image, platform: { architecture, os: 'linux' } })
    }
    const annotations = { name }
    return pushManifest(
      target,
      { schemaVersion: 2, mediaType: OCI_INDEX, manifests, annotations },
      { tag },
    )
  }
  const descriptor = await (typeof content === 'string'
    ? pushImage(target, { text: content, tag })
    : pushIndex(content))
  const reference = `${world.registry.host}/${repository}`
  if (isSigned) await signImage(target, { descriptor, reference }, [world.signers.release], 'tag')
  const { digest } = descriptor
  return { tagged: `${reference}:${tag}`, digest, id: `${reference}@${digest}` }
}

describe('a node that reports the digest of another tag', () => {
  interface Row {
    name: string
    tag: Content
    reported: Content
    /** The reported digest is in another repository. */
    isElsewhere?: true
    /** The status names the other tag too. */
    namesIt?: true
    architecture?: string
    types: string[]
  }
  const both = { amd64: 'a', arm64: 'b' }
  const rebuilt = { amd64: 'a', arm64: 'c' }

  testVariants<Row>(
    [
      { name: 'the same images pass', tag: both, reported: both, types: [] },
      {
        name: 'attestations in the index do not count',
        tag: { ...both, unknown: '1' },
        reported: { ...both, unknown: '2' },
        types: [],
      },
      {
        name: 'an image that was promoted passes',
        tag: 'a',
        reported: both,
        isElsewhere: true,
        types: [],
      },
      {
        name: 'a shared image passes if the index is that of the reported tag',
        tag: both,
        reported: rebuilt,
        namesIt: true,
        types: [],
      },
      {
        name: 'a shared image is unknown if the tag may have had that index',
        tag: both,
        reported: rebuilt,
        types: ['unknown'],
      },
      {
        name: "a shared image of the Pod's architecture passes",
        tag: both,
        reported: rebuilt,
        architecture: 'amd64',
        types: [],
      },
      {
        name: 'a shared image of another architecture fails',
        tag: both,
        reported: rebuilt,
        namesIt: true,
        architecture: 'arm64',
        types: ['fail'],
      },
      {
        name: 'other images fail',
        tag: both,
        reported: { amd64: 'x' },
        namesIt: true,
        types: ['fail'],
      },
      {
        name: 'shared attestations alone fail',
        tag: { ...both, unknown: '1' },
        reported: { amd64: 'x', unknown: '1' },
        namesIt: true,
        types: ['fail'],
      },
      {
        name: 'other images in another repository are unknown',
        tag: both,
        reported: 'x',
        isElsewhere: true,
        types: ['unknown'],
      },
    ],
    oneIn(3),
  )('$name', async ({ name, tag, reported, isElsewhere, namesIt, architecture, types }) => {
    const repository = name.toLowerCase().replace(/\W+/g, '-')
    const own = await push(`${repository}:2`, tag, true)
    const other = await push(`${isElsewhere ? 'dev/' : ''}${repository}:1`, reported)
    const status = { name: 'c0', image: (namesIt ? other : own).tagged, imageID: other.id }
    const pod = runningPod('web', [[own.tagged, '']])
    const nodeSelector = architecture ? { 'kubernetes.io/arch': architecture } : {}
    const spec = { ...objectAt(pod, 'spec'), nodeSelector }
    const found = await audit({ ...pod, spec, status: { containerStatuses: [status] } })
    expect(found.types).toEqual(types)
    for (const { message } of found.findings) expect(message).toContain('do not sign that digest')
  })

  test.each(['plain', 'dev/plain'])(
    "an unsigned image that is reported from %s fails by its own tag's digest",
    async (repository) => {
      const own = await push('plain:2', both)
      const other = await push(`${repository}:1`, both)
      const { findings } = await audit(runningPod('web', [[own.tagged, other.id]]))
      expect(findings).toMatchObject([{ type: 'fail', images: [{ digest: own.digest }] }])
      expect(JSON.stringify(findings)).not.toContain(other.digest)
    },
  )

  test('every container of a Pod is compared', async () => {
    const toContainer = async (name: string) =>
      [
        (await push(`${name}:2`, both, true)).tagged,
        (await push(`dev/${name}:1`, both)).id,
      ] as const
    const containers = [await toContainer('first'), await toContainer('second')]
    expect((await audit(runningPod('web', containers))).types).toEqual([])
  })

  test.each([
    ['is unknown if the tag passes', true, 'unknown'],
    ['fails if the tag fails too', false, 'fail'],
  ])('content that cannot be read %s', async (_, isSigned, type) => {
    const own = await push(`closed-${type}:2`, 'a', isSigned)
    const other = await push(`closed-${type}:1`, both)
    const child = await pushImage(
      { url: world.registry.url, repository: 'b' },
      { text: 'b', architecture: 'arm64' },
    )
    world.registry.failures.add(
      { kind: 'status', status: 403 },
      { on: new RegExp(`manifests/${child.digest}`) },
    )
    expect((await audit(runningPod('web', [[own.tagged, other.id]]))).findings).toMatchObject([
      { type, message: expect.stringContaining('could not be compared') },
    ])
  })
})

describe('debug containers', () => {
  const ALL = 'pods, pods/ephemeralcontainers'
  const matching = (resources: string, name = 'signed') =>
    policyText(world.keys, { name }).replace(ALL, resources)
  const forbidding = (resources: string) => `apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: no-debugger}
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [${resources}]}
  validations: [{expression: "!has(object.spec.ephemeralContainers)"}]
`
  const debugged = (app: PushedImage, debug: PushedImage, state: string) => ({
    ...runningPod('web', []),
    spec: {
      containers: [{ name: 'app', image: app.pinned }],
      ephemeralContainers: [{ name: 'debugger', image: debug.pinned }],
    },
    status: { ephemeralContainerStatuses: [{ name: 'debugger', state: { [state]: {} } }] },
  })

  testVariants<[string, string, () => string[], string[]]>(
    [
      ['fails a policy that matches kubectl debug', 'running', () => [matching(ALL)], ['fail']],
      ['fails before it has started', 'waiting', () => [matching(ALL)], ['fail']],
      ['is left out once it has exited', 'terminated', () => [matching(ALL)], []],
      ['fails a policy that names only Pods', 'running', () => [matching('pods')], ['fail']],
      [
        'fails a policy for kubectl debug alone',
        'running',
        () => [
          matching('pods').replace(' + images.ephemeralContainers', ''),
          matching('pods/ephemeralcontainers', 'debug'),
        ],
        ['fail'],
      ],
      [
        'fails a ValidatingPolicy that matches kubectl debug',
        'running',
        () => [forbidding(ALL)],
        ['fail'],
      ],
      [
        'is left out of a ValidatingPolicy once it has exited',
        'terminated',
        () => [forbidding(ALL)],
        [],
      ],
      [
        'fails a ValidatingPolicy that names only Pods',
        'running',
        () => [forbidding('pods')],
        ['fail'],
      ],
    ],
    oneIn(3),
  )('an unsigned one %s', async (_, state, policies, types) => {
    expect((await audit(debugged(signed, unsigned, state), policies())).types).toEqual(types)
  })

  test('a signed one does not repeat the failure of its Pod', async () => {
    expect((await audit(debugged(unsigned, signed, 'running'))).findings).toMatchObject([
      { type: 'fail', images: [{ image: unsigned.pinned }] },
    ])
  })

  test.each([
    ['ImageValidatingPolicy', 'signed', () => matching(ALL)],
    ['ValidatingPolicy', 'no-debugger', () => forbidding(ALL)],
  ])('one that only an exception from a %s lets run is a skip', async (kind, name, policy) => {
    const exception = JSON.stringify({
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: 'debugging', namespace: 'shop' },
      spec: {
        policyRefs: [{ kind, name }],
        matchConditions: [{ name: 'debugged', expression: 'has(object.spec.ephemeralContainers)' }],
      },
    })
    const pod = debugged(signed, unsigned, 'running')
    expect((await audit(pod, [policy(), exception])).types).toEqual(['skip'])
  })

  test('one whose signature cannot be read is unknown', async () => {
    world.registry.failures.add({ kind: 'status', status: 403 }, { on: /\/unsigned\// })
    expect((await audit(debugged(signed, unsigned, 'running'))).types).toEqual(['unknown'])
  })
})

describe('mirrors', () => {
  const through = (askOrigin: boolean) => {
    const { host } = world.registry
    return { mirrors: [{ origin: `${host}/origin`, endpoints: [`${host}/cache`], askOrigin }] }
  }
  const atOrigin = (name: string) => name.replace('/cache/', '/origin/')

  test.each([
    ['a signed image passes', 'a', true, []],
    ['an unsigned image is unknown', 'b', false, ['unknown']],
  ])('with an origin that is not asked, %s', async (_, name, isSigned, types) => {
    const { tagged, id } = await push(`cache/${name}:1`, name, isSigned)
    const pod = runningPod('web', [[atOrigin(tagged), atOrigin(id)]])
    expect((await audit(pod, undefined, through(false))).types).toEqual(types)
    expect(JSON.stringify(world.registry.requests)).not.toContain('/origin/')
  })

  test("the mirror's tag is compared with what runs", async () => {
    const own = await push('cache/c:2', { amd64: 'c' }, true)
    const other = await push('cache/c:1', { amd64: 'c' })
    const pod = runningPod('web', [[atOrigin(own.tagged), atOrigin(other.id)]])
    expect((await audit(pod, undefined, through(false))).types).toEqual([])
  })

  test("a mirror's unsigned index gives way to the origin's", async () => {
    const cached = await push('cache/d:1', { amd64: 'd' })
    const { tagged } = await push('origin/d:1', { amd64: 'd', arm64: 'd' }, true)
    const pod = runningPod('web', [[tagged, atOrigin(cached.id)]])
    expect((await audit(pod, undefined, through(true))).types).toEqual([])
  })
})

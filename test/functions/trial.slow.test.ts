import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { listFunctionReports } from '#shared/admission/dry-run/report.ts'
import { AdmissionError } from '#shared/errors.ts'
import { objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import { describeEndedTrial } from '#shared/tools/fleet/inspect/static-problems.ts'
import { examineWebhooks } from '#shared/tools/fleet/status/webhooks.ts'
import { getRoute } from '#shared/tools/webhook/url.ts'
import { imagesOf, type Workload, workload } from '#test/cluster/parts/objects.ts'
import { applying } from '#test/fakes/pod-mutations.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import {
  createRelease,
  pair,
  type Release,
  type ReleaseOptions,
  signedBy,
  startApiServer,
} from './stale-webhooks-setup.ts'

const AUDIT = { validationActions: ['Audit'] }
const TEMPLATES = ['Deployment', 'StatefulSet', 'DaemonSet', 'Job', 'CronJob'] as const

let world: World
let signed: { tag: string; pinned: string }
let unsigned: typeof signed
let releases: Record<'Audit' | 'Deny', Release>

const release = (documents: object[], { cluster }: ReleaseOptions = {}) =>
  createRelease(world, documents, { cluster: { pin: 'workloads', ...cluster } })
const policy = (spec: object = {}, name = 'signed') => signedBy(world, 'release', name, spec)
const never = (spec: object = {}) =>
  validatingDocument({ validations: [{ expression: 'false', message: 'never' }], ...spec }, 'never')
const start = (each: Release, bindings?: Parameters<typeof startApiServer>[2]) =>
  startApiServer(world, pair(each, each), bindings)
const create = (kind: Workload, image: string, metadata: object = {}): JsonObject =>
  withMetadata(JSON.parse(JSON.stringify(workload(kind, image, metadata))), { namespace: 'shop' })
const ownedBy = (owner = { apiVersion: 'postgresql.cnpg.io/v1', kind: 'Cluster' }) => ({
  ownerReferences: [{ ...owner, name: 'orders', uid: 'a', controller: true }],
})
/** The images that were stored, or else the denial. */
const outcome = ({ verdict, status, object }: ChainResult) =>
  verdict === 'admitted' ? imagesOf(JSON.parse(JSON.stringify(object))).join() : status.message
const listWebhooks = ({ mutating, validating }: Release) =>
  [mutating, validating].flatMap((each) => objectsAt(each, 'webhooks'))

useHeldTimers()
beforeAll(async () => {
  world = await createWorld()
  const push = async (name: string, keys: 'release'[]) => ({
    pinned: (await world.push(name, keys)).pinned,
    tag: `${world.registry.host}/${name}:1.0`,
  })
  signed = await push('shop/signed', ['release'])
  unsigned = await push('shop/unsigned', [])
  releases = { Audit: await release([policy(AUDIT)]), Deny: await release([policy()]) }
})
afterAll(() => world.close())

describe('a policy on trial', () => {
  test.each(TEMPLATES)(
    'leaves the tag of a %s, and has nothing to say about a signed image',
    async (kind) => {
      const result = await (await start(releases.Audit))(create(kind, signed.tag))
      expect([outcome(result), result.warnings]).toEqual([signed.tag, []])
    },
  )

  test.each(['Pod', 'Deployment'] as const)(
    'warns of an unsigned image in a %s, and records it',
    async (kind) => {
      const result = await (await start(releases.Audit))(create(kind, unsigned.tag))
      expect(outcome(result)).toBe(unsigned.tag)
      expect(result.warnings.join()).toMatch(
        /Policy signed failed: not signed by release.*no signature found/,
      )
      expect(JSON.stringify(result.auditAnnotations)).toContain('not signed by release')
    },
  )

  test.each([
    { apiVersion: 'postgresql.cnpg.io/v1', kind: 'Cluster' },
    { apiVersion: 'apps/v1', kind: 'StatefulSet' },
  ])('leaves the tag in a Pod of a $apiVersion $kind, and verifies it', async (owner) => {
    const admit = await start(releases.Audit)
    const good = await admit(create('Pod', signed.tag, ownedBy(owner)))
    expect([outcome(good), good.warnings]).toEqual([signed.tag, []])
    const bad = await admit(create('Pod', unsigned.tag, ownedBy(owner)))
    expect([outcome(bad), bad.warnings.join()]).toEqual([
      unsigned.tag,
      expect.stringContaining('no signature found'),
    ])
  })

  test("does not keep a denying policy from pinning an operator's Pod", async () => {
    const admit = await start(await release([policy(AUDIT, 'tried'), policy()]))
    expect(outcome(await admit(create('Pod', signed.tag, ownedBy())))).toBe(signed.pinned)
  })

  test.each(['workloads', 'pods'] as const)(
    "lends no digest to a denying policy in an operator's Pod, with pin: %s",
    async (pin) => {
      const needsDigests = policy({
        validationConfigurations: { mutateDigest: false, verifyDigest: false },
        validations: [{ expression: "images.containers.all(i, i.contains('@'))", message: 'tag' }],
      })
      const admit = await start(
        await release([policy(AUDIT, 'tried'), needsDigests], { cluster: { pin } }),
      )
      const { verdict } = await admit(create('Pod', signed.tag, ownedBy()))
      expect(verdict).toBe('refused')
    },
  )

  test('leaves the tag of a workload whose Pods it does not judge', async () => {
    const rule = {
      apiGroups: ['apps'],
      apiVersions: ['v1'],
      operations: ['CREATE'],
      resources: ['deployments'],
    }
    const admit = await start(
      await release([policy({ ...AUDIT, matchConstraints: { resourceRules: [rule] } })]),
    )
    const result = await admit(create('Deployment', signed.tag))
    expect([outcome(result), result.warnings]).toEqual([signed.tag, []])
  })

  test('warns as a ValidatingPolicy too', async () => {
    const result = await (await start(await release([never(AUDIT)])))(create('Pod', signed.tag))
    expect([outcome(result), result.warnings.join()]).toEqual([
      signed.tag,
      expect.stringContaining('never'),
    ])
  })

  test('shares no webhook with a policy that denies or mutates', async () => {
    const mutation = applying('labels', "Object{metadata: Object.metadata{labels: {'a': 'b'}}}")
    const mixed = await release([
      policy(),
      policy(AUDIT, 'tried'),
      never({ validationActions: ['Warn'] }),
      mutation,
    ])
    const webhooks = listWebhooks(mixed).map(
      (each) => `${getRoute(each).join('/')} ${each.failurePolicy}`,
    )
    expect(webhooks).toEqual([
      'mpol/mutate/labels Fail',
      'ivpol/mutate/signed Fail',
      'ivpol/mutate/tried Ignore',
      'ivpol/validate/signed Fail',
      'ivpol/validate/tried Ignore',
      'vpol/validate/never Ignore',
    ])
    expect(outcome(await (await start(mixed))(create('Deployment', signed.tag)))).toBe(
      signed.pinned,
    )
  })

  test.each([
    [
      'verifyDigest',
      { validationConfigurations: { mutateDigest: false } },
      'does not have a digest',
    ],
    [
      'a validation',
      {
        validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
        validations: [
          { expression: "images.containers.all(i, i.contains('@'))", message: 'no digest' },
        ],
      },
      'no digest',
    ],
  ])('gives no digest to a policy that denies tags by %s', async (_, spec, denial) => {
    const both = await release([policy(spec), policy(AUDIT, 'tried')])
    // A stale webhook evaluates both policies in one call.
    for (const webhooks of [both, releases.Audit]) {
      const admit = await startApiServer(world, pair(both, webhooks))
      expect(outcome(await admit(create('Deployment', signed.tag)))).toContain(denial)
    }
  })
})

describe('functions that cannot judge', () => {
  const NO_BUNDLE = {
    refused: new AdmissionError('POLICY_BUNDLE_UNAVAILABLE', 'no bundle'),
    isFallback: true,
  }
  const LARGE = { annotations: { note: 'x'.repeat(80_000) } }
  const small = { cluster: { limits: { bodyBytes: 65_536 } } }

  test.each([
    ['are down', 'down'],
    ['have no policy bundle', NO_BUNDLE],
  ] as const)('admit during a trial, and refuse after it, when they %s', async (_, bindings) => {
    const pod = create('Pod', signed.tag)
    expect(outcome(await (await start(releases.Audit, bindings))(pod))).toBe(signed.tag)
    expect((await (await start(releases.Deny, bindings))(pod)).verdict).toBe('refused')
  })

  test.each([
    ['Audit', 'Deny', 'refused'],
    ['Deny', 'Audit', 'admitted'],
  ] as const)(
    'without their bundle, built with %s, take the webhooks of %s at their word: %s',
    async (built, synced, verdict) => {
      const admit = await startApiServer(world, pair(releases[built], releases[synced]), {
        isFallback: true,
      })
      expect((await admit(create('Pod', signed.tag))).verdict).toBe(verdict)
    },
  )

  test('admit a request that is too large during a trial, and say so', async () => {
    const trial = await release([policy(AUDIT)], small)
    const result = await (await start(trial))(create('Pod', unsigned.tag, LARGE))
    expect(outcome(result)).toBe(unsigned.tag)
    expect(result.warnings.join()).toContain(
      'not checked, and admitted because no policy of this webhook denies',
    )
    expect(Object.keys(result.auditAnnotations).join()).toContain('image-policy-failed-open')
    expect(trial.lines.at(-1)).toMatchObject({
      verdict: 'allow',
      error: { code: 'REQUEST_TOO_LARGE' },
    })
  })

  test.each([
    ['the policy', () => [policy()]],
    ['a policy that no webhook names', () => [policy(AUDIT), never()]],
  ])(
    'deny such a request through the webhooks of the trial once %s denies',
    async (_, documents) => {
      const admit = await startApiServer(
        world,
        pair(await release(documents(), small), releases.Audit),
      )
      expect((await admit(create('Pod', unsigned.tag, LARGE))).verdict).toBe('refused')
    },
  )
})

describe('going to Deny, or back', () => {
  const ACTIONS = ['Audit', 'Deny'] as const
  const STATES = ACTIONS.flatMap((mutate) =>
    ACTIONS.flatMap((validate) =>
      ACTIONS.flatMap((mutating) =>
        ACTIONS.map((validating) => ({ mutate, validate, mutating, validating })),
      ),
    ),
  )

  test.each(STATES)(
    'denies no signed workload for good with mutate on $mutate, validate on $validate, and webhooks of $mutating and $validating',
    async ({ mutate, validate, mutating, validating }) => {
      const admit = await startApiServer(world, {
        mutate: releases[mutate],
        validate: releases[validate],
        mutating: releases[mutating],
        validating: releases[validating],
      })
      for (const kind of ['Deployment', 'CronJob'] as const) {
        const lacksDigest = mutate === 'Audit' && validate === 'Deny'
        const stored = mutate === 'Deny' ? signed.pinned : signed.tag
        const said = outcome(await admit(create(kind, signed.tag)))
        expect(said).toEqual(lacksDigest ? expect.stringContaining('try again') : stored)
        const { verdict } = await admit(create(kind, unsigned.tag))
        expect(verdict).toBe(validate === 'Deny' ? 'refused' : 'admitted')
      }
    },
  )

  test('a tag that mutate has not seen is denied in a template', async () => {
    const { Deny } = releases
    const none = { ...Deny, mutating: { ...Deny.mutating, webhooks: [] } }
    const admit = await startApiServer(world, { ...pair(Deny, Deny), mutating: none })
    expect(outcome(await admit(create('Deployment', signed.tag)))).toContain(
      'does not have a digest',
    )
  })

  test('a template of the trial stays as it is until its image is given a digest, which then stays', async () => {
    const manifest = create('Deployment', signed.tag)
    const stored = (await (await start(releases.Audit))(manifest)).object!
    const admit = await start(releases.Deny)
    const apply = (image: string, old: JsonObject) =>
      admit(
        withMetadata(create('Deployment', image), { uid: stringAt(old, 'metadata', 'uid') }),
        old,
      )
    expect(outcome(await apply(signed.tag, stored))).toBe(signed.tag)
    const pinned = (await apply(signed.pinned, stored)).object!
    expect(outcome(await apply(signed.tag, pinned))).toBe(signed.pinned)
  })
})

describe('status', () => {
  const commands = {
    sync: 'countersign sync',
    update: 'run `countersign sync`',
    doctor: 'countersign doctor',
    kubectl: 'kubectl',
  }
  const listOpened = (stored: Release, files: Release) => {
    const applied = {
      own: [stored.validating],
      all: [],
      others: [],
      listed: undefined,
      caBundle: undefined,
    }
    const { problems } = examineWebhooks(
      applied,
      [files.validating],
      { changes: [], unstated: [] },
      {
        deployment: files.deployment,
        cluster: files.config.clusters[0]!,
        hash: nodeHash,
        commands,
      },
    )
    return problems
      .filter(({ type }) => type === 'failing-open')
      .map(({ message }) => message.split(': ').at(-1))
  }

  test.each([
    ['signed', 'tried'],
    ['shop/signed', 'lab/signed'],
  ])(
    'names the webhook of %s once that denies, and not that of %s on trial',
    async (first, second) => {
      const own = { webhookConfiguration: { timeoutSeconds: 7 } }
      const trial = await release([
        policy({ ...own, ...AUDIT }, first),
        policy({ ...own, ...AUDIT }, second),
      ])
      const next = await release([policy(own, first), policy({ ...own, ...AUDIT }, second)])
      expect(listOpened(trial, next)).toEqual([
        expect.stringMatching(/^signed(\.shop)?\.n?ivpol-ignore\.validate\.countersign\.dev$/),
      ])
      expect([listOpened(trial, trial), listOpened(next, next)]).toEqual([[], []])
    },
  )

  test.each([
    ['Audit', 'Audit', []],
    ['Deny', 'Audit', ['fail failing-open']],
    ['Deny', 'Deny', []],
  ] as const)(
    'learns from functions on %s whether static webhooks of %s fail open',
    async (deployed, applied, expected) => {
      const admit = await startApiServer(world, pair(releases[deployed], releases[applied]))
      const { warnings } = await admit(
        create('Pod', signed.tag, { name: DRY_RUN_POD }),
        undefined,
        true,
      )
      const reports = listFunctionReports(warnings.join('\n'), () => true)
      expect(reports).toHaveLength(2)
      const problems = describeEndedTrial(reports, releases[deployed].config.clusters[0]!)
      expect(problems.map(({ level, type }) => `${level} ${type}`)).toEqual(expected)
    },
  )
})

import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { toImageReview } from '#shared/admission/image-review.ts'
import { toReview } from '#shared/admission/response.ts'
import type { PolicyRecord } from '#shared/engine/messages/policy-record.ts'
import { MAX_MESSAGE_CHARS } from '#shared/limits/review.ts'
import { withoutContainers } from '#test/fakes/denial.ts'
import { pushWithFutureBundle } from '#test/fakes/future-bundle.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  admit,
  callFor,
  createWorld,
  type KeyName,
  type PushedImage,
  podWith,
  policyText,
  requestFor,
  type World,
} from '#test/fakes/world.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'

useHeldTimers()

const SIGNERS = {
  signed: ['release'],
  blocked: ['release', 'audit'],
  foreign: ['other'],
  unsigned: [],
  bare: [],
  down: ['release'],
  limited: ['release'],
  withheld: ['release'],
  private: ['release'],
} satisfies Record<string, KeyName[]>

type Name = keyof typeof SIGNERS | 'missing' | 'future'

let world: World
const pushed = new Map<string, PushedImage>()

beforeAll(async () => {
  world = await createWorld()
  for (const [name, by] of Object.entries(SIGNERS)) pushed.set(name, await world.push(name, by))
  pushed.set('future', await pushWithFutureBundle(world, 'future'))
})
afterAll(() => world.close())
beforeEach(() => {
  world.reset()
  const { failures } = world.registry
  const body = JSON.stringify({ errors: [{ code: 'DENIED', message: 'it is vulnerable' }] })
  failures.add({ kind: 'status', status: 503 }, { on: /\/down\// })
  failures.add({ kind: 'status', status: 429 }, { on: /\/limited\// })
  failures.add({ kind: 'status', status: 412, body }, { on: /\/withheld\// })
  failures.add({ kind: 'status', status: 403 }, { on: /\/private\// })
})

const tagOf = (name: Name) => `${world.registry.host}/${name}:1.0`
const pinOf = (name: Name) => pushed.get(name)?.pinned ?? `${tagOf(name)}@sha256:${'0'.repeat(64)}`

/** Writes `HOST` for the registry, and `@D` for a whole digest. */
function blank(text = ''): string {
  return withoutContainers(text)
    .replaceAll(world.registry.host, 'HOST')
    .replace(/@sha256:[0-9a-f]{64}/g, '@D')
}

const count = (key: KeyName) => `verifyImageSignatures(i, [attestors.${key}])`
const rule = (expression: string) => `    - {expression: "${expression}", message: not allowed}`
const EACH = rule(`images.containers.all(i, ${count('release')} > 0)`)
const MAPPED = rule(`images.containers.map(i, ${count('release')}).all(n, n > 0)`)
const BLOCK_LIST = rule(`images.containers.map(i, ${count('audit')}).all(n, n == 0)`)

interface Setting {
  validations?: string
  attestors?: KeyName[]
  spec?: string
  onMissing?: 'verify' | 'deny'
}

async function decide(images: readonly string[], setting: Setting = {}) {
  const { onMissing = 'verify', ...policy } = setting
  const text = policyText(world.keys, { validations: MAPPED, ...policy })
  const engine = await world.engine([text], { outcomes: { onMissing, lifetimeMs: 120_000 } })
  return admit(engine, podWith(images))
}

const SIGN = ADMISSION_SAYS.signIt
const DOWN =
  'registry HOST is unavailable, so Countersign could not verify image HOST/down:1.0: the registry answered 503'

describeVariants(['verify', 'deny'] as const)('with onMissing: %s', (onMissing) => {
  test.each<{ name: string; images: Name[]; text: string; setting?: Setting }>([
    {
      name: 'the unsigned image among signed ones',
      images: ['signed', 'unsigned', 'blocked'],
      text: `failed: not allowed (image HOST/unsigned:1.0@D: ${SIGNATURE_SAYS.unsigned}; ${SIGN})`,
    },
    {
      name: 'a wrong key',
      images: ['foreign'],
      text: `failed: not allowed (image HOST/foreign:1.0@D: no valid signature (signature does not match this ECDSA P-256 key); ${SIGN})`,
    },
    {
      name: 'a cause that two images share once',
      images: ['unsigned', 'bare', 'unsigned'],
      setting: { validations: EACH },
      text: 'failed: not allowed (images HOST/unsigned:1.0@D, HOST/bare:1.0@D: no signature found; sign the images as the policy requires)',
    },
    {
      name: 'an image once that has two causes',
      images: ['foreign'],
      setting: {
        attestors: ['release', 'audit'],
        validations: rule(`images.containers.all(i, ${count('release')} + ${count('audit')} > 0)`),
      },
      text: `failed: not allowed (image HOST/foreign:1.0@D: attestor release: no valid signature (signature does not match this ECDSA P-256 key); attestor audit: no valid signature (signature does not match this Ed25519 key); ${SIGN})`,
    },
    {
      name: "no image again that the policy's message has named",
      images: ['unsigned'],
      setting: {
        validations: `    - {expression: "images.containers.all(i, ${count('release')} > 0)", messageExpression: "'unsigned: ' + images.containers[0]"}`,
      },
      text: `failed: unsigned: HOST/unsigned:1.0@D (no signature found; ${SIGN})`,
    },
    {
      name: 'the image on a block list, and not the one that its key has not signed',
      images: ['signed', 'blocked'],
      setting: { validations: BLOCK_LIST, attestors: ['audit'] },
      text: 'failed: not allowed (image HOST/blocked:1.0@D: it has a signature that the policy forbids)',
    },
    {
      name: 'the image that breaks a rule about names',
      images: ['signed', 'blocked'],
      setting: { validations: rule("images.containers.all(i, !i.contains('blocked'))") },
      text: 'failed: not allowed (image HOST/blocked:1.0@D)',
    },
    {
      name: 'no image if the Pod itself is at fault',
      images: ['unsigned'],
      setting: { validations: `${rule('has(object.metadata.labels)')}\n${MAPPED}` },
      text: 'failed: not allowed',
    },
    {
      name: 'a missing tag',
      images: ['signed', 'missing'],
      text: 'error: tag not found, so Countersign could not verify image HOST/missing:1.0; correct the name, or push the image',
    },
    { name: 'an outage', images: ['signed', 'down'], text: `error: ${DOWN}; try again later` },
    {
      name: 'an unsigned image beside an outage',
      images: ['down', 'signed', 'unsigned'],
      text: `error: ${DOWN}; image HOST/unsigned:1.0@D: no signature found; ${SIGN}`,
    },
    {
      name: "the policy's message for an image that breaks a rule beside an outage",
      images: ['down', 'blocked'],
      setting: {
        validations: `${MAPPED}\n${rule("images.containers.all(i, !i.contains('blocked'))")}`,
      },
      text: `error: ${DOWN}; image HOST/blocked:1.0@D: not allowed`,
    },
    {
      name: 'the unsigned image, although the policy would pass it alone',
      images: ['signed', 'unsigned'],
      setting: {
        validations: rule(
          `size(images.containers) < 2 || images.containers.all(i, ${count('release')} > 0)`,
        ),
      },
      text: `failed: not allowed (image HOST/unsigned:1.0@D: no signature found; ${SIGN})`,
    },
    {
      name: 'a refused login',
      images: ['private'],
      text: 'error: could not verify image HOST/private:1.0: the registry answered 403; check the name, or ask the platform team to give Countersign a login for that repository',
    },
    {
      name: 'a signature that is not supported',
      images: ['future'],
      text: 'error: a signature is not supported, so Countersign could not verify image HOST/future:1.0@D: bundle media type is "application/vnd.dev.sigstore.bundle.v0.4+json", expected versions 0.1 to 0.3; sign the image again in a supported form, or upgrade Countersign',
    },
    {
      name: "the registry's reason to refuse an image",
      images: ['withheld'],
      text: `error: registry HOST refuses the image, so Countersign could not verify image HOST/withheld:1.0 (the registry answered 412 DENIED: "it is vulnerable"); use another image, or ask the registry's administrator`,
    },
  ])('a denial names $name, and no warning repeats it', async ({ images, text, setting }) => {
    const { mutated, validated } = await decide(images.map(tagOf), { ...setting, onMissing })
    expect(blank(validated.status?.message)).toBe(`Policy signed ${text}`)
    expect([...mutated.warnings, ...validated.warnings]).toEqual([])
  })

  describe.each([
    ['tag', tagOf],
    ['digest', pinOf],
  ])('for images by %s', (_, nameOf) => {
    test.each<[Name[], number, cause: PolicyRecord['cause'], Setting?]>([
      [['down'], 503, undefined],
      [['signed', 'limited', 'down'], 503, undefined],
      [['down', 'signed'], 503, undefined, { validations: BLOCK_LIST, attestors: ['audit'] }],
      [['down', 'blocked'], 403, undefined, { validations: BLOCK_LIST, attestors: ['audit'] }],
      [['down', 'unsigned'], 403, undefined],
      [['unsigned', 'down'], 403, undefined, { validations: EACH }],
      [['down', 'missing'], 403, undefined],
      [['down', 'withheld'], 403, undefined],
      [['private'], 403, undefined],
      [['missing'], 403, 'image-not-found'],
      [['future'], 403, 'signature-unsupported'],
      [['down', 'future'], 403, undefined],
      [['withheld'], 403, 'image-refused'],
      [['withheld', 'unsigned'], 403, 'image-refused'],
      [['withheld'], 403, 'image-refused', { validations: BLOCK_LIST, attestors: ['audit'] }],
    ])('%j is denied with %i and the cause %s', async (images, code, cause, setting = {}) => {
      const { validated } = await decide(images.map(nameOf), { ...setting, onMissing })
      const reason = code === 503 ? 'ServiceUnavailable' : 'Forbidden'
      expect(validated.status).toMatchObject({ code, reason })
      expect((validated.record.policies as PolicyRecord[]).map((each) => each.cause)).toEqual([
        cause,
      ])
      expect(JSON.stringify(toReview('uid', validated, 'validate'))).not.toMatch(/retryAfter/i)
    })
  })
})

describe('of several policies', () => {
  const only = (name: string, repository: Name, more = '') =>
    policyText(world.keys, {
      name,
      spec: `  matchImageReferences: [{glob: "*/${repository}:*"}]\n${more}`,
    })

  test.each([
    { name: 'denies', actions: '[Deny]', code: 403 },
    { name: 'only audits', actions: '[Audit]', code: 503 },
  ])('one that $name an unsigned image beside an outage gives $code', async (row) => {
    const strict = only('b', 'unsigned', `  validationActions: ${row.actions}`)
    const engine = await world.engine([only('a', 'down'), strict])
    const { validated } = await admit(engine, podWith([tagOf('down'), tagOf('unsigned')]))
    expect(validated.status?.code).toBe(row.code)
  })

  test.each([
    ['down', 503],
    ['unsigned', 403],
  ] as const)(
    'one that needs the evidence of another for the image %s gives %i',
    async (name, code) => {
      const relying = policyText(world.keys, { name: 'relying', validations: rule('true') })
      const engine = await world.engine([relying, only('a', name)])
      const { status } = await engine.validate(requestFor(podWith([pinOf(name)])), callFor())
      expect(status?.code).toBe(code)
    },
  )

  test('a cause that they share is told once', async () => {
    const engine = await world.engine([only('a', 'down'), only('b', 'down')])
    const { validated } = await admit(engine, podWith([tagOf('down')]))
    expect(blank(validated.status?.message)).toBe(
      `Policy a error: ${DOWN}; try again later; Policy b error: same cause as policy a`,
    )
  })

  test('none is crowded out by the long messages of others', async () => {
    const validations = `    - {expression: 'false', message: ${'long'.repeat(500)}}`
    const names = Array.from({ length: 12 }, (_, at) => `policy-${at}`)
    const engine = await world.engine(
      names.map((name) => policyText(world.keys, { name, validations })),
    )
    const { status } = await engine.validate(requestFor(podWith([pinOf('signed')])), callFor())
    expect(status?.message.length).toBeLessThanOrEqual(MAX_MESSAGE_CHARS)
    expect(status?.message.match(/Policy \S+ failed/g)).toHaveLength(names.length)
  })
})

test('an error of CEL is final, also while the registry is down', async () => {
  const expression = `images.containers.all(i, ${count('release')} > 0 || true) && object.spec.absent`
  const { validated } = await decide([pinOf('down')], { validations: rule(`${expression} == 1`) })
  expect(validated.status).toMatchObject({
    code: 403,
    message: 'Policy signed error: failed to evaluate policy: no such key: absent',
  })
})

test.each<[string, string, Name[], number]>([
  [
    'wants any image at all',
    `${rule('images.containers.size() > 0')}\n${MAPPED}`,
    ['down', 'unsigned'],
    403,
  ],
  [
    'wants any image at all',
    `${rule('images.containers.size() > 0')}\n${MAPPED}`,
    ['down', 'signed'],
    503,
  ],
  ['wants a label as well', `${MAPPED}\n${rule('has(object.metadata.labels)')}`, ['down'], 403],
  [
    'wants one signed image',
    rule(`images.containers.exists(i, ${count('release')} > 0)`),
    ['unsigned', 'down'],
    503,
  ],
])(
  'a policy that %s answers an outage by what it would say afterwards',
  async (_, validations, images, code) => {
    const { validated } = await decide(images.map(pinOf), { validations })
    expect(validated.status?.code).toBe(code)
    expect(validated.status?.message.includes('try again')).toBe(code === 503)
  },
)

test('an unsigned image keeps its 403 behind forty in an outage', async () => {
  const down = Array.from({ length: 40 }, (_, at) => pinOf('down').replace(':1.0', `:${at}`))
  const { validated } = await decide([...down, pinOf('unsigned')])
  expect(validated.status).toMatchObject({
    code: 403,
    message: expect.stringContaining(tagOf('unsigned')),
  })
})

test('twenty unsigned images are all named within the kilobyte of an event', async () => {
  const names = Array.from({ length: 20 }, (_, at) => `app-${at}`)
  const images = await Promise.all(names.map((name) => world.push(name, [])))
  const { validated } = await decide(images.map(({ tagged }) => tagged))
  const message = validated.status?.message ?? ''
  expect(message.length).toBeLessThan(900)
  expect(images.filter(({ tagged }) => !message.includes(tagged))).toEqual([])
  expect(message).toContain('no signature found')
})

describe('what is admitted or has no warnings', () => {
  const TEXT = `Policy signed failed: not allowed (image HOST/unsigned:1.0@D: no signature found; ${SIGN})`

  test.each([
    ['unsigned', TEXT],
    ['down', `Policy signed error: ${DOWN}; try again later`],
  ] as const)('Warn tells the same of the image %s, in one warning', async (name, text) => {
    const { mutated, validated } = await decide([tagOf(name)], {
      spec: '  validationActions: [Warn]',
    })
    expect([...new Set([...mutated.warnings, ...validated.warnings])].map(blank)).toEqual([text])
  })

  test('Audit tells the same in its annotation', async () => {
    const { validated } = await decide([tagOf('unsigned')], {
      spec: '  validationActions: [Audit]',
    })
    expect(blank(validated.auditAnnotations['image-policy-findings'])).toBe(TEXT)
  })

  test('an ImageReview has it as its reason', async () => {
    const { validated } = await decide([tagOf('unsigned')])
    expect(blank(toImageReview(validated).status.reason)).toBe(TEXT)
  })
})

test('another try is not advised if a second policy has a final cause', async () => {
  const onlyFor = (name: Name) =>
    policyText(world.keys, {
      name,
      validations: MAPPED,
      spec: `  matchImageReferences: [{glob: "*/${name}:*"}]`,
    })
  const engine = await world.engine([onlyFor('down'), onlyFor('unsigned')])
  const { status } = (await admit(engine, podWith([tagOf('down'), tagOf('unsigned')]))).validated
  expect([status?.code, blank(status?.message)]).toEqual([
    403,
    `Policy down error: ${DOWN}; Policy unsigned failed: not allowed (image HOST/unsigned:1.0@D: no signature found; ${SIGN})`,
  ])
})

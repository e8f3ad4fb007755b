import { afterAll, beforeEach, expect, test } from 'vitest'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { getAnnotation } from '#shared/seal/annotation.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  callFor,
  createWorld,
  patched,
  podWith,
  policyText,
  requestFor,
} from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'

const world = await createWorld()
const { host } = world.registry
const [UP, DOWN, GONE] = [
  (await world.push('up', ['release'])).tagged,
  `${host}/down:1`,
  `${host}/up:gone`,
]
const UNSIGNED = (await world.push('unsigned', [])).tagged
const UNCOVERED = 'other.test/proxy:1'

const policy = (spec = '') =>
  policyText(world.keys, { spec: `  matchImageReferences: [{glob: "${host}/*"}]\n${spec}` })
const exempting = (image: string) =>
  JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'vendor', namespace: 'shop' },
    spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }], images: [image] },
  })
const LENIENT = policy('  validationConfigurations: {verifyDigest: false}')
const AUDITING = policy('  validationActions: [Audit]')

useHeldTimers()
beforeEach(() => {
  world.reset()
  const failure = { kind: 'status', status: 503, headers: { 'retry-after': '0' } } as const
  world.registry.failures.add(failure, { on: /\/down\// })
})
afterAll(() => world.close())

function markedPod(mark: string | undefined, images: string[]) {
  const annotations = mark === undefined ? {} : { [MARK_ANNOTATION]: mark }
  return podWith(images, { name: 'web', namespace: 'shop', annotations })
}

// biome-ignore format: one row per line
testVariants<[string, string | undefined, string[], string | undefined, string[]?]>([
  ['a tag that it pins needs no map', 'waiting', [UP], 'not-needed'],
  ['nor does an unsigned one', 'waiting', [UNSIGNED], 'not-needed'],
  ['nor one that no policy covers', 'waiting', [UNCOVERED], 'not-needed'],
  ['only a tag whose registry is down is left to the map', 'waiting', [UP, DOWN, DOWN, UNCOVERED], `needed ${DOWN}`],
  ['a deleted tag is refused', 'waiting', [GONE], 'refused'],
  ['it is so beside a tag whose registry is down', 'waiting', [DOWN, GONE], 'refused'],
  ['a later webhook does not take a refusal back', 'refused', [DOWN], 'refused'],
  ['a later webhook keeps the tags of an earlier one', `needed ${UNCOVERED}`, [UNCOVERED, DOWN], `needed ${DOWN} ${UNCOVERED}`],
  ['it drops those that it pins', `needed ${UP}`, [UP], 'not-needed'],
  ['it names a tag once', `needed ${DOWN}`, [DOWN], `needed ${DOWN}`],
  ['an exempt tag is not left to the map', 'waiting', [DOWN], 'not-needed', [policy(), exempting(DOWN)]],
  ['one that cannot be resolved does not keep the map from the others', 'waiting', [DOWN, GONE], `needed ${DOWN}`, [policy(), exempting(GONE)]],
  ['a policy that admits bare tags leaves none to the map', 'waiting', [DOWN], 'not-needed', [LENIENT]],
  ['one that only audits refuses none', `needed ${UNCOVERED}`, [GONE, UNCOVERED], `needed ${UNCOVERED}`, [AUDITING]],
  ['the record of a used map stays', `used ${UP}`, [UP], `used ${UP}`],
  ['any other text is replaced', 'anything else', [UP], 'not-needed'],
  ['a Pod without a mark gets none', undefined, [DOWN], undefined],
], oneIn(3))("mutate's answer: %s", async (_, mark, images, expected, documents = [policy()]) => {
  const pod = markedPod(mark, images)
  const decision = await (await world.engine(documents)).mutate(requestFor(pod), callFor())
  expect(decision.allowed).toBe(true)
  expect(getAnnotation(patched(pod, decision), MARK_ANNOTATION)).toBe(expected)
})

test('a registry that is silent until the deadline leaves its tag to the map', async () => {
  world.registry.failures.add({ kind: 'stall' })
  const pod = markedPod('waiting', [UP, UNCOVERED])
  const deadline = new AbortController()
  const engine = await world.engine([policy()])
  const deciding = engine.mutate(requestFor(pod), callFor({ signal: deadline.signal }))
  await expect.poll(() => world.registry.requests.length, { timeout: 60_000 }).toBeGreaterThan(0)
  deadline.abort()
  expect(getAnnotation(patched(pod, await deciding), MARK_ANNOTATION)).toBe(`needed ${UP}`)
})

test('an update leaves the mark alone', async () => {
  const [oldObject, pod] = [markedPod('waiting', [UNCOVERED]), markedPod('waiting', [UP])]
  const request = requestFor(pod, { operation: 'UPDATE', oldObject })
  const decision = await (await world.engine([policy()])).mutate(request, callFor())
  expect(getAnnotation(patched(pod, decision), MARK_ANNOTATION)).toBe('waiting')
})

import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import { callFor, type KeyName, podWith, policyText, requestFor } from '#test/fakes/world.ts'
import { scale } from '#test/runner/random.ts'
import { type Answer, KEYS, knowing, PINNED, UNPINNED, useWorld, world } from './setup.ts'

useWorld()

/** The verdict on a Pod of the images `app` and `sidecar` under one validation. */
async function verdictOf(
  expression: string,
  answerFor: (image: string, attestor: string) => Answer,
): Promise<{ allowed: boolean; message: string | undefined }> {
  const validations = `    - expression: >-\n        ${expression}`
  const text = policyText(world.keys, { attestors: KEYS, validations, spec: UNPINNED })
  const engine = await world.engine([text], knowing(answerFor))
  const pod = podWith([PINNED('app'), PINNED('sidecar')])
  const { allowed, status } = await engine.validate(requestFor(pod), callFor())
  return { allowed, message: status?.message }
}

const A = `verifyImageSignatures(images.containers[0], [attestors.release, attestors.audit, attestors.other])`
const B = `verifyImageSignatures(images.containers[1], [attestors.release, attestors.audit, attestors.other])`
const each = (term: string) =>
  `images.containers.all(i, ${term.replaceAll('#', 'verifyImageSignatures(i, [attestors.release, attestors.audit, attestors.other])')})`

describe('an inconclusive signature', () => {
  /** `release` verifies, `audit` cannot be told, `other` did not sign. */
  const half = (_: string, attestor: string): Answer =>
    attestor === 'release' ? 'yes' : attestor === 'audit' ? 'unknown' : 'no'

  test.each([
    { name: 'does not matter if another signature is enough', expression: each('# > 0') },
    {
      name: 'does not matter in a map() if another signature is enough',
      expression: `images.containers.map(i, verifyImageSignatures(i, [attestors.release, attestors.audit])).all(e, e > 0)`,
    },
    { name: 'does not matter beside a true operand of ||', expression: `true || ${A} == 0` },
  ])('$name', async ({ expression }) => {
    expect(await verdictOf(expression, half)).toEqual({ allowed: true, message: undefined })
  })

  test.each([
    {
      name: 'not this key',
      expression: 'verifyImageSignatures(images.containers[0], [attestors.audit]) == 0',
    },
    { name: 'fewer than two', expression: each('# < 2') },
    { name: 'exactly one', expression: each('# == 1') },
    { name: 'not two', expression: each('# != 2') },
    { name: 'no more than one, from the other side', expression: each('1 >= #') },
    {
      name: 'a negation',
      expression: `!images.containers.exists(i, verifyImageSignatures(i, [attestors.release, attestors.audit]) > 1)`,
    },
    { name: 'two images alike', expression: `${A} == ${B}` },
    { name: 'one image no better than the other', expression: `${A} >= ${B}` },
    { name: 'a condition of a ternary', expression: `${A} > 1 ? false : true` },
    { name: 'a count as an index', expression: `[false, true, false, false][${A}]` },
    {
      name: 'a count of images',
      expression: `images.containers.filter(i, verifyImageSignatures(i, [attestors.release, attestors.audit]) > 1).size() == 0`,
    },
    {
      name: 'exactly one image',
      expression: `${each('# > 0')} && !images.containers.exists_one(i, verifyImageSignatures(i, [attestors.release, attestors.audit]) > 1)`,
    },
    { name: 'membership in a list', expression: each('# in [1]') },
    { name: 'a text', expression: each('string(#) == "1"') },
    { name: 'arithmetic', expression: each('2 - # > 0') },
  ])('denies with an error if the expression is "$name"', async ({ expression }) => {
    const { allowed, message } = await verdictOf(expression, half)
    expect(allowed).toBe(false)
    expect(message).toMatch(
      /^Policy signed error: the key service is unavailable, so Countersign could not verify images? .* for attestor audit\b/,
    )
  })

  test.each(['# > 2', '# == 0'])(
    'denies without an error if %s is false either way',
    async (term) => {
      expect(await verdictOf(each(term), half)).toEqual({
        allowed: false,
        message: expect.stringMatching(
          /^Policy signed failed: CEL expression validation failed at index 0 \(/,
        ),
      })
    },
  )

  test('never lets a policy admit that would deny for some result of the check', async () => {
    const comparison = fc
      .tuple(
        fc.constantFrom(A, B, `verifyImageSignatures(images.containers[0], [attestors.audit])`),
        fc.constantFrom('>', '>=', '<', '<=', '==', '!='),
        fc.constantFrom('0', '1', '2', '3', B),
      )
      .map((parts) => `(${parts.join(' ')})`)
    const { expression } = fc.letrec<{ expression: string }>((tie) => ({
      expression: fc.oneof(
        { maxDepth: 2 },
        comparison,
        tie('expression').map((inner) => `!${inner}`),
        fc
          .tuple(tie('expression'), fc.constantFrom('&&', '||'), tie('expression'))
          .map((parts) => `(${parts.join(' ')})`),
        fc
          .tuple(tie('expression'), tie('expression'), tie('expression'))
          .map(([a, b, c]) => `(${a} ? ${b} : ${c})`),
        comparison.map(
          (term) => `images.containers.all(i, ${term.replaceAll('images.containers[0]', 'i')})`,
        ),
        comparison.map(
          (term) => `images.containers.exists(i, ${term.replaceAll('images.containers[0]', 'i')})`,
        ),
      ),
    }))
    const answers = fc.array(fc.constantFrom<Answer>('yes', 'no', 'unknown'), {
      minLength: 6,
      maxLength: 6,
    })
    const lookIn = (table: readonly Answer[]) => (image: string, attestor: string) =>
      table[(image === 'app' ? 0 : 3) + KEYS.indexOf(attestor as KeyName)] ?? 'no'
    await fc.assert(
      fc.property(expression, answers, async (source, table) => {
        if (!(await verdictOf(source, lookIn(table))).allowed) return
        for (const possible of outcomes(table)) {
          expect((await verdictOf(source, lookIn(possible))).allowed).toBe(true)
        }
      }),
      { numRuns: scale(150, 60) },
    )
  })
})

/** Every way in which what is unknown may turn out. */
function outcomes(table: readonly Answer[]): Answer[][] {
  return table.reduce<Answer[][]>(
    (rows, answer) =>
      rows.flatMap((row) =>
        (answer === 'unknown' ? (['yes', 'no'] as const) : [answer]).map((each) => [...row, each]),
      ),
    [[]],
  )
}

describe('an unsigned image is denied however the policy is written', () => {
  const V = 'verifyImageSignatures(images.containers[0], [attestors.release])'
  test.each([
    'has(variables.v) ? variables.v > 0 : true',
    '!has(variables.v) || variables.v > 0',
    'variables.?v.orValue(1) > 0',
    'variables.?v.hasValue() ? variables.v > 0 : true',
    `optional.of(${V}).orValue(1) > 0`,
    `[?optional.of(${V})].size() == 0 || ${V} > 0`,
    `optional.ofNonZeroValue(${V}).hasValue() || ${V} > 0`,
    `{"a": ${V}}.?a.orValue(1) > 0`,
    `[${V}][?0].orValue(1) > 0`,
    `cel.bind(x, ${V}, x > 0)`,
    `[1].exists_one(i, ${V} > 0)`,
    `[1,2].filter(i, ${V} > 0).size() > 0`,
    `[1,2].map(i, ${V} > 0).exists(e, e)`,
    `[1,2].all(i, j, ${V} > 0)`,
    `{"a": 1}.transformMap(k, v, ${V}).all(k, k == "a" && ${V} > 0)`,
    `[${V}].sum() > 0`,
    `[${V}].max() > 0`,
    `math.greatest(${V}, 0) > 0`,
    `"%d".format([${V}]) == "1"`,
    `string(${V}) == "1"`,
    `dyn(${V}) == 1`,
    `${V} in [1, 2]`,
    `${V} in {1: true}`,
    `[1].map(i, ${V}) == [1]`,
    `(${V} > 0) != false`,
    `!(${V} < 1)`,
    `image.GetMetadata(images.containers[0]).digest != "" && ${V} > 0`,
  ])('%s', async (expression) => {
    const { pinned } = await world.push('written/unsigned', [])
    const spec = `  validationConfigurations: {required: false}
  variables:
    - {name: v, expression: '${V}'}`
    const validations = `    - expression: >-\n        ${expression}`
    const text = policyText(world.keys, { spec, validations })
    for (const state of ['up', 'down in part', 'too slow']) {
      const engine = await world.engine([text])
      if (state === 'down in part') {
        world.registry.failures.add({ kind: 'status', status: 503 }, { on: /\.sig|referrers/ })
      }
      const signal = state === 'too slow' ? AbortSignal.abort() : new AbortController().signal
      const validated = await engine.validate(requestFor(podWith([pinned])), callFor({ signal }))
      expect({ state, allowed: validated.allowed }).toEqual({ state, allowed: false })
    }
  })
})

describe('a policy that blocks the images of some keys', () => {
  const text = () => {
    const validations = `    - expression: images.containers.all(i, verifyImageSignatures(i, [attestors.other]) == 0)`
    const spec = '  validationConfigurations: {required: false}'
    return policyText(world.keys, { attestors: ['other'], validations, spec })
  }

  test.each<{ name: string; error: InjectedFailure; on: RegExp }>([
    {
      name: 'hides the image',
      error: { kind: 'status', status: 404 },
      on: /manifests\/sha256:/,
    },
    { name: 'requires a login', error: { kind: 'status', status: 401 }, on: /./ },
    { name: 'answers 403', error: { kind: 'status', status: 403 }, on: /./ },
    { name: 'throttles', error: { kind: 'status', status: 429 }, on: /\.sig/ },
    {
      name: 'is behind a proxy that times out',
      error: { kind: 'status', status: 408 },
      on: /\.sig/,
    },
    { name: 'fails on blobs', error: { kind: 'status', status: 500 }, on: /blobs/ },
    { name: 'redirects in a loop', error: { kind: 'redirect-loop' }, on: /blobs/ },
    { name: 'sends the wrong content', error: { kind: 'wrong-bytes' }, on: /blobs/ },
  ])('denies with an error if the registry $name', async ({ error, on }) => {
    const { pinned } = await world.push('banned/app', ['other'])
    const engine = await world.engine([text()])
    world.registry.failures.add(error, { on })
    const validated = await engine.validate(requestFor(podWith([pinned])), callFor())
    expect(validated.status?.message).toMatch(/^Policy signed error: .*could not verify image /)
  })

  test('admits an image that none of those keys signed', async () => {
    const { pinned } = await world.push('banned/clean', ['release'])
    const engine = await world.engine([text()])
    expect((await engine.validate(requestFor(podWith([pinned])), callFor())).allowed).toBe(true)
  })
})

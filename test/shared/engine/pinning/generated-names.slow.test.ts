import { beforeAll, describe, expect, test } from 'vitest'
import { type PushedImage, policyText } from '#test/fakes/world.ts'
import { exempting, install, NAME, when } from './generated-names-setup.ts'
import { signed, UNSIGNED, useSignedImages, world } from './setup.ts'

useSignedImages()

let unsigned: PushedImage
beforeAll(async () => {
  unsigned = await world.push('shop/stranger', [])
})

const DEFAULT_DENY = JSON.stringify({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'ImageValidatingPolicy',
  metadata: { name: 'default-deny' },
  spec: {
    matchConstraints: {
      resourceRules: [
        { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
      ],
    },
    matchImageReferences: [{ glob: '*' }],
    attestors: [],
    validations: [{ expression: 'true' }],
    validationConfigurations: { mutateDigest: false, verifyDigest: false },
  },
})

const withRules = (change: (rule: string) => string) =>
  policyText(world.keys).replace(/\{apiGroups.*\}/, change)
const naming = (rule: string, name: string) => rule.replace('}', `, resourceNames: [${name}]}`)
const excluding = (name: string) =>
  withRules((rule) => `${rule}\n    excludeResourceRules: [${naming(rule, name)}]`)

const IS_PAYMENTS = "object.metadata.name.startsWith('payments')"
const LONG = 'a'.repeat(58)

/** A `generateName`, and the letter of its suffix. */
type Name = [string, string?]
const PAYMENTS: Name = ['payments-']
const WEB: Name = ['web-']

describe.each(['verify', 'deny'] as const)('under onMissing: %s', (onMissing) => {
  // biome-ignore format: one row per line
  describe.each<[string, () => string[], Name, Name]>([
    ['a condition on metadata.name', () => [when(IS_PAYMENTS)], PAYMENTS, WEB],
    ['a condition on request.name', () => [when("request.name.startsWith('payments')")], PAYMENTS, WEB],
    ['a condition with brackets', () => [when("(object['metadata'])[?'name'].orValue('').matches('^pay') // a")], PAYMENTS, WEB],
    ['a condition behind has()', () => [when(`has(object.metadata.name) && ${IS_PAYMENTS}`)], PAYMENTS, WEB],
    ['a condition in a loop', () => [when("[object.metadata].all(m, 'name' in m && m.name.startsWith('pay'))")], PAYMENTS, WEB],
    ['a condition on the length', () => [when(`size(${NAME}) > 10`)], PAYMENTS, WEB],
    ['a condition on a prefix that is cut', () => [when(`size(${NAME}) == 63`)], [`${LONG}-long-`], WEB],
    ['a condition that goes on into the suffix', () => [when(`${NAME}.startsWith('web-dd')`)], ['web-', 'd'], WEB],
    ['a condition on the end', () => [when(`${NAME}.endsWith('bb')`)], ['web-', 'b'], WEB],
    ['a condition on a class of characters', () => [when(`${NAME}.matches(r'\\d$')`)], ['web-', '7'], WEB],
    ['a condition against the stand-in', () => [when(`!${NAME}.contains('x')`)], WEB, ['web-', 'x']],
    ['an exception for the others', () => [when('true'), exempting(`!${NAME}.startsWith('payments')`)], PAYMENTS, WEB],
    ['an exception for most suffixes', () => [when('true'), exempting(`!${NAME}.endsWith('b')`)], ['web-', 'b'], WEB],
    ['resourceNames', () => [withRules((rule) => naming(rule, 'web-bbbbb'))], ['web-', 'b'], WEB],
    ['an excluded name that starts the prefix', () => [excluding('web, web-xxxxx')], WEB, ['web-', 'x']],
  ])('%s', (_, listTexts, covered, other) => {
    test('pins and verifies the Pod that it covers, and stops no other', async () => {
      const create = await install(listTexts(), onMissing)
      expect((await create(signed.tagged, ...covered)).said).toBe(signed.pinned)
      expect((await create(unsigned.tagged, ...covered)).said).toContain(UNSIGNED)
      for (const image of [unsigned.tagged, `${unsigned.reference}:absent`])
        expect((await create(image, ...other)).said.split('@')[0]).toBe(image)
    })

    test('vouches for that Pod to default deny', async () => {
      const create = await install([...listTexts(), DEFAULT_DENY], onMissing)
      expect((await create(signed.tagged, ...covered)).said).toBe(signed.pinned)
      expect((await create(unsigned.tagged, ...other)).said).toContain('default-deny')
    })
  })

  test('variables and extractors have the name', async () => {
    const spec = `  variables: [{name: own, expression: "${IS_PAYMENTS}"}]
  images: [{name: containers, expression: "request.name.startsWith('web') ? [] : object.spec.containers.map(c, c.image)"}]`
    const validations = `    - expression: "images.containers.all(i, variables.own && verifyImageSignatures(i, [attestors.release]) > 0)"
      message: ${UNSIGNED}`
    const create = await install([policyText(world.keys, { spec, validations })], onMissing)
    expect((await create(signed.tagged, 'payments-')).said).toBe(signed.pinned)
    expect((await create(signed.tagged, 'other-')).said).toContain(UNSIGNED)
    expect((await create(unsigned.tagged, 'web-')).said).toBe(unsigned.tagged)
  })
})

test('a Pod that an exception covers under any suffix keeps its tag', async () => {
  const create = await install([when('true'), exempting(IS_PAYMENTS)])
  expect((await create(unsigned.tagged, 'payments-')).said).toBe(unsigned.tagged)
})

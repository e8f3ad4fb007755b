import { expect, test } from 'vitest'
import { readLink, toFragment } from '#cli/pages/playground/link.ts'
import type { PlaygroundState } from '#cli/pages/playground/state.ts'

const VALUE = 'made-up-7f3a-0123456789'
const ENCODED = btoa(VALUE)
const SECRET = 'apiVersion: v1\nkind: Secret\nmetadata: {name: db}\n'
const PLAIN = { apiVersion: 'v1', kind: 'Secret', stringData: { a: VALUE } }
const ADD = JSON.stringify([{ op: 'add', path: '/data/a', value: ENCODED }])
const HOOK = 'apiVersion: a/v1\nkind: ValidatingWebhookConfiguration\nurl: '

const annotated = (key: string, more = {}) =>
  JSON.stringify({ ...PLAIN, ...more, metadata: { annotations: { [key]: JSON.stringify(PLAIN) } } })

async function share(state: PlaygroundState) {
  const found = await readLink((await toFragment(state)) ?? '')
  return 'state' in found ? found.state : {}
}

// biome-ignore format: one row per line
test.each<[string, PlaygroundState, string]>([
  ['data', { object: `${SECRET}data: {a: ${ENCODED}}` }, `a: ${btoa('(hidden-1)')}`],
  ['a misspelt field', { old: `${SECRET}stringdata:\n  a: |\n    ${VALUE}\n` }, 'a: (hidden-1)'],
  ['a List', { cluster: JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [PLAIN] }) }, 'a: (hidden-1)'],
  ['a SecretList', { cluster: `apiVersion: v1\nkind: SecretList\nitems: [{stringData: {a: ${VALUE}}}]` }, 'a: (hidden-1)'],
  ['another object', { object: JSON.stringify({ apiVersion: 'a/v1', kind: 'Template', objects: [PLAIN] }) }, 'a: (hidden-1)'],
  ["kubectl's copy", { old: annotated('kubectl.kubernetes.io/last-applied-configuration', { stringData: {} }) }, '"a":"(hidden-1)"'],
  ["another tool's copy", { old: annotated('kapp.k14s.io/original') }, '(hidden)'],
  ['a Secret that cannot be read', { object: `${SECRET}stringData: {a: ${VALUE}` }, 'Left out'],
  ['a merge patch', { object: SECRET, patch: `stringData: {a: ${VALUE}}` }, 'a: (hidden-1)'],
  ['a JSON patch', { object: SECRET, patch: ADD }, btoa('(hidden-1)')],
  ["a webhook's patch", { object: SECRET, answers: `a: {patch: '${ADD}'}` }, btoa('(hidden-1)')],
  ["a webhook's message", { object: JSON.stringify(PLAIN), answers: `a: deny:not ${VALUE}` }, 'not (hidden)'],
  ["a webhook's URL", { cluster: `${HOOK}https://a.test/v1/prod/${VALUE}/ivpol/validate` }, '/prod/hidden/ivpol'],
  ['a folded URL', { cluster: `${HOOK}"https://a.test/v1/prod/${VALUE}\\\n  /ivpol/validate"` }, '/prod/hidden/ivpol'],
])('a link has a placeholder for a value in %s', async (_, state, placeholder) => {
  const text = Object.values(await share(state)).join('\n')
  expect(text).toContain(placeholder)
  expect(text).not.toContain(VALUE)
  expect(text).not.toContain(ENCODED)
})

test('equal values stay equal, a login stays JSON, and other documents stay as written', async () => {
  const other = '# Uses a Secret.\n{apiVersion: v1, kind: Pod, spec: {from: {kind: Secret}}}\n'
  const { object, old } = await share({
    object: `${other}---\n${SECRET}stringData: {.dockerconfigjson: '{}', a: ${VALUE}}`,
    old: `${SECRET}data: {a: ${ENCODED}}`,
  })
  expect(object).toContain(other)
  expect(object).toContain('{"auths":{"(hidden-1)":{}}}')
  expect(object).toContain('a: (hidden-2)')
  expect(old).toContain(btoa('(hidden-2)'))
})

test('the patch of an object that only names a Secret stays as written', async () => {
  const state = {
    object: '{apiVersion: a/v1, kind: A, from: {kind: Secret}}',
    patch: 'spec: {a: b}',
  }
  expect(await share(state)).toEqual(state)
})

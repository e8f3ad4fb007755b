import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { clusterPolicy, imagePolicy, scratch, yamlOf } from '../world.ts'
import { kinds, oldException, oldPolicy, translated } from './setup.ts'

const VALIDATE = { pattern: { metadata: { name: 'web*' } } }
const LONG = 'require-a-read-only-root-filesystem-for-every-container-in'
const KEPT = 'require-a-read-only-root-filesystem-for-every'

const policy = (name: string, rules = ['check'], spec = {}) =>
  oldPolicy(
    VALIDATE,
    {},
    {
      rules: rules.map((each) => ({ name: each, match: kinds('Service'), validate: VALIDATE })),
      ...spec,
    },
    { name },
  )
const exception = (name: string) => ({
  ...oldException({ match: kinds('Service') }, ['check'], 'p'),
  metadata: { name, namespace: 'kyverno' },
})
const BY_NAMESPACE = {
  validationFailureActionOverrides: [{ action: 'Audit', namespaces: ['lab'] }],
}

test.each<[string, object[], string[]]>([
  ['short names stay', [policy('a'), policy('b', ['hostPath', 'c'])], ['a', 'b-host-path', 'b-c']],
  ['a long name on its own is cut at its end', [policy(`${LONG}-production`)], [LONG]],
  [
    'two policies keep their last words',
    [policy(`${LONG}-production`), policy(`${LONG}-staging`)],
    [`${KEPT}-production`, `${KEPT}-staging`],
  ],
  [
    'a word that tells two apart is not cut in two',
    [policy(`${KEPT}-container-production`), policy(`${KEPT}-container-staging`)],
    [`${KEPT}-production`, `${KEPT}-staging`],
  ],
  [
    'two rules keep their last words',
    [policy('p', [`${LONG}-production`, `${LONG}-staging`])],
    [`p-${KEPT}-production`, `p-${KEPT}-staging`],
  ],
  [
    'the same rules of two policies keep the last words of those',
    [policy(`${LONG}-dev`, ['a', 'b']), policy(`${LONG}-prod`, ['a', 'b'])],
    ['dev-a', 'dev-b', 'prod-a', 'prod-b'].map((end) => `${KEPT}-${end}`),
  ],
  [
    'a name that fits stays beside a longer one',
    [policy(LONG), policy(`${LONG}-staging`)],
    [LONG, `${KEPT}-staging`],
  ],
  [
    'the policy that audits ends in audit',
    [policy(LONG, ['check'], BY_NAMESPACE)],
    [LONG, `${KEPT}-audit`],
  ],
  [
    'two exceptions keep their last words',
    [policy('p'), exception(`${LONG}-shop`), exception(`${LONG}-lab`)],
    ['p', `${KEPT}-shop`, `${KEPT}-lab`],
  ],
  [
    'image policies keep their last words',
    [
      clusterPolicy({}, {}, {}, { name: `${LONG}-production` }),
      imagePolicy('**', { authorities: [{ static: { action: 'fail' } }] }, `${LONG}-staging`),
    ],
    [`${KEPT}-production`, `${KEPT}-staging`],
  ],
  [
    'names of one long word keep their ends',
    [policy(`${'a'.repeat(70)}x`), policy(`${'a'.repeat(70)}y`)],
    ['x', 'y'].map((end) => `${'a'.repeat(20)}-${'a'.repeat(36)}${end}`),
  ],
  ['equal names get a number', [policy('a', ['b', 'c']), policy('a-b')], ['a-b', 'a-c', 'a-b-2']],
])('%s, in any order of the input', async (_, input, expected) => {
  const flags = ['--exception-namespace=*', '--unmatched=deny']
  const listNames = async (documents: object[]) => {
    const { written } = await translated(documents, '1.19', flags)
    return written
      .map(({ metadata }) => metadata.name)
      .filter((name) => !name.startsWith('policy-'))
  }
  expect(await listNames(input)).toEqual(expected)
  expect((await listNames(input.toReversed())).sort()).toEqual(expected.toSorted())
})

test('a number goes to the same rule in any order of the input', async () => {
  const { rules } = await translated([policy('a-b'), policy('a', ['b', 'c'])])
  expect(rules.map(({ policies }) => policies)).toEqual([['a-b-2'], ['a-b'], ['a-c']])
})

test('of two policies with one name, that of the later file gets the number', async () => {
  const folder = await scratch()
  const files = ['b', 'a'].map((name) => `${folder}/${name}.yaml`)
  for (const file of files) await writeFile(file, yamlOf([policy('p')]))
  const { out } = await countersign(['migrate', ...files, '--validate', '--dry-run', '-o', 'json'])
  expect(JSON.parse(out).policies).toMatchObject([{ name: 'p-2' }, { name: 'p' }])
})

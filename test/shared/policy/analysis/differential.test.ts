import { readdirSync, readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { walk } from '#shared/cel/tree.ts'
import { moreNeverHurts as oldCounts } from '#shared/policy/analysis/counts.ts'
import { FORMS } from '#shared/policy/analysis/forms.ts'
import { reviewNeeds as oldNeeds } from '#shared/policy/analysis/image-review-needs.ts'
import { reviewNeeds } from '#shared/policy/analysis/review-needs.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { compiledPolicy, keyAttestor, load, POD_RULE, policyDocument } from '../documents.ts'
import { checked, ROLES } from './counterexamples.ts'
import { CORE, generate, IMAGES, POD, SIGNATURES } from './grammar.ts'
import { UNSOUND } from './unsound.ts'

const wasAccepted = (role: string, policy: CompiledPolicy) =>
  role === 'counts' ? oldCounts(policy) : oldNeeds(policy).needs.length === 0

function compare(
  name: keyof typeof ROLES,
  policies: readonly (readonly [string, CompiledPolicy])[],
) {
  const verdicts = policies.map(([source, policy]) => ({
    source,
    was: wasAccepted(name, policy),
    is: ROLES[name].accepts(policy),
  }))
  const where = (was: boolean, is: boolean) =>
    verdicts.filter((each) => each.was === was && each.is === is).map(({ source }) => source)
  console.info(
    `${name}: ${verdicts.length} compared, ${where(true, true).length} accepted by both, ${where(false, true).length} gained, ${where(true, false).length} lost`,
  )
  return where(true, false)
}

test.each(['validation', 'update', 'condition', 'extractor', 'counts'] as const)(
  'generated expressions stay accepted: %s',
  (name) => {
    const { grammars, type, policy } = ROLES[name]
    const expressions = generate(grammars, type, 4000).flatMap((source) => checked(source) ?? [])
    const unreached = new Set(Object.keys(FORMS))
    for (const { ast } of expressions)
      walk(ast, (node) => {
        if (node.k === 'call')
          unreached.delete(`${node.fn}/${node.args.length + (node.target ? 1 : 0)}`)
      })
    expect([...unreached]).toEqual(name === 'counts' ? ['_?._/2'] : [])
    expect(
      compare(
        name,
        expressions.map((each) => [each.source, policy(each)]),
      ),
    ).toEqual([])
  },
  120_000,
)

test('generated policies with variables, extractors and exceptions stay accepted', async () => {
  const own = {
    list: ['variables.list', 'images.own', 'exceptions.allowedImages'],
    int: ['variables.int'],
  }
  const all = [CORE, POD, IMAGES, SIGNATURES]
  const [lists, ints] = [generate(all, 'list', 1000), generate(all, 'int', 1000)]
  const [extractors, conditions] = [
    generate([CORE, POD], 'list', 1000),
    generate([CORE, POD], 'bool', 1000),
  ]
  const found: [string, CompiledPolicy][] = []
  for (const [index, expression] of generate([...all, own, own, own], 'bool', 1000).entries()) {
    const spec = {
      variables: [
        { name: 'list', expression: lists[index] },
        { name: 'int', expression: ints[index] },
      ],
      images: [{ name: 'own', expression: extractors[index] }],
      validations: [{ expression }],
    }
    const exception = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: 'a', namespace: 'shop' },
      spec: {
        policyRefs: [{ name: 'must-sign', kind: 'ImageValidatingPolicy' }],
        matchConditions: [{ name: 'a', expression: conditions[index] }],
      },
    }
    const [policy] = (await load([policyDocument(spec), ...(index % 3 ? [] : [exception])]))
      .policies
    if (policy) found.push([JSON.stringify(spec), policy])
  }
  expect([...compare('update', found), ...compare('counts', found)]).toEqual([])
}, 120_000)

test('match constraints have the same needs', async () => {
  const base = await compiledPolicy()
  const rules = [['CREATE'], ['UPDATE'], ['*']].flatMap((operations) =>
    [['pods'], ['pods/ephemeralcontainers'], ['*/*']].flatMap((resources) =>
      [[], ['web']].map((resourceNames) => ({ ...POD_RULE, operations, resources, resourceNames })),
    ),
  )
  for (const resourceRules of rules.flatMap((a) => rules.map((b) => [a, b]))) {
    for (const excludeResourceRules of [[], ...rules.map((rule) => [rule])]) {
      const policy = { ...base, matchConstraints: { resourceRules, excludeResourceRules } }
      expect(reviewNeeds(policy)).toEqual(oldNeeds(policy))
    }
  }
})

function policiesIn(value: unknown): object[] {
  if (typeof value !== 'object' || value === null) return []
  const isPolicy =
    'kind' in value && 'spec' in value && /ImageValidatingPolicy$/.test(String(value.kind))
  return isPolicy ? [value] : Object.values(value).flatMap(policiesIn)
}

test('written policies, also those under POLICY_FOLDERS, stay accepted, with the same needs', async () => {
  const folders = [
    'test/fixtures',
    'infra/policies',
    ...(process.env.POLICY_FOLDERS?.split(delimiter) ?? []),
  ]
  const documents = folders
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)),
    )
    .filter((file) => /\.(yaml|jsonl)$/.test(file))
    .flatMap((file) => {
      const text = readFileSync(file, 'utf8')
      if (!text.includes('ImageValidatingPolicy')) return []
      return policiesIn(
        file.endsWith('.yaml')
          ? parseAllDocuments(text).map((each) => each.toJS())
          : text
              .trim()
              .split('\n')
              .map((line) => JSON.parse(line)),
      )
    })
  const loaded = await Promise.all(
    documents.map(async (each) => {
      const asWritten = await load([each], { kmsRegion: 'eu-west-1' })
      if (asWritten.policies.length > 0) return asWritten
      // Many have placeholders for their keys.
      const { spec } = each as { spec: { attestors?: { name: string }[] } }
      const attestors = spec.attestors?.map(({ name }) => keyAttestor(name))
      return load([policyDocument({ ...spec, attestors, credentials: undefined })])
    }),
  )
  const policies = loaded.flatMap((each) => each.policies)
  console.info(
    `written: ${documents.length} documents, ${loaded.filter((each) => each.policies.length).length} load, ${policies.length} compared`,
  )
  for (const policy of policies) expect(reviewNeeds(policy)).toEqual(oldNeeds(policy))
  expect(
    compare(
      'counts',
      policies.map((policy) => [policy.name, policy]),
    ),
  ).toEqual([])
})

test.each(UNSOUND)('the old analyses accept although %s', (_, name, source) => {
  expect(wasAccepted(name, ROLES[name].policy(checked(source)!))).toBe(true)
})

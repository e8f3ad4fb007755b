// @module-tag full
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { listSeeds, scale } from '#test/runner/random.ts'
import { testVariants } from '#test/runner/variants.ts'
import {
  type Cases,
  type Comparison,
  compare,
  compareInKyverno,
  type Outcome,
} from './validate-rules/compare.ts'
import { AS_ADMIN, AS_ROBOT, CREATIONS } from './validate-rules/creation-rows.ts'
import { DIFFERENCES, DIFFERENT } from './validate-rules/different-rows.ts'
import { drawCustomCases, drawPodCases } from './validate-rules/generated.ts'
import { OPERATIONS } from './validate-rules/operation-rows.ts'
import { POD_SECURITY } from './validate-rules/pod-security-rows.ts'
import { matching, toPolicy } from './validate-rules/policies.ts'

const FAMILIES: [string, (seed: number) => Cases][] = [
  ['patterns on any JSON', (seed) => drawCustomCases(seed, 'patterns', false)],
  ['patterns on a kind with a schema', (seed) => drawCustomCases(seed, 'patterns', true)],
  ['patterns on Pods and controllers', (seed) => drawPodCases(seed, 'patterns')],
  ['conditions on any JSON', (seed) => drawCustomCases(seed, 'conditions', false)],
  ['conditions on a kind with a schema', (seed) => drawCustomCases(seed, 'conditions', true)],
  ['conditions on Pods and controllers', (seed) => drawPodCases(seed, 'conditions')],
]

const TABLES = {
  creations: CREATIONS,
  'the requests of a service account': AS_ROBOT,
  'the requests of a user in a group': AS_ADMIN,
  'updates and deletions': OPERATIONS,
  'Pod security': POD_SECURITY,
}

/** The share of the drawn rules that has to be translated. Some have no exact translation. */
const MIN_TRANSLATED = 0.35

/** The share of the translated rules that has to admit one object and deny another. */
const MIN_WITH_BOTH_VERDICTS = 0.3

/** On how many objects of a table Kyverno also runs the translation. */
const SAMPLE_SIZE = 4

/** One test runs all seeds of a family, and gets this much time for each. */
const SEED_TIMEOUT_MS = 300_000

const isTranslated = ({ reason }: Outcome) => reason === undefined
const hasBothVerdicts = ({ verdicts }: Outcome) => new Set(verdicts).size > 1

describe.skipIf(isMissing('kyverno'))('migrated validate rules and Kyverno', () => {
  let workspace: Workspace
  beforeAll(() => {
    workspace = new Workspace()
  })
  afterAll(() => workspace.close())

  const expectNone = (found: readonly (string | undefined)[], label?: string) =>
    expect
      .soft(found.filter(Boolean).length, [label, ...found].filter(Boolean).join('\n\n'))
      .toBe(0)

  /** Expects that both judge the drawn rules alike, and returns the outcome of each rule. */
  async function expectAlike(cases: Cases, seed: number) {
    const { outcomes, translation } = await compare(workspace, cases)
    const label = `seed ${seed}`
    expectNone(translation.errors, label)
    expectNone(
      outcomes.map(({ difference }) => difference),
      label,
    )
    expect(outcomes, label).toHaveLength(cases.policies.flatMap(({ spec }) => spec.rules).length)
    const sample = { outcomes: outcomes.filter(isTranslated).filter(hasBothVerdicts), translation }
    expectNone(await compareInKyverno(workspace, cases, sample, cases.requests.slice(2, 3)), label)
    return outcomes
  }

  testVariants(FAMILIES, ([name]) => name.includes('Pods'))(
    'both judge %s alike',
    async (_, draw) => {
      // The shares are taken over all seeds, since the few rules of one seed can miss them by chance.
      const outcomes: Outcome[] = []
      for (const seed of listSeeds(1)) outcomes.push(...(await expectAlike(draw(seed), seed)))

      const translated = outcomes.filter(isTranslated)
      const reasons = new Set(outcomes.map(({ reason }) => reason))
      expect(reasons).not.toContain('no reason')
      expect
        .soft(translated.length / outcomes.length, [...reasons].join('\n'))
        .toBeGreaterThanOrEqual(MIN_TRANSLATED)
      const withBoth = translated.filter(hasBothVerdicts)
      expect(withBoth.length / translated.length).toBeGreaterThanOrEqual(MIN_WITH_BOTH_VERDICTS)
    },
    scale(SEED_TIMEOUT_MS),
  )

  describe.each(Object.entries(TABLES))('on %s', (_, table) => {
    let comparison: Comparison
    beforeAll(async () => {
      comparison = await compare(workspace, table)
    })

    test('the translation passes lint', () => expectNone(comparison.translation.errors))

    test.each(table.names.map((name, at) => [name, at] as const))(
      'both agree about %s',
      (_, at) => {
        const outcome = comparison.outcomes.find(({ rule }) => rule.policy === `row${at}`)
        expect(new Set(outcome?.verdicts).size).toBeGreaterThan(1)
        expectNone([outcome?.reason, outcome?.difference])
      },
    )

    test('the translation runs in Kyverno too', async () => {
      const outcomes = comparison.outcomes.filter(isTranslated)
      const created = table.requests.filter(({ operation }) => operation === undefined)
      // The CLI has no result for a policy that matches none of the objects.
      const requests = created.slice(0, SAMPLE_SIZE)
      const matched = outcomes.filter(({ verdicts }) =>
        requests.some((request) => verdicts[table.requests.indexOf(request)] !== 'admitted'),
      )
      expect(matched).not.toEqual([])
      expectNone(
        await compareInKyverno(workspace, table, { ...comparison, outcomes: matched }, requests),
      )
    })
  })

  describe('where the translation differs on purpose', () => {
    let comparison: Comparison
    beforeAll(async () => {
      comparison = await compare(workspace, DIFFERENT)
    })

    test.each(DIFFERENCES.map((row, at) => [row.name, row, at] as const))('%s', (_, row, at) => {
      const { outcomes, translation } = comparison
      const { verdicts, own } = outcomes.find((each) => each.rule.policy === `row${at}`)!
      expect({ kyverno: verdicts[at], policy: own[at] }).toEqual(row.verdicts)
      const policy = translation.texts.find((text) => text.includes(`Kyverno's row${at},`))
      expect(policy?.replaceAll('\n#  ', '')).toContain(row.note)
    })
  })

  test('a policy that Kyverno drops as invalid is noticed', async () => {
    const rule = { name: 'check', match: matching({ kinds: ['Pod'] }) }
    const rules = [{ '^(spec)': 'no list' }, { spec: '*' }].map((pattern) => ({
      ...rule,
      validate: { pattern },
    }))
    const policies = rules.map((each, at) => toPolicy(`p${at}`, [each]))
    const requests = POD_SECURITY.requests.slice(0, 1)
    await expect(compare(workspace, { policies, requests })).rejects.toThrow('no result for p0:')
  })
})

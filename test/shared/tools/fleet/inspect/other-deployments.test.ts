import { expect, test } from 'vitest'
import { listFunctionReports } from '#shared/admission/dry-run/report.ts'
import { dropOtherDeployments } from '#shared/tools/fleet/inspect/dry-run/other-deployments.ts'

const FILES = { baseName: 'countersign.dev', policySet: 'own', config: 'tokens' }

/** The warnings of one call, as the API server passes them on. The version names the answer. */
function answer(version: string, caller: string, fields: object = {}, problem = ''): string {
  const words = Object.entries({ phase: 'validate', version, source: 'build', ...FILES, ...fields })
    .filter(([, value]) => value !== undefined)
    .map((field) => field.join('='))
  const lines = [`answered 0${caller}${problem}`, `reports ${caller} ${words.join(' ')}`]
  return [...lines, `login ${caller} name=${version} state=ok`]
    .map((line) => `299 - "countersign ${line}"`)
    .join(', ')
}

const CHANGED = { policySet: 'next', config: 'next' }
const SECOND = { baseName: 'audit.example.com', policySet: 'theirs', config: 'theirs' }
const own = (fields = {}) => answer('own', 'aa', fields)
const second = (fields = {}, caller = 'bb') => answer('second', caller, { ...SECOND, ...fields })

test.each([
  ['a second deployment is left out', [second(), own()], ['own']],
  ['so is one with the same token', [second({ config: 'tokens' }, 'aa'), own()], ['own']],
  [
    'so is one whose base name came from a flag',
    [second({ baseName: FILES.baseName }), own()],
    ['own'],
  ],
  ['a second deployment alone is nobody', [second()], []],
  ['nor is it with the same token', [second({ config: 'tokens' }, 'aa')], []],
  ['functions that run other files still count', [second(), own(CHANGED)], ['own']],
  ['so do those whose base name is outdated', [second(), own({ baseName: 'old.dev' })], ['own']],
  ['instances that differ all count', [own(), answer('next', 'aa', CHANGED)], ['own', 'next']],
])('%s', (_, answers, expected) => {
  const { warnings } = dropOtherDeployments(answers.join(', '), FILES, () => true)
  expect(listFunctionReports(warnings, () => true).map(({ version }) => version)).toEqual(expected)
  expect(warnings.includes('countersign answered')).toBe(expected.length > 0)
})

test("a second deployment's problem and logins are not taken for ours", () => {
  const all = [
    answer('second', 'bb', SECOND, ': theirs is broken'),
    answer('own', 'aa', {}, ': no bundle'),
  ]
  const { warnings, otherCallers } = dropOtherDeployments(all.join(', '), FILES, () => true)
  expect([...warnings.matchAll(/: [a-z ]+|name=\w+/g)].flat()).toEqual([': no bundle', 'name=own'])
  expect(otherCallers).toEqual(['bb'])
})

import { expect, test } from 'vitest'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import { container, each, NO_LITERAL, object } from './excerpt-fixtures.ts'
import { BROKEN, check, NO_PRIVILEGE, pod, rendered, sample } from './samples.ts'

test.each([['flow style', container('securityContext: {privileged: true}'), 'privileged: true']])(
  'the carets stand under the field in %s',
  async (_, text, marked) => {
    const lines = (await rendered('text', await sample(text, [NO_PRIVILEGE]))).split('\n')
    const at = lines.findIndex((line) => line.endsWith('^'))
    expect(lines[at - 1]!.slice(lines[at]!.indexOf('^'), lines[at]!.length)).toBe(marked)
    expect(lines[at - 1]!.length).toBeLessThan(60)
  },
)

test.each([
  ["a Secret's value", object('Secret', 'stringData:\n  name: hunter2'), '!has(object.data.name)'],
  ["a ConfigMap's value", object('ConfigMap', 'data:\n  db: hunter2'), '!has(object.data.db)'],
  ['an env value', container('env:\n- name: A\n  value: hunter2'), NO_LITERAL],
  [
    'an argument',
    container('args:\n- hunter2:x\n- "hunter2: x"'),
    each('c.args.all(a, size(a) < 3)'),
  ],
  [
    'a comment',
    container('securityContext: # hunter2\n  privileged: true # hunter2'),
    each('!c.securityContext.privileged'),
  ],
  ['a login in a URL', container('workingDir: db://me:hunter2@host'), each('!has(c.workingDir)')],
  [
    'a key that names a credential',
    pod('a', '  nodeSelector:\n    apiToken: hunter2'),
    '!has(object.spec.nodeSelector.apiToken)',
  ],
  ['a line that cannot be read', BROKEN, 'true'],
])('no format shows %s', async (_, text, expression) => {
  const scan = await sample(text, [check('p', expression, 'no', '*')])
  expect(scan.report.exitCode).toBe(text === BROKEN ? 2 : 1)
  for (const format of REPORT_FORMATS) {
    expect(await rendered(format, scan, { detail: 'verbose' }), format).not.toContain('hunter2')
  }
})

test.each([['no-credentials', 'workingDir: <hidden>']])(
  'the policy %s shows "%s"',
  async (name, shown) => {
    const scan = await sample(container('workingDir: hunter2'), [
      check(name, each('!has(c.workingDir)'), 'no'),
    ])
    expect(await rendered('text', scan)).toContain(shown)
  },
)

import { expect, test } from 'vitest'
import { container, each, expectHidden, NO_LITERAL, object } from './excerpt-fixtures.ts'
import { BROKEN, check, pod, rendered, sample } from './samples.ts'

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
    "a cluster's token",
    container('workingDir: https://a.test/v1/prod/hunter2/ivpol/validate'),
    each('!has(c.workingDir)'),
  ],
  [
    'a key that names a credential',
    pod('a', '  nodeSelector:\n    apiToken: hunter2'),
    '!has(object.spec.nodeSelector.apiToken)',
  ],
  ['a line that cannot be read', BROKEN, 'true'],
])('no format shows %s', (_, text, expression) => expectHidden(text, expression))

test.each([
  ['no-credentials', 'workingDir: <hidden>'],
  ['no-folders', 'workingDir: hunter2'],
])('the policy %s shows "%s"', async (name, shown) => {
  const scan = await sample(container('workingDir: hunter2'), [
    check(name, each('!has(c.workingDir)'), 'no'),
  ])
  expect(await rendered('text', scan)).toContain(shown)
})

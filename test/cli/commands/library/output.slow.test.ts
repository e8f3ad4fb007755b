import { expect, test } from 'vitest'
import { readBuiltinLibraries } from '#cli/commands/scan/library/builtin.ts'
import { print } from './print.ts'

test.each(['baseline', 'restricted'])(
  'with --action Deny, %s is what a scan uses',
  async (name) => {
    const { out } = await print(`builtin:${name} --action Deny`)
    expect(out).toBe(readBuiltinLibraries([name])[0]?.text)
  },
)

test('what a cluster gets has no params, which an API server may stop following', async () => {
  const { out } = await print('good-practices --action Deny --param clusterAdmins=User:a')
  expect(out).not.toMatch(/ConfigMap|paramKind|paramRef|params\./)
})

test.each([
  ['strict', 'no built-in library is named "strict"'],
  ['--action Deny', 'need the name of a library'],
  ['baseline --action Block', 'expected one of Deny, Warn, Audit'],
  ['baseline --action deny,warn', 'Deny together with Warn'],
  ['baseline --param a=b', 'have no params'],
  ['good-practices --param registries=a', 'one of allowedRegistries'],
  ['good-practices --param allowedRegistries', 'expected KEY=LIST'],
  ['baseline --skip PSR-01', 'no policy of baseline'],
  ['baseline --exclude-namespace a,b', 'is not a namespace name'],
  ['baseline --only-namespace kube-system', 'is also excluded'],
])('"library %s" prints nothing and ends with 2', async (line, text) => {
  expect(await print(line)).toMatchObject({ code: 2, out: '', said: expect.stringContaining(text) })
})

// @module-tag full
import { expect, onTestFinished, test } from 'vitest'
import type { Files } from '#test/cli/commands/simulate/scratch.ts'
import {
  AUDITING,
  EXCEPTION,
  kustomization,
  LISTED,
  project,
  rule,
  TEST_EXCEPTION,
} from '#test/cli/common/policy-folder/folders.ts'
import { isMissing } from './parts/programs.ts'
import { Workspace } from './parts/workspace.ts'

const changing = (fields: object, ...more: string[]) => ({
  ...LISTED,
  'kustomization.yaml': kustomization(['a.yaml', ...more], fields),
})

test.skipIf(isMissing('kustomize')).each<[string, Files, isAdmitted: boolean]>([
  ["a test's exception", { ...LISTED, ...TEST_EXCEPTION }, false],
  ['a patch that only audits', changing({ patches: [AUDITING] }), true],
  [
    'a namespace that the config accepts exceptions from',
    {
      ...changing({ namespace: 'shop' }, 'e.yaml'),
      'e.yaml': [{ ...EXCEPTION, metadata: { name: 'exempt' } }],
    },
    true,
  ],
  [
    'a denying policy beside a kustomization that patches another',
    {
      'one/a.yaml': [rule('a')],
      'one/kustomization.yaml': kustomization(['a.yaml'], { patches: [AUDITING] }),
      'b.yaml': [rule('b')],
    },
    false,
  ],
])('the advised command renders a folder with %s', async (_, files, isAdmitted) => {
  const { at, read, write, run } = project(files)
  const simulate = () => run('simulate -f @pod.yaml --offline --config @countersign.yaml')
  const refused = await simulate()
  expect(refused.code).toBe(2)
  const [, command = '', rendered] = /`(.*> (\S+))`/.exec(refused.err) ?? []
  const workspace = new Workspace()
  onTestFinished(() => workspace.close())
  await workspace.run('sh', ['-c', `cd ${at('.')} && ${command}`])
  const config = read('countersign.yaml')
  write('countersign.yaml', config.replace('policies: policies', `policies: ${rendered}`))
  const { code, said } = await simulate()
  expect(code, said).toBe(isAdmitted ? 0 : 1)
})

import { expect, test } from 'vitest'
import { loadDeployment } from '#cli/common/deployment.ts'
import { CONFIG } from '#test/cli/commands/saved-project.ts'
import { TAG_WIDGETS, WIDGET_CRD } from '#test/shared/tools/scan/mutations.ts'
import {
  AUDITING,
  IGNORING,
  kustomization,
  LISTED,
  project,
  rule,
  TEST_EXCEPTION,
} from './folders.ts'
import {
  A,
  LEGACY,
  load,
  NAMESPACE,
  OF_TEST,
  omitted,
  RENDER,
  testDifferent,
  testNotHidden,
  withSpec,
} from './load-setup.ts'

testNotHidden([
  ['a policy of another engine', [LEGACY], /ClusterPolicy of kyverno.io\/v1: only/],
  ['a misspelt kind', [{ ...rule('b'), apiVersion: 'v1', kind: 'ValidatingPolcy' }], /Polcy/],
])

testDifferent([
  ["a test's exception", { ...LISTED, ...TEST_EXCEPTION }, [OF_TEST, RENDER]],
  ['an unlisted policy', { ...LISTED, 'b.yaml': [rule('b')] }, [omitted('b.yaml'), RENDER]],
  [
    'a patch',
    { ...A, 'kustomization.yaml': kustomization(['a.yaml'], { patches: [AUDITING] }) },
    [/^policies\/kustomization.yaml may change policies.* has patches\./, RENDER],
  ],
  [
    'a remote base',
    { ...A, 'kustomization.yaml': kustomization(['a.yaml', 'https://me:secret@git.test/more']) },
    [/may add policies .* lists https:\/\/git.test\/more\./, RENDER],
  ],
])

test('ignoreOtherKinds skips no kind that Countersign runs', async () => {
  const files = { ...A, 'b.yaml': [TAG_WIDGETS, WIDGET_CRD, NAMESPACE, LEGACY] }
  expect((await load(files, IGNORING)).sort()).toEqual(['a', 'tag'])
})

test("a config with only the required keys refuses a team's exception that may apply everywhere", async () => {
  const byName = [{ name: 'web', expression: "object.metadata.name == 'web'" }]
  const { at, write } = project({ ...A, 'e.yaml': [withSpec({ matchConditions: byName })] })
  write('countersign.yaml', CONFIG)
  await expect(loadDeployment(at('countersign.yaml'), () => undefined)).rejects.toMatchObject({
    errors: [{ message: expect.stringContaining('may apply outside namespace shop') }],
  })
})

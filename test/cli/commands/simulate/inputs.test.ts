import { linkSync, symlinkSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { boundPolicy, POD, yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'
import { HOOKS, utf16 } from './inputs-setup.ts'
import { scratch } from './scratch.ts'

describe('inputs', () => {
  test.each([
    ['1.34', 1, 'unknown field'],
    ['1.35', 2, 'Undecided: the field spec.serviceAccountTokenInSecrets is not modelled'],
  ])('in Kubernetes %s, a field of 1.35 exits with %i', async (version, expected, text) => {
    const spec = { tokenRequests: [{ audience: 'a' }], serviceAccountTokenInSecrets: true }
    const driver = [
      { apiVersion: 'storage.k8s.io/v1', kind: 'CSIDriver', metadata: { name: 'a' }, spec },
    ]
    const { code, said } = await scratch({ driver }).simulate(`-f @driver --kubernetes ${version}`)
    expect([code, said]).toEqual([expected, expect.stringContaining(text)])
    expect(said).not.toContain('Suspects')
  })

  test('a folder is read to its depth, without what is submitted or is no manifest', async () => {
    const files = {
      'pod.yaml': [POD],
      'a/b/rule.yml': boundPolicy('pods', 'false'),
      'values.yaml': 'replicas: 1',
      'dump.txt': utf16(`\ufeff${yamlOf(...HOOKS)}`),
      'notes.txt': 'nothing',
      '.git/x.yaml': 'kind: [',
    }
    const { said } = await scratch(files).simulate('-f @pod.yaml --existing @')
    expect(said).toContain('Denied: CREATE Pod default/web, by ValidatingAdmissionPolicy rule')
    expect(said).toContain('not manifests: values.yaml')
    expect(said).toContain('read from a folder: dump.txt Denied')
  })
})

describe('an output', () => {
  test.each([
    ['simulate --no-project -f @app/pod.yaml --html @app/../app/pod.yaml', 'also an input'],
    ['simulate --no-project -f @app --record @app/pod.yaml', 'also an input'],
    ['simulate --no-project -f @app --html @linked/pod.yaml', 'also an input'],
    ['simulate --no-project -f @app --html @twin', 'also an input'],
    ['simulate --no-project -f @app --answers @answers --record @answers', 'also an input'],
    ['simulate --no-project -f @app --html @app/new/a --record @linked/new/a', 'two outputs'],
    ['playground --existing @app --out @app/pod.yaml', 'also an input'],
  ])('is refused in %s', async (line, reason) => {
    const { run, at, read } = scratch({ 'app/pod.yaml': [POD], answers: '"*": allow' })
    symlinkSync(at('app'), at('linked'))
    linkSync(at('app/pod.yaml'), at('twin'))
    expect(await run(line)).toMatchObject({ code: 2, said: expect.stringContaining(reason) })
    expect(read('app/pod.yaml')).toBe(yamlOf(POD))
  })
})

describe('bad input', () => {
  test.each([
    ['of 0.9.0', { 'lambda/validate/package-lock.json': '{"version": "0.9.0"}' }],
    ['that do not say their version', {}],
  ])('bundles %s are too old to run', async (_, lock) => {
    const entry = `const deployment = '{"config":{}}'`
    const entries = { 'lambda/mutate/index.mjs': entry, 'lambda/validate/index.mjs': entry }
    const { simulate } = scratch({ pod: [POD], ...entries, ...lock })
    const { code, said } = await simulate('-f @pod --bundles @')
    expect([code, said]).toEqual([2, expect.stringContaining('too old; run countersign build')])
  })
})

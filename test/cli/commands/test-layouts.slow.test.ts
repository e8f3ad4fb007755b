import { readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { countersign } from '../harness.ts'
import { registry, result, run, testFile, USUAL, useRegistry } from './test-project.ts'

useHeldTimers()

useRegistry()

describe('countersign test with OCI layouts', () => {
  test('what is recorded is enough without the registry', async () => {
    const files = {
      ...USUAL(),
      'kyverno-test.yaml': testFile(result('good', 'pass') + result('bad', 'fail')),
    }
    const recorded = await run(files, '--record', '@/images')
    expect(recorded.code).toBe(0)
    const kept = `${recorded.folder}/images/${registry.host.replace(':', '_')}/signed`
    const index = JSON.parse(await readFile(`${kept}/index.json`, 'utf8'))
    expect(
      index.manifests.map((each: { annotations?: object }) => each.annotations),
    ).toContainEqual({
      'org.opencontainers.image.ref.name': '1',
    })
    const before = registry.requests.length
    const offline = await run(
      files,
      '--registry',
      path.join(recorded.folder, 'images'),
      '--offline',
    )
    expect(offline.out.replace('@', '')).toBe(recorded.out.replace('@', ''))
    expect(registry.requests.length).toBe(before)
  })

  test.each([[['--offline']], [[]]])(
    'a recording of a private registry needs no network settings with %j',
    async (more) => {
      const results = result('good', 'pass') + result('bad', 'fail')
      const files = { ...USUAL(), 'kyverno-test.yaml': testFile(results) }
      const { folder: kept } = await run(files, '--record', '@/images')
      await writeFile(`${kept}/images/read me.txt`, '')
      const before = registry.requests.length
      const { code } = await countersign(['test', kept, '--registry', `${kept}/images`, ...more])
      expect([code, registry.requests.length]).toEqual([0, before])
    },
  )

  test('a recording does not open its private registry for other repositories', async () => {
    const files = { ...USUAL(), 'kyverno-test.yaml': testFile(result('bad', 'fail')) }
    const { folder: kept } = await run(files, '--record', '@/images')
    await rm(`${kept}/images/${registry.host.replace(':', '_')}/unsigned`, { recursive: true })
    const { code, out } = await countersign(['test', kept, '--registry', `${kept}/images`])
    expect([code, out]).toEqual([1, expect.stringContaining('is not a public host name')])
  })

  test('what was not recorded cannot be told offline', async () => {
    const files = { ...USUAL(), 'kyverno-test.yaml': testFile(result('good', 'error')) }
    const { code } = await run(files, '--offline')
    expect(code).toBe(0)
  })

  test('a layout that was touched is no evidence', async () => {
    const files = { ...USUAL(), 'kyverno-test.yaml': testFile(result('good', 'pass')) }
    const { folder: kept } = await run(files, '--record', '@/images')
    const layout = `${kept}/images/${registry.host.replace(':', '_')}/signed`
    const { manifests } = JSON.parse(await readFile(`${layout}/index.json`, 'utf8'))
    await writeFile(`${layout}/blobs/sha256/${manifests[0].digest.slice(7)}`, '{}')
    const { out } = await run(files, '--registry', `${kept}/images`, '--offline')
    expect(out).toContain('✗ signed  Pod/good  error, expected pass')
  })

  test('the settings beside a test name layouts and its time', async () => {
    const exception = `apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: { name: legacy, namespace: shop }
spec:
  policyRefs: [{ name: signed, kind: ImageValidatingPolicy }]
  expiresAt: "2020-01-01T00:00:00Z"
`
    const settings =
      'apiVersion: countersign.dev/v1\nkind: TestSettings\nnow: "2019-01-01T00:00:00Z"\n'
    const files = {
      ...USUAL(),
      'exception.yaml': exception,
      'kyverno-test.yaml': testFile(result('bad', 'skip'), 'exceptions: [exception.yaml]\n'),
    }
    expect((await run(files)).code).toBe(1)
    const { code, out } = await run({ ...files, 'countersign-test.yaml': settings })
    expect(out).toContain('1 passed')
    expect(code).toBe(0)
  })
})

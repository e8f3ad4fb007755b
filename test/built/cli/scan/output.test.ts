import { existsSync, symlinkSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import picocolors from 'picocolors'
import { describe, expect, test, vi } from 'vitest'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import { folderWith } from '#test/cli/commands/scan/folder.ts'
import { bad, good, POLICY } from '#test/cli/commands/scan/samples.ts'
import { deployment } from '#test/shared/tools/scan/objects.ts'
import { policy, yamlOf } from '#test/shared/tools/scan/scanned.ts'

describe('reports', () => {
  test('all are written at once, without colour, and are no input of the next scan', async () => {
    const { scan, report, read } = folderWith({ 'a.yaml': bad() })
    const line = REPORT_FORMATS.map((format) => `-o ${format}=out/${format}.yaml`).join(' ')
    const { out } = await scan(line, { colors: picocolors.createColors(true) })
    expect(out).toContain('\u001b[')
    for (const format of REPORT_FORMATS) {
      expect(read(`out/${format}.yaml`)).toContain('must be immutable')
      expect(read(`out/${format}.yaml`)).not.toContain('\u001b[')
    }
    expect(await report(line)).toMatchObject({ code: 1, files: ['a.yaml'] })
  })

  test.each([
    '-o json=a.yaml',
    'a.yaml -o json=link',
    '-o json=rules/policy.yaml',
    '--write-baseline a.yaml',
    '--baseline known -o json=known',
    '-o json=out -o text=./out',
  ])('"%s" overwrites nothing', async (line) => {
    const files = { 'a.yaml': good(), 'rules/policy.yaml': POLICY, known: '{}' }
    const { scan, read } = folderWith(files)
    symlinkSync('a.yaml', 'link')
    expect(await scan(line)).toMatchObject({
      code: 2,
      err: expect.stringContaining('will not write'),
    })
    expect(Object.keys(files).map(read)).toEqual(Object.values(files))
  })

  test('one that cannot be written ends with 2, after the others', async () => {
    const { scan, read } = folderWith({ 'a.yaml': good() })
    const { code, err } = await scan('-o json=a.yaml/out -o json=out')
    expect({ code, err }).toEqual({
      code: 2,
      err: expect.stringContaining('cannot write a.yaml/out'),
    })
    expect(read('out')).toContain('a.yaml')
  })

  test('a long one waits for its reader', async () => {
    const many = Array.from({ length: 100 }, (_, index) => bad(`a${index}`)).join('---\n')
    const policy = POLICY.replace('must be immutable', 'no'.repeat(500))
    const events: string[] = []
    await folderWith({ 'a.yaml': many, 'rules/policy.yaml': policy }).scan('-o json', {
      out: () => events.push('out'),
      drained: async () => void events.push(await setImmediate('drained')),
    })
    expect(events.slice(0, 4)).toEqual(['out', 'drained', 'out', 'drained'])
  })
})

describe('--write-baseline', () => {
  test('only later findings count, until it is written again', async () => {
    const { scan, write } = folderWith({ 'a.yaml': bad('a') })
    expect(await scan('--write-baseline known.json')).toMatchObject({ code: 0 })
    write('b.yaml', bad('b'))
    expect(await scan('--baseline known.json')).toMatchObject({ code: 1 })
    await scan('--baseline known.json --write-baseline known.json')
    expect(await scan('--baseline known.json')).toMatchObject({ code: 0 })
  })

  test('it records the Pods of a refused workload too', async () => {
    const checks = ["object.kind != 'Deployment'", '!has(object.spec.hostNetwork)']
    const { scan } = folderWith({
      'a.yaml': yamlOf(deployment({ hostNetwork: true })),
      'rules/policy.yaml': yamlOf(policy('p', checks)),
    })
    expect(await scan('--write-baseline known.json')).toMatchObject({ code: 0 })
    expect(await scan('--baseline known.json --strict')).toMatchObject({ code: 0 })
  })

  test('nothing is written while the input has errors', async () => {
    const { scan } = folderWith({ 'a.yaml': bad(), 'b.yaml': 'kind: Pod\nspec: [' })
    expect(await scan('--write-baseline known.json')).toMatchObject({ code: 2 })
    expect(existsSync('known.json')).toBe(false)
  })
})

describe('progress', () => {
  test.each([
    { name: 'a short scan shows none', line: '', stepMs: 0, err: /^$/ },
    { name: 'a long scan shows it', line: '', stepMs: 10_000, err: /^scanning: .* of 1 file\n/ },
    { name: '--quiet shows none', line: '-q', stepMs: 10_000, err: /^$/ },
  ])('$name', async ({ line, stepMs, err }) => {
    let calls = 0
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => stepMs * calls++)
    const ran = await folderWith({ 'a.yaml': good() }).scan(line)
    clock.mockRestore()
    expect(ran.err).toMatch(err)
  })

  test('an interrupted scan is no pass and leaves no report', async () => {
    const { scan } = folderWith({ 'a.yaml': good() })
    const ran = await scan('-o json=out', { signal: AbortSignal.abort() })
    expect(ran).toMatchObject({ code: 2, out: '', err: 'countersign scan: interrupted\n' })
    expect(existsSync('out')).toBe(false)
  })
})

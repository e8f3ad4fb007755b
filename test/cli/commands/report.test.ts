import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import picocolors from 'picocolors'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { PolicyEvent } from '#shared/events/event.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { countersign } from '../harness.ts'
import { fail } from './report-events.ts'
import { streamOf } from './report-logs.ts'

describe('countersign report', () => {
  let folder: string
  let log: string
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'report-'))
    log = path.join(folder, 'validate.log')
    const lines = [
      'START RequestId: 1 Version: policy',
      JSON.stringify({ level: 'info', event: 'decision', verdict: 'deny', policies: [] }),
      JSON.stringify({ level: 'warn', ...eventWith({ ...fail, policy: 'strict' }) }),
      JSON.stringify(
        eventWith({
          policy: 'late',
          status: 'error',
          action: 'audit',
          cluster: 'dev',
          message: 'no \u001b[2J answer',
        }),
      ),
      JSON.stringify(eventWith()),
    ]
    await writeFile(log, `${lines.join('\n')}\n`)
    await writeFile(`${log}.gz`, gzipSync(await readFile(log)))
  })
  afterAll(() => rm(folder, { recursive: true }))

  test('lists what is not well and counts everything', async () => {
    const { code, out, err } = await countersign(['report', log])
    expect(out).toBe(
      `error dev/shop/Deployment/web  late  audit, 2026-11-30T10:00:00.000Z
      no \\u001b[2J answer
      registry.example.com/web:1  verified by release
fail  prod/shop/Deployment/web  strict  deny, 2026-11-30T10:00:00.000Z
      every image must be signed
      registry.example.com/web:1  verified by release
3 results: 1 pass, 1 fail, 0 warn, 1 error, 0 skip
`,
    )
    expect([code, err]).toEqual([0, ''])
  })

  test.each<[string, string[], number]>([
    ['fail', ['--fail-on', 'fail'], 1],
    ['error', ['--fail-on', 'error'], 1],
    ['fail where only errors are left', ['--fail-on', 'fail', '--cluster', 'dev'], 1],
    ['error where none is left', ['--fail-on', 'error', '--cluster', 'prod'], 0],
    ['fail where neither is left', ['--fail-on', 'fail', '--policy', 'signed'], 0],
    ['a time before everything', ['--fail-on', 'fail', '--since', '2026-11-30'], 1],
    ['a time after everything', ['--fail-on', 'fail', '--since', '2026-11-30T23:00:00Z'], 0],
  ])('exits with --fail-on %s', async (_, options, code) => {
    expect((await countersign(['report', log, ...options])).code).toBe(code)
  })

  test.each([
    ['asks for a log instead of waiting', [], 2, 'no log to read: name a file'],
    ['reads what is typed if - says so', ['-'], 0, 'no event found'],
  ])('on a terminal it %s', async (_, args, code, says) => {
    const ran = await countersign(['report', ...args], { isInputTerminal: true })
    expect([ran.code, ran.err]).toEqual([code, expect.stringContaining(says)])
  })

  test('reads standard input, and compressed files', async () => {
    const input = (async function* () {
      yield await readFile(log)
    })()
    const expected = (await countersign(['report', log, '--output', 'json'])).out
    expect((await countersign(['report', '--output', 'json'], { input })).out).toBe(expected)
    expect((await countersign(['report', `${log}.gz`, '-o', 'json'])).out).toBe(expected)
    expect(JSON.parse(expected).summary).toEqual({ pass: 1, fail: 1, warn: 0, error: 1, skip: 0 })
  })

  test.each(['policyreport', 'openreports', 'sarif', 'junit', 'csv'])(
    'writes %s to a file',
    async (format) => {
      const file = path.join(folder, format)
      const printed = await countersign(['report', log, '--output', format])
      const written = await countersign(['report', log, '-o', format, '--output-file', file])
      expect([written.code, written.out]).toEqual([0, ''])
      expect(await readFile(file, 'utf8')).toBe(printed.out)
    },
  )

  test.each<[string, string[], RegExp]>([
    ['alone', [], /^$/],
    ['beside another format', ['-o', 'csv'], /^time,cluster/],
  ])('writes a page %s, and exits by --fail-on', async (_, more, printed) => {
    const file = path.join(folder, 'page.html')
    const ran = await countersign(['report', log, '--html', file, '--fail-on', 'fail', ...more])
    expect(ran).toEqual({ code: 1, out: expect.stringMatching(printed), err: '' })
    expect(await readFile(file, 'utf8')).toBe(
      (await countersign(['report', log, '-o', 'html'])).out,
    )
  })

  test('does not replace a log with its page', async () => {
    const { code, err } = await countersign(['report', '--html', log])
    expect([code, err]).toEqual([2, expect.stringContaining('would overwrite that file')])
    expect(await readFile(log, 'utf8')).toMatch(/^START/)
  })

  test('does not replace a log that it reads with the report', async () => {
    const { code, err } = await countersign([
      'report',
      log,
      '--output-file',
      `${folder}/./validate.log`,
    ])
    expect([code, err]).toEqual([2, expect.stringContaining('validate.log: it is also an input')])
    expect(await readFile(log, 'utf8')).toMatch(/^START/)
  })

  test('does not write the page and the report to one file', async () => {
    const file = path.join(folder, 'both.html')
    const { code, err } = await countersign(['report', log, '--html', file, '--output-file', file])
    expect([code, err]).toEqual([2, expect.stringContaining('it is named for two outputs')])
  })

  test('writes to a device that it also reads', async () => {
    const ran = await countersign(['report', log, '/dev/null', '--output-file', '/dev/null'])
    expect(ran).toEqual({ code: 0, out: '', err: '' })
  })

  test('writes no colours into a file', async () => {
    const file = path.join(folder, 'text')
    await countersign(['report', log, '--output-file', file], {
      colors: picocolors.createColors(true),
    })
    expect(await readFile(file, 'utf8')).toBe((await countersign(['report', log])).out)
  })

  test('says that reports of several clusters belong to each its own', async () => {
    const { err } = await countersign(['report', log, '--output', 'policyreport'])
    expect(err).toBe(
      'countersign report: the output has reports of 2 clusters: select one with --cluster before you apply it\n',
    )
  })

  test.each<[string, { lines: string; hasLog?: true; options?: string[]; code: number }]>([
    ['lines without an event', { lines: 'START RequestId: 1\n', code: 2 }],
    ['nothing at all', { lines: '', code: 2 }],
    [
      'an event that cannot be read beside good ones',
      { lines: '{"event":"policy"}\n', hasLog: true, options: ['--policy', 'signed'], code: 2 },
    ],
    [
      'one beside a bad one, which is bad enough',
      { lines: '{"event":"policy"}\n', hasLog: true, code: 1 },
    ],
  ])('--fail-on does not take for good: %s', async (_, { lines, hasLog, options = [], code }) => {
    const input = (async function* () {
      yield Buffer.from(lines)
      if (hasLog) yield await readFile(log)
    })()
    const { code: exited } = await countersign(['report', '--fail-on', 'fail', ...options], {
      input,
    })
    expect(exited).toBe(code)
  })

  test.each<[string, Partial<PolicyEvent>, string[], string]>([
    ['the log of mutate alone', { ...fail, phase: 'mutate' }, [], 'log of the validate function'],
    ['a misspelt cluster', fail, ['--cluster', 'prdo'], 'no event matches --cluster "prdo"'],
    ['a misspelt policy', fail, ['--policy', 'singed'], 'no event matches --policy "singed"'],
    ['one misspelt name of two', {}, ['--cluster', 'prod', 'dve'], '--cluster "dve"'],
  ])('--fail-on cannot tell from %s', async (_, event, options, says) => {
    const file = path.join(folder, 'other.log')
    await writeFile(file, JSON.stringify(eventWith(event)))
    const { code, err } = await countersign(['report', file, '--fail-on', 'fail', ...options])
    expect([code, err]).toEqual([2, expect.stringContaining(says)])
  })

  test.each<[string, string[], number]>([
    ['counts', [], 1],
    ['with --admitted leaves out', ['--admitted'], 0],
  ])('--fail-on error %s a denial before any policy had a result', async (_, options, code) => {
    const file = path.join(folder, 'unjudged.log')
    const denial = {
      ...eventWith({ ...fail, status: 'error' }),
      policy: undefined,
      rule: undefined,
    }
    await writeFile(file, `${JSON.stringify(eventWith())}\n${JSON.stringify(denial)}\n`)
    expect((await countersign(['report', file, '--fail-on', 'error', ...options])).code).toBe(code)
  })

  test('names --inventory for a log that has only an inventory', async () => {
    const input = (async function* () {
      yield Buffer.from('{"event":"inventory-end","format":"v1","cluster":"a","lines":0}\n')
    })()
    expect((await countersign(['report'], { input })).err).toMatch(/no event found.*--inventory/)
  })

  test('says when there was nothing to read, and what it could not read', async () => {
    const input = (async function* () {
      yield Buffer.from('{"event":"policy"}\n')
      yield Buffer.concat([Buffer.from([0xff]), Buffer.from('\n')])
    })()
    const { code, err } = await countersign(['report'], { input })
    expect(code).toBe(0)
    expect(err).toContain('no event found')
    expect(err).toContain('2 lines or events could not be read')
  })

  test.each<[string, string[], RegExp]>([
    [
      'a file that is not there',
      ['nowhere.log'],
      /cannot read nowhere\.log: no such file or folder$/m,
    ],
    ['a folder', ['.'], /cannot read \.: is a folder$/m],
    ['a time that is none', ['--since', 'yesterday'], /yesterday/],
    ['a format that is none', ['--output', 'xml'], /xml/],
    [
      'a file that cannot be written',
      ['--output-file', '/nowhere/at/all'],
      /cannot write \/nowhere\/at\/all: no such file or folder$/m,
    ],
  ])('exits 2 for %s', async (_, args, says) => {
    const { code, err } = await countersign(['report', ...args], {
      input: (async function* () {})(),
    })
    expect(code).toBe(2)
    expect(err).toMatch(says)
    expect(err).not.toContain('unexpected')
  })

  test('exits 2 for what is not compressed though it says so', async () => {
    const file = path.join(folder, 'plain.gz')
    await writeFile(file, 'plain')
    const { code, err } = await countersign(['report', file])
    expect([code, err]).toEqual([
      2,
      `countersign report: cannot read ${file}: is not compressed, or damaged\n`,
    ])
  })
})

test.each(['json', 'html'])("-o %s hides the token in a webhook's URL", async (format) => {
  const message = 'calls https://a.test/v1/prod/hunter2/ivpol/validate'
  const event = eventWith({ status: 'fail', action: 'deny', verdict: 'deny', message })
  const input = streamOf(JSON.stringify(event))
  const { out } = await countersign(['report', '-o', format], { input })
  expect([out.includes('(hidden)'), out.includes('hunter2')]).toEqual([true, false])
})

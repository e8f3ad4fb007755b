import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import picocolors from 'picocolors'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { createDevLog } from '#cli/commands/dev/log.ts'
import { print, printError } from '#cli/common/output/print.ts'
import { createJsonLog } from '#functions/adapters/log.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { POD, webhooks } from '#test/shared/tools/apiserver/input/manifests.ts'
import { countersign, recorder } from '../harness.ts'
import { streamOf } from './report-logs.ts'
import { scratch } from './simulate/scratch.ts'

/** The API server accepts this as the name of an image. */
const TEXT =
  '::warning::Forged\n::error::a\r::error::b ##[error]c ##vso[task.d] \u001b[31m\u009b2J\u202e.'

/** Expects the text to be there, without anything that a CI runner or a terminal obeys. */
function expectText(output: string): void {
  expect(output).toContain('Forged')
  expect(output).not.toMatch(/^\s*::|##(vso)?\[/m)
  expect(output.replaceAll(/\r?\n/g, '')).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u)
}

describe('text from outside stays text', () => {
  const event = eventWith({
    status: 'fail',
    action: 'deny',
    verdict: 'deny',
    time: `2026-11-30 (${TEXT})`,
    cluster: TEXT,
    policy: TEXT,
    message: TEXT,
    properties: { [TEXT]: TEXT },
    images: [{ image: TEXT, verifiedBy: [TEXT] }],
    reasons: [{ image: TEXT, attestor: TEXT, attestation: TEXT, reason: TEXT }],
    resource: { ...eventWith().resource, name: TEXT },
  })
  const report = (format: string) =>
    countersign(['report', '-o', format], { input: streamOf(JSON.stringify(event)) })

  test.each(['text', 'json', 'csv', 'junit', 'sarif', 'policyreport', 'openreports', 'html'])(
    'in report -o %s',
    async (format) => expectText((await report(format)).out),
  )

  test.each(['json', 'policyreport'])('and keeps its value in report -o %s', async (format) => {
    expect(parse((await report(format)).out).results[0].message).toBe(TEXT)
  })

  test('in the text of a command', () => {
    const { io, ran } = recorder()
    print(io, 'text', {}, () => `${TEXT}\n`)
    expectText(ran.out)
  })

  test.each(['json', 'yaml'] as const)('in the %s of a command, with its value', (format) => {
    const { io, ran } = recorder()
    const data = { [TEXT]: TEXT, lines: 'a\n::b\n', list: ['::1', 'a##[b'] }
    print(io, format, data, () => '')
    expectText(ran.out)
    expect(parse(ran.out)).toEqual(data)
  })

  test('in an error', () => {
    const { io, ran } = recorder()
    printError(io, 'countersign verify', new AdmissionError('REGISTRY_NOT_FOUND', TEXT))
    expectText(ran.err)
  })

  describe('with colours on', () => {
    const colors = picocolors.createColors(true)

    test.each([TEXT, 'Forged \u001b\u001b[0m[32m'])(
      '%j gets no colour in a text or an error',
      (said) => {
        const { io, ran } = recorder({ colors })
        print(io, 'text', { signatures: [{ said }] }, () => `${colors.red('rejected')} ${said}\n`)
        printError(io, 'countersign verify', new AdmissionError('REGISTRY_NOT_FOUND', said))
        expectText(ran.out)
        expectText(ran.err)
      },
    )

    test.each([['lint'], ['lint', '-o', 'yaml'], ['test']])('nor in %s %s', async (...command) => {
      const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
      onTestFinished(() => rm(folder, { recursive: true }))
      const file = path.join(folder, 'Forged\u001b[32m', 'kyverno-test.yaml')
      await mkdir(path.dirname(file))
      await writeFile(file, '{')
      const { out, err } = await countersign([...command, file], { colors })
      expectText(`${out}${err}`)
    })

    test('other text keeps the colours of the program', () => {
      const { io, ran } = recorder({ colors })
      print(io, 'text', { said: 'no' }, () => colors.red('no'))
      expect(ran.out).toBe(colors.red('no'))
    })
  })

  test('in the log of dev', () => {
    const { io, ran } = recorder()
    const log = createDevLog(io, { policies: [] } as unknown as Deployment)
    const policies = [{ policy: 'signed', status: 'failed-open', message: TEXT }]
    log({ level: 'info', event: 'decision', name: TEXT, message: TEXT, policies })
    expectText(ran.out)
    expect(ran.out.trimEnd().split('\n')).toHaveLength(3)
  })

  test('in a line of the JSON log, with its value', () => {
    const lines: string[] = []
    createJsonLog((line) => lines.push(line))({ level: 'info', event: 'decision', message: TEXT })
    expect(lines).toEqual([expect.not.stringMatching(/##(vso)?\[|[\n\r]/)])
    expectText(lines.join(''))
    expect(JSON.parse(lines.join('')).message).toBe(TEXT)
  })

  test('in simulate', async () => {
    const spec = { containers: [{ name: 'a', image: 'a', imagePullPolicy: TEXT }] }
    const pod = JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' }, spec })
    for (const format of ['text', 'json', 'yaml']) {
      const { out } = await countersign(['simulate', '-f', '-', '-o', format], {
        input: streamOf(pod),
      })
      expectText(out)
    }
  })

  test('in the page of simulate', async () => {
    const { simulate, read } = scratch({
      hooks: [webhooks('Mutating', { name: 'a.example.com' })],
      pod: [POD],
      answers: JSON.stringify({ '*': { allowed: false, status: { message: TEXT } } }),
    })
    await simulate('-f @pod @hooks --answers @answers --html @page')
    expect(read('page')).toContain('\\u009b2J\\u202e')
    expect(read('page')).not.toMatch(/[^\P{Cc}\t\r\n]|\p{Bidi_Control}/u)
  })
})

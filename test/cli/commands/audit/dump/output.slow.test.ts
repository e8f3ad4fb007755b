import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { runningPod, storedMetadata, storedNamespace } from '#test/fakes/running.ts'
import { policyText } from '#test/fakes/world.ts'
import { runs } from '../setup.ts'
import { audit, folder, policyWith, run, signedPod, unsignedPod, useDumps, world } from './setup.ts'

useDumps()

test('findings stand by top owner, with their Pods', async () => {
  const owned = (
    apiVersion: string,
    kind: string,
    name: string,
    owner: readonly [string, string, string],
  ) => ({
    apiVersion,
    kind,
    metadata: storedMetadata(name, { owner }),
  })
  const { workloads } = await audit([
    owned('apps/v1', 'ReplicaSet', 'web-1', ['apps/v1', 'Deployment', 'web']),
    owned('apps/v1', 'ReplicaSet', 'web-2', ['apps/v1', 'Deployment', 'web']),
    owned('apps/v1', 'ReplicaSet', 'canary-1', ['argoproj.io/v1alpha1', 'Rollout', 'canary']),
    owned('batch/v1', 'Job', 'nightly-1', ['batch/v1', 'CronJob', 'nightly']),
    unsignedPod('web-1-a', { owner: ['apps/v1', 'ReplicaSet', 'web-1'] }),
    unsignedPod('web-1-b', { owner: ['apps/v1', 'ReplicaSet', 'web-1'] }),
    signedPod('web-2-a', { owner: ['apps/v1', 'ReplicaSet', 'web-2'] }),
    signedPod('canary-1-a', { owner: ['apps/v1', 'ReplicaSet', 'canary-1'] }),
    signedPod('nightly-1-a', { owner: ['batch/v1', 'Job', 'nightly-1'] }),
    signedPod('api-7f-a', {
      owner: ['apps/v1', 'ReplicaSet', 'api-7f'],
      labels: { 'pod-template-hash': '7f' },
    }),
    signedPod('db-0', { owner: ['db.example.com/v1', 'Database', 'db'] }),
    signedPod('bare'),
  ])
  expect(workloads.map(({ kind, name, uid }) => `${kind} ${name} ${uid}`)).toEqual([
    'CronJob nightly uid-nightly',
    'Database db uid-db',
    'Deployment api undefined',
    'Deployment web uid-web',
    'Pod bare uid-bare',
    'Rollout canary uid-canary',
  ])
  expect(workloads[3]).toMatchObject({
    pods: ['web-1-a', 'web-1-b', 'web-2-a'],
    passed: [],
    findings: [{ type: 'fail', policy: 'signed', pods: ['web-1-a', 'web-1-b'] }],
  })
})

test('each attestor has the count of running images that depend on it alone', async () => {
  const both = await world.push('both', ['release', 'other'])
  const pods = [signedPod('a'), signedPod('b'), runningPod('c', [runs(both)]), unsignedPod('d')]
  const policies = [policyText(world.keys, { attestors: ['release', 'other', 'audit'] })]
  expect((await audit(pods, { policies })).report.attestors).toEqual([
    { policy: 'signed', attestor: 'release', images: 2, alone: 1 },
    { policy: 'signed', attestor: 'other', images: 1, alone: 0 },
    { policy: 'signed', attestor: 'audit', images: 0, alone: 0 },
  ])
})

describe('output', () => {
  const pods = () => [
    storedNamespace('shop'),
    unsignedPod('=web\u001b[31m'),
    signedPod('dns', { namespace: 'kube-system' }),
  ]

  test('text names the workload, the reason and the totals, and escapes them', async () => {
    const { out, err } = await run(pods())
    expect(out).toMatch(
      / {2}fail {2}shop\/Pod\/=web\S+ {2}policy signed\n {4}every image must be signed\n/,
    )
    expect(out).toContain('attestor release: no signature')
    expect(out).toContain('not-covered  1 Pod: the webhooks leave namespace kube-system out')
    expect(out).toContain(
      '2 workloads in 1 cluster: 1 failing, 0 unable to restart, 0 unknown, 1 not covered',
    )
    expect(out).not.toContain('\u001b')
    expect(err).toBe('')
  })

  test.each([
    ['what runs fails', 'fails', false],
    ['the tag has moved to an image that fails', 'moves-on', true],
  ])('text has each digest of a finding once if %s', async (_, name, isMoved) => {
    const { tagged, reference, digest, target } = await world.push(name, isMoved ? ['release'] : [])
    const failing = isMoved
      ? (await pushImage(target, { text: 'next', tag: '1.0' })).digest
      : digest
    const validations = `    - expression: images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
      messageExpression: '"not signed: " + images.containers.join(", ")'`
    const setup = { policies: [policyText(world.keys, { validations })] }
    const pod = runningPod('web', [[tagged, `${reference}@${digest}`]])
    const { out } = await run([pod], setup)
    expect(out).toContain(`not signed: ${tagged}\n    ${tagged}@${digest}\n`)
    expect(out.match(/sha256:\w{64}/g)).toEqual(isMoved ? [failing, digest] : [digest])
    const { findings } = await audit([pod], setup)
    expect(findings[0]?.message).toContain(`not signed: ${tagged}@${failing}`)
  })

  test('YAML has the members of JSON, with the annotations of the policies', async () => {
    const annotations =
      'name: signed\n  annotations: {policies.kyverno.io/severity: high, policies.kyverno.io/category: Supply}'
    const policies = [policyWith('').replace('name: signed', annotations)]
    const { report } = await audit(pods(), { policies })
    const { out } = await run(pods(), { policies, args: ['-o', 'yaml'] })
    expect({ ...parse(out), time: report.time }).toEqual(report)
    expect(report.policies).toMatchObject([{ severity: 'high', category: 'Supply' }])
  })

  test('CSV has a row for each finding, and no formula', async () => {
    const file = path.join(folder, 'audit.csv')
    await run(pods(), { args: ['-o', 'csv', '--output-file', file] })
    expect((await readFile(file, 'utf8')).split('\r\n')).toEqual([
      'cluster,namespace,kind,name,type,policy,new,message,images,reasons,pods',
      expect.stringMatching(/^prod,kube-system,Pod,dns,not-covered,/),
      expect.stringMatching(/^prod,shop,Pod,'=web.*,fail,signed,,every image must be signed,/),
      'prod,,,,coverage,,,"2 running images: 1 excluded from the webhooks, 1 failing",,,',
      '',
    ])
  })

  test('a terminal shows progress, which is cleared at the end', async () => {
    const lines: string[] = []
    await run(pods(), { io: { status: (line) => lines.push(line) } })
    expect(lines).toContain('auditing: 1 of 1 cluster listed, 0 of 2 Pods audited')
    expect(lines.at(-1)).toBe('')
  })
})

describe('--html', () => {
  const pods = () => [unsignedPod('web')]

  test('writes the page beside the text, and keeps the exit code', async () => {
    const file = path.join(folder, 'audit.html')
    const { code, out } = await run(pods(), { args: ['--html', file] })
    expect([code, out]).toEqual([1, expect.stringContaining('1 failing')])
    expect(await readFile(file, 'utf8')).toMatch(/^<!doctype html>.*Pods: web</s)
  })

  test('is also a format', async () => {
    expect((await run(pods(), { args: ['-o', 'html'] })).out).toMatch(/^<!doctype html>/)
  })

  test.each([
    ['the dump', 'dump.json', 'it is also an input', /^$/],
    [
      'into a missing folder, and still prints the text',
      'absent/a.html',
      'cannot write',
      /1 failing/,
    ],
  ])('does not write %s', async (_, file, message, out) => {
    expect(await run(pods(), { args: ['--html', path.join(folder, file)] })).toEqual({
      code: 2,
      out: expect.stringMatching(out),
      err: expect.stringContaining(message),
    })
  })
})

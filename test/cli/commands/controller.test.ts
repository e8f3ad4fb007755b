import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { parseConfig } from '#cli/config/parse.ts'
import { findTurn } from '#functions/fleet/turns.ts'
import { having, minimal } from '../config/parse-setup.ts'
import { countersign } from '../harness.ts'

const server = 'https://127.0.0.1:1'
const LOGIN = { server, tokenEnv: 'TOKEN' }
const eks = { cluster: 'prod', region: 'eu-west-1' }

describe('clusters[].controller', () => {
  test.each([
    ['no login', { server, sync: true }, 'give either tokenEnv, or tokenFile, or eks'],
    ['two logins', { ...LOGIN, eks, sync: true }, 'give either tokenEnv, or tokenFile, or eks'],
    ['no task', LOGIN, 'has nothing to do'],
    ['reports without an audit', { ...LOGIN, sync: true, reports: true }, 'needs audit: true'],
    ['plain HTTP', { ...LOGIN, sync: true, server: 'http://127.0.0.1' }, 'expected https://'],
    ["the functions' variable", { server, tokenEnv: 'SEAL', sync: true }, 'a login of its own'],
  ])('is refused with %s', (_name, controller, message) => {
    expect(() => parseConfig(having('clusters.0.controller', controller))).toThrow(message)
  })

  test.each([
    [1, 15, 15],
    [4, 15, 12],
    [30, 15, 30],
  ])('on a Worker, %i clusters with %i minutes each run every %i', (count, interval, period) => {
    const controller = { ...LOGIN, audit: true, intervalMinutes: interval }
    const { clusters } = parseConfig({
      ...minimal,
      clusters: Array.from({ length: count }, (_, at) => ({
        name: `c${at}`,
        tokens: [`${at}`.padStart(64, 'a')],
        controller,
      })),
    })
    const turns = Array.from({ length: 2 * period }, (_, at) => findTurn(clusters, at * 60_000))
    for (const { name } of clusters)
      expect(turns.lastIndexOf(name) - turns.indexOf(name)).toBe(period)
    expect(turns.filter(Boolean)).toHaveLength(2 * count)
  })
})

describe('rbac', async () => {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-rbac-'))
  afterAll(() => rm(folder, { recursive: true }))

  async function rbac(controller: object | undefined, ...flags: string[]) {
    const file = path.join(folder, 'countersign.yaml')
    await writeFile(file, JSON.stringify(having('clusters.0.controller', controller)))
    const ran = await countersign(['rbac', '--config', file, '--cluster=prod', ...flags])
    return { ...ran, objects: parseAllDocuments(ran.out).map((each) => each.toJS()) }
  }

  test('an audit only lists, as a group on EKS', async () => {
    const [role, binding, ...rest] = (await rbac({ server, eks, audit: true })).objects
    for (const { verbs } of role.rules) expect(verbs).toEqual(['list'])
    expect(binding.subjects).toMatchObject([{ kind: 'Group', name: 'countersign-controller' }])
    expect(rest).toEqual([])
  })

  test('a sync writes two objects by name, and Pods in one namespace', async () => {
    const { objects } = await rbac({ ...LOGIN, sync: true }, '--test-namespace=empty')
    const [, { rules }, , role] = objects
    expect(rules.filter(({ verbs }: { verbs: string[] }) => verbs.join() !== 'list')).toMatchObject(
      [
        { resourceNames: ['mutate.countersign.dev'] },
        { resourceNames: ['validate.countersign.dev'] },
      ],
    )
    expect(role).toMatchObject({
      metadata: { namespace: 'empty' },
      rules: [{ resources: ['pods'] }],
    })
  })

  test('the event sink gets a login of its own', async () => {
    const { objects, out } = await rbac({ server, eks, sync: true }, '--for=events')
    expect(objects[0]).toMatchObject({
      kind: 'ServiceAccount',
      metadata: { name: 'countersign-events' },
    })
    expect(out).not.toContain('webhookconfigurations')
  })

  test.each([
    ['', 'name the tasks with --for'],
    ['--for events sync', 'must stand alone'],
    ['--for pull-secrets events', 'must stand alone'],
    ['--for pull-secrets', 'has no pullSecrets'],
    ['--for audit --service-account a', 'expected namespace/name'],
  ])('refuses "%s"', async (flags, message) => {
    const ran = await rbac(undefined, ...flags.split(' ').filter(Boolean))
    expect(ran).toMatchObject({ code: 2, out: '', err: expect.stringContaining(message) })
  })
})

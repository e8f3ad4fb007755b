import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { having, minimal } from '../config/parse-setup.ts'
import { countersign } from '../harness.ts'

export const server = 'https://127.0.0.1:1'
export const LOGIN = { server, tokenEnv: 'TOKEN' }
export const eks = { cluster: 'prod', region: 'eu-west-1' }

let folder: string

/** Each test file calls this once. */
export function useFolder(): void {
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-rbac-'))
  })
  afterAll(() => rm(folder, { recursive: true }))
}

/** `spec` is that of a ValidatingPolicy, or a whole policy. */
export async function rbac(
  cluster: object,
  flags = '',
  spec: object = {},
  namespace?: string,
  config: object = {},
) {
  const file = path.join(folder, 'countersign.yaml')
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const policy = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: namespace ? 'NamespacedValidatingPolicy' : 'ValidatingPolicy',
    metadata: { name: 'p', namespace },
    spec: {
      matchConstraints: { resourceRules: [rule] },
      validations: [{ expression: 'true' }],
      ...spec,
    },
  }
  await mkdir(path.join(folder, 'policies'), { recursive: true })
  await writeFile(
    path.join(folder, 'policies/p.json'),
    JSON.stringify('kind' in spec ? spec : policy),
  )
  await writeFile(
    file,
    JSON.stringify({
      ...(having('clusters.0', { ...minimal.clusters[0], ...cluster }) as object),
      ...config,
    }),
  )
  const ran = await countersign([
    'rbac',
    '--config',
    file,
    '--cluster=prod',
    ...flags.split(' ').filter(Boolean),
  ])
  const objects = parseAllDocuments(ran.out).map((each) => each.toJS())
  const names = objects.map(
    ({ kind, metadata: { namespace, name } }) =>
      `${kind} ${namespace ? `${namespace}/` : ''}${name}`,
  )
  return { ...ran, objects, names, roles: objects.filter(({ rules }) => rules) }
}

export function testRefusals(rows: [object, string, string][]): void {
  test.each(rows)('refuses %j with "%s"', async (cluster, flags, message) => {
    expect(await rbac(cluster, flags)).toMatchObject({
      code: 2,
      out: '',
      err: expect.stringContaining(message),
    })
  })
}

export const withTasks = (tasks: object) => ({
  replacements: {},
  controller: { server, eks, ...tasks },
})

/** Each right but `list`, as `ROLE VERBS RESOURCES NAMES`. */
export async function listRights(cluster: object, flags = '') {
  const { roles } = await rbac(cluster, flags)
  return roles.flatMap(({ metadata: { namespace, name }, rules }) =>
    rules
      .filter(({ verbs }: { verbs: string[] }) => verbs.join() !== 'list')
      .map(
        ({ apiGroups, resources, verbs, resourceNames = '*' }: Record<string, string[] | string>) =>
          `${namespace ?? name} ${verbs} ${resources}.${apiGroups} ${resourceNames}`,
      ),
  )
}

const variables = [
  { name: 'ns', expression: "'shop'" },
  { name: 'policies', expression: "resource.ToGVR('networking.k8s.io/v1', 'NetworkPolicy')" },
]

/** Each right as `NAMESPACE VERB RESOURCE.GROUP NAME`. */
export async function listApiRights(call: string, namespace?: string) {
  const spec = { variables, validations: [{ expression: `dyn(${call}) != null` }] }
  const { code, err, roles } = await rbac({}, '--for api', spec, namespace)
  expect(code, err).toBe(0)
  const rights = roles.flatMap(({ metadata, rules }) =>
    rules.map(
      ({ apiGroups, resources, verbs, resourceNames = '*' }: Record<string, string[] | string>) =>
        `${metadata.namespace ?? '*'} ${verbs} ${resources}.${apiGroups} ${resourceNames}`,
    ),
  )
  return { rights, err }
}

export function testGrants(rows: [string, string][]): void {
  test.each(rows)('grants %s only %s', async (call, right) => {
    expect(await listApiRights(call)).toEqual({ rights: [right], err: '' })
  })
}

export function testNoGrants(rows: [string, string][]): void {
  test.each(rows)('grants nothing for %s, and says why', async (call, why) => {
    expect(await listApiRights(call)).toEqual({ rights: [], err: expect.stringContaining(why) })
  })
}

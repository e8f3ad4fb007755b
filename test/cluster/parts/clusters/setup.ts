import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, expect } from 'vitest'
import { parse } from 'yaml'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
import { countersign } from '#test/cli/harness.ts'
import { serveMoto } from '#test/clients/parts/moto.ts'
import { apiSender } from '../api.ts'
import { type ControlPlane, startApiServer, startControlPlane } from '../control-plane.ts'
import { workload } from '../objects.ts'
import { closedPort } from '../ports.ts'
import { SEARCH_PATH } from '../programs.ts'
import { installReportCrd } from '../reports.ts'
import { SERVER_MINOR } from '../version.ts'
import { AWS_ENV, succeeded, Workspace } from '../workspace.ts'

export const ARN = 'arn:aws:eks:eu-west-1:123456789012:cluster/Shop_EU'

/** The key in a cluster's entry, and in its controller. */
export const REPLACEMENTS = /^ +replacements:.*\n( +(validHours|tags):.*\n)*/gm
export const HAS_MAP = SERVER_MINOR >= DIGEST_MAP_MINOR

export const [home, first, second] = [new Workspace(), new Workspace(), new Workspace()]
export const project = path.join(home.folder, 'project')
const config = path.join(project, 'countersign.yaml')
export const env: Record<string, string> = { ...AWS_ENV, PATH: SEARCH_PATH, HOME: home.folder }
export let eu: ControlPlane
export let us: ControlPlane
export let [server, ca] = ['', '']

export const read = (name: string) => readFileSync(path.join(project, name), 'utf8')
export const entries = () => parse(read('countersign.yaml')).clusters
export const edit = (find: string | RegExp, put: string) =>
  home.write('project/countersign.yaml', read('countersign.yaml').replace(find, put))
export const run = (line: string, answer?: string) =>
  countersign([...line.split(' '), '--config', config], {
    env,
    ...(answer && { ask: async () => answer }),
  })
export async function succeeds(line: string): Promise<string> {
  const { code, out, err } = await run(line)
  expect(code, out + err).toBe(0)
  return out
}
export const kubectl = async (line: string, input?: string | object) =>
  succeeded(await eu.kubectl(line, input)).stdout
export const statusAs = async (token: string, where: string) =>
  (await apiSender(server, ca, token)('GET', where)).code
export const variable = (file: string, name: string) =>
  new RegExp(`^${name}=(.*)$`, 'm').exec(read(file))?.[1] ?? ''

export function snapshot(): Record<string, string> {
  const names = readdirSync(project, { recursive: true, encoding: 'utf8' })
  const files = names.filter((name) => statSync(path.join(project, name)).isFile())
  return Object.fromEntries(files.map((name) => [name, read(name)]))
}

/** Everything in the first cluster that has our name. No controller ends a namespace. */
export async function listOurs(): Promise<string[]> {
  const kinds =
    'clusterroles,clusterrolebindings,roles,rolebindings,secrets,serviceaccounts,mutatingwebhookconfigurations,validatingwebhookconfigurations'
  const ofMap = HAS_MAP ? ',mutatingadmissionpolicies,mutatingadmissionpolicybindings' : ''
  return (await kubectl(`get ${kinds}${ofMap} -A -o name`))
    .split('\n')
    .filter((name) => name.includes('countersign'))
}

export async function finishNamespace(): Promise<void> {
  const where = '/api/v1/namespaces/countersign-system'
  const { code, text } = await eu.send('GET', where)
  if (code === 404) return
  const namespace = JSON.parse(text)
  expect(namespace.status.phase).toBe('Terminating')
  await eu.api('PUT', `${where}/finalize`, { ...namespace, spec: { finalizers: [] } })
}

export async function applyWebhooks(): Promise<void> {
  await kubectl('apply -f -', await succeeds('webhooks --cluster shop-eu'))
}

/** Starts two clusters and moto, and gives each test a new project. */
export function useClusters(): void {
  beforeAll(async () => {
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    ;[eu, us, env.AWS_ENDPOINT_URL] = await Promise.all([
      startControlPlane(first, tls, []),
      startApiServer(second, tls, []),
      serveMoto(home),
    ])
    const [a, b] = [first, second].map(({ folder }) =>
      JSON.parse(readFileSync(`${folder}/.kube/config`, 'utf8')),
    )
    const { cluster } = a.clusters[0]
    ;[server, ca] = [cluster.server, tls.ca]
    const context = (name: string, cluster: string, user: string) => ({
      name,
      context: { cluster, user },
    })
    home.write('.kube/config', {
      clusters: [
        { name: 'eu', cluster },
        {
          name: 'eu-by-name',
          cluster: {
            ...cluster,
            server: server.replace('127.0.0.1', 'localhost'),
            'tls-server-name': '127.0.0.1',
          },
        },
        { name: 'us', cluster: b.clusters[0].cluster },
        {
          name: 'gone',
          cluster: { ...cluster, server: `https://127.0.0.1:${await closedPort()}` },
        },
      ],
      users: [
        { name: 'eu', user: a.users[0].user },
        { name: 'viewer', user: { ...a.users[0].user, as: 'viewer' } },
        { name: 'us', user: b.users[0].user },
      ],
      contexts: [
        context(ARN, 'eu', 'eu'),
        context('eu', 'eu-by-name', 'viewer'),
        context('gke_acme_us-east1_shop-us', 'us', 'us'),
        context('gone', 'gone', 'eu'),
      ],
    })
    await kubectl('create clusterrole viewer --verb=get,list --resource=namespaces')
    await kubectl('create clusterrolebinding viewer --clusterrole=viewer --user=viewer')
    await kubectl('create configmap allowed')
    for (const namespace of ['kube-flannel', 'cilium'])
      succeeded(await us.kubectl(`create namespace ${namespace}`))
    for (const [namespace, name] of [
      ['kube-flannel', 'kube-flannel-ds'],
      ['cilium', 'cilium'],
    ] as const)
      succeeded(
        await us.kubectl(`create -n ${namespace} -f -`, workload('DaemonSet', 'plugin', { name })),
      )
    succeeded(
      await us.kubectl(
        'create clusterrolebinding flannel --clusterrole=view --serviceaccount=kube-flannel:default',
      ),
    )
    await installReportCrd(eu, 'openreports')
  })
  afterAll(() => Promise.all([home, first, second].map((each) => each.close())))
  beforeEach(async () => {
    rmSync(project, { recursive: true, force: true })
    await countersign(['init', project, '--local-key', '--endpoint', 'https://127.0.0.1:1'])
  })
}

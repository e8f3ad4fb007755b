import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { vi } from 'vitest'
import { stringify } from 'yaml'
import { newToken } from '#cli/common/logins/token.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { CHART } from '#test/cluster/parts/chart.ts'
import { matching, signedPolicy, trusting } from '#test/cluster/parts/policies.ts'
import { CLI } from '#test/cluster/parts/programs.ts'
import { hashOf } from '#test/fakes/review.ts'
import { startControlPlane, startNode } from './cluster.ts'
import { MIRROR, ORIGIN, REGISTRY, startImages } from './images.ts'
import type { Sandbox } from './sandbox.ts'
import { buildServerImage } from './server-image.ts'

/** A bound for what hangs, far above what a busy machine takes. */
export const WAIT = { timeout: 240_000, interval: 500 }

/** The values with which the chart fits one node without a network plugin. */
export const VALUES = {
  replicas: 1,
  namespace: { manage: false },
  service: { type: 'ClusterIP' },
  shutdown: { delaySeconds: 0 },
  resources: { requests: { cpu: '100m' } },
}
export const SEAL = Buffer.alloc(32, 9).toString('base64')

const PAUSE = `${REGISTRY}/pause:1`
export const SERVER_IMAGE = { repository: `${REGISTRY}/countersign`, tag: '1' }

export type Lab = Awaited<ReturnType<typeof startLab>>

/** A Pod that the node can run: it has no network but the node's. */
export function podOf(name: string, image: string, spec: object = {}, container: object = {}) {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: { hostNetwork: true, containers: [{ name: 'app', image, ...container }], ...spec },
  }
}

/** A cluster with one node, a registry, and the image of a project that wants all images signed. */
export async function startLab(sandbox: Sandbox) {
  const { run, attempt } = sandbox
  const { images, built } = await startParts(sandbox)

  const countersign = (line: string) => attempt(`${process.execPath} ${CLI} ${line}`)
  const create = (object: object, flags = '') =>
    attempt(`kubectl create -f - ${flags}`.trim(), { input: JSON.stringify(object) })

  return {
    ...sandbox,
    images,
    countersign,
    create,

    async getPod(name: string) {
      return JSON.parse(await run(`kubectl get pod ${name} -o json`))
    },

    /** The mark that the Pod's image has printed. Its status does not prove what runs. */
    readMark(name: string, namespace = 'default'): Promise<string> {
      return vi.waitFor(async () => {
        const mark = await run(`kubectl logs ${name} -c app -n ${namespace}`)
        if (mark === '') throw new Error(`${name} has printed nothing`)
        return mark
      }, WAIT)
    },

    /** Installs the chart and registers the webhooks, and waits until they deny. */
    async install(): Promise<void> {
      await built
      await installChart(sandbox)
      const webhooks = `${process.execPath} ${CLI} webhooks --cluster lab --token-file token`
      await run('kubectl apply -f -', { input: await run(webhooks) })
      await vi.waitUntil(
        async () => (await create(podOf('probe', PAUSE), '--dry-run=server')).code !== 0,
        WAIT,
      )
    },
  }
}

/** Starts the registry, the control plane and the node, while the image is built. */
async function startParts(sandbox: Sandbox) {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const images = await startImages(sandbox)
  await images.push(PAUSE, 'pause')
  writeProject(sandbox, tls.ca, images.publicKey)
  const built = buildServerImage(sandbox, `${SERVER_IMAGE.repository}:${SERVER_IMAGE.tag}`)
  // `install` reports a failed build.
  built.catch(() => undefined)
  await startControlPlane(sandbox, tls)
  await startNode(sandbox, PAUSE)
  return { images, built }
}

function writeProject({ workspace }: Sandbox, ca: string, publicKey: string): void {
  const token = newToken()
  const hosts = [REGISTRY, ORIGIN]
  const policy = signedPolicy('signed', {
    matchConstraints: matching(['pods', 'pods/ephemeralcontainers']),
    autogen: { podControllers: { controllers: [] } },
    attestors: trusting({ data: publicKey }),
  })
  const config = {
    policies: 'policies',
    // A test adds `replacements` without a deployment, which must not change this.
    pin: 'pods',
    endpoint: 'https://127.0.0.1:8443',
    outcomes: { key: { secrets: [{ id: '1', env: 'SEAL' }] } },
    registries: {
      allow: hosts,
      plainHttp: hosts,
      mirrors: [{ origin: ORIGIN, endpoints: [MIRROR], askOrigin: false }],
    },
    clusters: [
      {
        name: 'lab',
        context: 'test',
        tokens: [hashOf(token)],
        // A busy machine is not to look like an outage.
        timeouts: { mutateSeconds: 30, validateSeconds: 30 },
        webhooks: { caFile: 'ca.pem' },
      },
    ],
  }
  workspace.write('token', token)
  workspace.write('ca.pem', ca)
  workspace.write('policies/signed.yaml', stringify(policy))
  workspace.write('countersign.yaml', stringify(config))
}

/** The chart differs from ours in `hostNetwork`, and so an old Pod must free the port for a new one. */
export function copyChart(to: string): void {
  cpSync(CHART, to, { recursive: true })
  const edit = (name: string, from: string | RegExp, put: string) => {
    const file = path.join(to, 'templates', name)
    writeFileSync(file, readFileSync(file, 'utf8').replace(from, put))
  }
  edit('_helpers.tpl', 'enableServiceLinks:', 'hostNetwork: true\n$&')
  edit('deployment.yaml', /rollingUpdate:.*?maxSurge: 1/s, 'type: Recreate')
}

async function installChart({ workspace, run }: Sandbox): Promise<void> {
  copyChart(path.join(workspace.folder, 'chart'))
  const values = workspace.write('values.json', {
    ...VALUES,
    image: SERVER_IMAGE,
    configInImage: true,
  })
  for (const line of [
    'kubectl create namespace countersign',
    'kubectl label namespace countersign countersign.dev/break-glass=true',
    `kubectl create secret generic countersign -n countersign --from-literal=SEAL=${SEAL}`,
    'kubectl create secret tls countersign-tls -n countersign --cert=tls.crt --key=tls.key',
    `helm install countersign ./chart -n countersign -f ${values}`,
  ])
    await run(line)
  const rollout = 'kubectl rollout status deployment/countersign -n countersign'
  await run(`${rollout} --timeout=${WAIT.timeout}ms`).catch(async (cause) => {
    const pods = await run('kubectl describe pods -n countersign')
    throw new Error(`the chart's Pod did not become ready:\n${pods}`, { cause })
  })
}

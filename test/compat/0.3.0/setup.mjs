// What all checks of this release share: a registry, a cluster, stand-ins for programs, and a clock.
// The checks of 0.4.0 start from the same.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { Cluster } from '../harness/cluster.mjs'
import { takePort } from '../harness/http.mjs'
import { Registry } from '../harness/registry.mjs'
import { createComparison } from '../harness/shape.mjs'
import {
  addPrograms,
  copyToWork,
  env,
  program,
  read,
  routePorts,
  start,
  waitForEvent,
  words,
  work,
} from '../harness/workspace.mjs'

/** The ports that the stored configs, images and webhooks name. */
export const PORTS = { registry: 25110, functions: 25111, cluster: 25112 }
export const TOKEN = '0123456789abcdef0123456789abcdef01234567'

/** An hour after the release wrote the stored reports. */
const START = Date.parse('2026-12-27T06:00:00Z')

export const findMissing = createComparison({
  // The hash of the policy set has checks of its own.
  varying:
    /^(ms|timeoutMs|warnings|bytes|nanos|seconds|Timestamp|deployment|ageSeconds|policyBundleAge|reportingInstance|policySet|image-policy-set)$/,
  opaque: /^calls$/,
  // The version of Countersign.
  drawn: /^\d+\.\d+\.\d+(-\w+)?$/g,
  remarks: /^(notices|toolExecutionNotifications)$/,
})

copyToWork(fileURLToPath(new URL('data/in', import.meta.url)))
Object.assign(env, {
  SEAL_SECRET: Buffer.alloc(32, 7).toString('base64'),
  READ_TOKEN: 'read',
  EVENTS_TOKEN: 'events',
  CONTROLLER_TOKEN: 'controller',
  AWS_REGION: 'eu-central-1',
})
// An audit leaves reports alone that are newer than itself, so each command starts at a later time.
Object.defineProperty(env, 'COMPAT_NOW', {
  enumerable: true,
  get: () => String(START + Math.round(performance.now())),
})

addPrograms({
  // It prints the kubeconfig, as `kubectl config view` does, if the context is that of the config.
  kubectl: `case "$*" in *--context=prod-admin*) cat "$(echo "$*" | sed 's/.*--kubeconfig=//')" ;; *) exit 1 ;; esac`,
  // It prints what the real kustomize made of that overlay.
  kustomize: `cat "${work}/rendered/$(basename "$2").yaml"`,
})

export const registry = new Registry({ '/policies.json': read(work, 'bundle/policies.json') })
for (const entry of JSON.parse(read(work, 'images.json'))) registry.store(...entry)
routePorts({ [PORTS.registry]: await registry.start() })

/** The objects that a real API server held after the release had synced and audited it. */
export const readStored = (...names) =>
  names.flatMap((name) => JSON.parse(read(work, `cluster/${name}.json`)).items)

/** Starts a cluster that `--kubeconfig NAME.kubeconfig` leads to. `port` is where configs find it. */
export async function startCluster(name, port) {
  const cert = read(work, 'fleet/tls.crt')
  const cluster = new Cluster({ cert, key: read(work, 'test.key') })
  const listening = await cluster.start()
  routePorts({ [port ?? listening]: listening })
  const access = {
    server: `https://localhost:${listening}`,
    'certificate-authority-data': Buffer.from(cert).toString('base64'),
  }
  const users = [{ name: 'admin', user: { token: 'admin' } }]
  const kubeconfig = JSON.stringify({ clusters: [{ cluster: access }], users })
  writeFileSync(path.join(work, `${name}.kubeconfig`), kubeconfig)
  return cluster
}

/** The cluster of the configs, in which policies look things up. */
export const cluster = await startCluster('prod', PORTS.cluster)
cluster.objects = readStored('workloads', 'webhooks', 'openreports')

/** Serves a config at the address that the cluster's webhooks have. Throws if that does not start. */
export async function startFunctions(config) {
  const ports = `--port ${takePort()} --metrics-port ${takePort()}`
  const line = `serve ${config} --host 127.0.0.1 ${ports} --tls-cert fleet/tls.crt --tls-key test.key`
  const listening = await waitForEvent(start(program, words(line), { isServer: true }), 'listening')
  routePorts({ [PORTS.functions]: listening.port })
  cluster.locate = (url) => url.replace(`:${PORTS.functions}/`, `:${listening.port}/`)
  return listening
}

export const createPod = (name, spec, namespace = 'shop') => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace },
  spec: { containers: [{ name: 'main', image: 'registry.example.com/web:1' }], ...spec },
})

export const createPodOf = (image) =>
  createPod('web', {
    containers: [{ name: 'main', image: `127.0.0.1:${PORTS.registry}/${image}` }],
  })

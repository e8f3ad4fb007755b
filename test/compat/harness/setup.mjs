// What both parts start from: the stored files in the working folder, a clock, a cluster, and stand-ins for programs.
import { cpSync } from 'node:fs'
import path from 'node:path'
import { Cluster } from './cluster.mjs'
import { takePort } from './http.mjs'
import { REGISTRY_PORT } from './images.mjs'
import { readStored } from './objects.mjs'
import { Registry } from './registry.mjs'
import {
  addPrograms,
  copyToWork,
  env,
  locateStored,
  program,
  RELEASES,
  read,
  routePorts,
  scratch,
  start,
  waitForEvent,
  words,
  work,
  writeFiles,
} from './workspace.mjs'

/** The ports that the stored configs and webhooks name. */
const FUNCTIONS_PORT = 25111
const CLUSTER_PORT = 25112

export const TOKEN = '0123456789abcdef0123456789abcdef01234567'

/** An hour after 0.3.0 wrote the stored reports. The later releases wrote their lists at this time. */
const START = Date.parse('2026-12-27T06:00:00Z')

export const copyStored = (release, from, to) =>
  cpSync(locateStored(release, from), path.join(work, to), { recursive: true })

// The files of these releases name each other, so they share the folder. Each other release has its own.
copyToWork(locateStored('0.3.0', 'in'))
for (const release of ['0.4.0', '0.5.0', '0.6.0']) copyStored(release, 'in', '.')
copyStored('0.1.0', '.', '0.1.0')
copyStored('0.2.0', 'in', '0.2.0')
copyStored('0.7.0', 'in/mapped', '0.7.0')
const versions = Object.keys(RELEASES)
for (const release of versions.slice(versions.indexOf('0.8.0')))
  copyStored(release, 'project', release)
// A cache inside the scanned repository would not be read.
cpSync(path.join(work, 'chart-cache'), path.join(scratch, '.cache/countersign/charts'), {
  recursive: true,
})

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

/** The options that run a command so many hours after the releases wrote their lists. */
export const afterHours = (hours) => ({
  env: { COMPAT_NOW: String(Number(env.COMPAT_NOW) + hours * 3_600_000) },
})

/** Adds to a command's options that the registry refuses its connections. */
export function withoutRegistry(options) {
  const COMPAT_PORTS = env.COMPAT_PORTS.replace(new RegExp(`\\b${REGISTRY_PORT}=\\d+`), '')
  return { env: { ...options.env, COMPAT_PORTS } }
}

addPrograms({
  // Every kubeconfig has one context, and is printed as `kubectl config view` would print it.
  kubectl: `case "$*" in
    *get-contexts*) echo admin@prod ;;
    *--context=admin@prod* | *--context=prod-admin*) all="$*"; cat "\${KUBECONFIG:-\${all##*--kubeconfig=}}" ;;
    *) exit 1 ;;
  esac`,
  // It prints what the real kustomize made of that overlay.
  kustomize: `cat "${work}/rendered/$(basename "$2").yaml"`,
  // Each chart has one template without actions, so this is what `helm template` prints.
  helm: `printf '%s\\n' --- '# Source: web/templates/pod.yaml'; cat chart/templates/pod.yaml`,
})

/** Serves a policy bundle at the port that a config names. */
export async function serveBundle(port, text) {
  routePorts({ [port]: await new Registry({ '/policies.json': text }).start() })
}

let functionsPort

/** Starts a Kubernetes 1.37 with a copy of these objects. Its `flags` lead a command to it. */
export async function startCluster(name, objects, port) {
  const cert = read(work, 'fleet/tls.crt')
  const cluster = new Cluster({ cert, key: read(work, 'test.key') })
  const listening = await cluster.start()
  routePorts({ [port ?? listening]: listening })
  const access = {
    server: `https://localhost:${listening}`,
    'certificate-authority-data': Buffer.from(cert).toString('base64'),
  }
  const users = [{ name: 'admin', user: { token: 'admin' } }]
  writeFiles({ [`${name}.kubeconfig`]: JSON.stringify({ clusters: [{ cluster: access }], users }) })
  return Object.assign(cluster, {
    minor: 37,
    objects: structuredClone(objects),
    locate: (url) => url.replace(`:${FUNCTIONS_PORT}/`, `:${functionsPort}/`),
    flags: `--kubeconfig ${name}.kubeconfig -o json`,
  })
}

/** The cluster that the configs name, in which policies look things up. */
export const cluster = await startCluster('prod', readStored('workloads'), CLUSTER_PORT)

/** Serves a config at the address of the stored webhooks, in place of any other. Throws if that does not start. */
export async function startFunctions(config) {
  const ports = `--port ${takePort()} --metrics-port ${takePort()}`
  const line = `serve ${config} --listen 127.0.0.1 ${ports} --tls-cert fleet/tls.crt --tls-key test.key`
  const running = start(program, words(line), { isServer: true })
  const listening = await waitForEvent(running, 'listening')
  functionsPort = listening.port
  routePorts({ [FUNCTIONS_PORT]: functionsPort })
  return { ...running, ...listening }
}

/** The steps of the outage guide, which give a cluster its webhooks and its verified list. */
export function listInstallSteps(file, { flags }) {
  // `clusters add` edits its config, so it gets a copy.
  const copy = file.replace('.yaml', '-added.yaml')
  writeFiles({ [copy]: read(work, file), [`${path.dirname(file)}/tokens/prod.token`]: TOKEN })
  return [
    `clusters add prod --with replacements --yes --config ${copy} ${flags}`,
    `sync --config ${file} ${flags}`,
  ]
}

/** What a config's only cluster needs for a controller that audits it. */
export const CONTROLLER_KEYS = `    server: https://localhost:${CLUSTER_PORT}
    caFile: ../fleet/tls.crt
    controller: {tokenEnv: CONTROLLER_TOKEN, audit: true, inventory: true}\n`

/** What a config needs to follow the policy bundle at this port. */
export const toBundleKeys = (port) =>
  `policyBundle: {url: "http://127.0.0.1:${port}/policies.json", key: {file: ../test.pub}, onUnavailable: deny}\n`

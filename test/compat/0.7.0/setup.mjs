// Adds this release's inputs and images to those of 0.6.0.
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterHours, cluster, PORTS, registry, startCluster, TOKEN } from '../0.6.0/setup.mjs'
import { createComparison } from '../harness/shape.mjs'
import { env, read, work } from '../harness/workspace.mjs'

export * from '../0.6.0/setup.mjs'

cpSync(fileURLToPath(new URL('data/in', import.meta.url)), work, { recursive: true })

// An exempt image, and a tag that has moved since its Pod started. Neither is signed.
const unsigned = JSON.parse(read(work, 'images.json')).find((entry) => entry[4] === 'unsigned')
registry.store('shop/vendor', ...unsigned.slice(1, 4), '1')
registry.store('shop/web', ...unsigned.slice(1, 4), 'moved')

export const CONFIG = '--config mapped/countersign.yaml'
export const SYNCED = 'mapped/synced.json'
export const LIST = 'countersign-verified'
export const MAP = 'countersign-digests'

/** The hashes of the settings, and the `basis` that covers them, hold only within one build. */
export const findMissing = createComparison({
  varying: /^(version|build|config|settings|secondsLeft)$/,
  prose: /^(failures|hints)$/,
  drawn: /(?<=settings=|basis=)\w+/g,
})

/** What the release wrote: its webhooks, the list with its binding, and the map with its policy. */
export const readSynced = () => JSON.parse(read(work, SYNCED)).items

/** The option for the commands that work on the stored list, which is valid for twelve hours. */
export const LATER = afterHours(6)

/** Adds to a command's options that the registry refuses its connections. */
export function withoutRegistry(options) {
  const COMPAT_PORTS = env.COMPAT_PORTS.replace(new RegExp(`\\b${PORTS.registry}=\\d+`), '')
  return { env: { ...options.env, COMPAT_PORTS } }
}

/**
 * Starts a Kubernetes 1.37 with a copy of these objects. Each case has its own, so that commands can
 * share a process. `flags` lead a command to it.
 */
export async function startCopy(name, objects) {
  return Object.assign(await startCluster(name), {
    minor: 37,
    objects: structuredClone(objects),
    locate: (url) => cluster.locate(url),
    flags: `--kubeconfig ${name}.kubeconfig -o json`,
  })
}

export const findStored = ({ objects }, kind, name) =>
  objects.find((each) => each.kind === kind && each.metadata.name === name)

/** Everything in a cluster but its namespaces and workloads. */
export const listInstalled = ({ objects }) =>
  objects.filter(({ apiVersion }) => /^(rbac|admissionregistration)\./.test(apiVersion))

export function writeFiles(files) {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(work, name)), { recursive: true })
    writeFileSync(path.join(work, name), text)
  }
}

writeFiles({ 'mapped/tokens/prod.token': TOKEN })

/** Writes a copy of the config, with `from` replaced, and returns the flag that names it. */
export function varyConfig(name, from, to) {
  const text = read(work, 'mapped/countersign.yaml').replace(from, to)
  writeFiles({ [`mapped/${name}.yaml`]: text })
  return `--config mapped/${name}.yaml`
}

/** What a command prints about the only cluster. */
export const readCluster = ({ out }) => JSON.parse(out).clusters[0]

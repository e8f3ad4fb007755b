// Adds this release's inputs and workloads to those of 0.4.0.
import { cpSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { readStored } from '../0.4.0/setup.mjs'
import { createComparison } from '../harness/shape.mjs'
import { env, read, work } from '../harness/workspace.mjs'

export * from '../0.4.0/setup.mjs'

cpSync(fileURLToPath(new URL('data/in', import.meta.url)), work, { recursive: true })

export const CONFIG = '--config listed/countersign.yaml'

/** The hashes of policies are compared, but those of the settings hold only within one version. */
export const findMissing = createComparison({
  varying: /^(version|config|settings|secondsLeft|Timestamp)$/,
  prose: /^(hints|breaksPin)$/,
  drawn: /(?<=settings=)\w+/g,
  remarks: /^notices$/,
})

/**
 * The objects that the release's sync wrote: `list` has the role and its binding, and `covered-list`
 * has them for a cluster that also runs the workload of covered.mjs.
 */
export const readSynced = (...names) =>
  names.flatMap((name) => JSON.parse(read(work, `listed/${name}.json`)).items)

/** The option that runs a command so many hours after the release wrote its list. */
export const afterHours = (hours) => ({
  env: { COMPAT_NOW: String(Number(env.COMPAT_NOW) + hours * 3_600_000) },
})

/** The stored workloads, and one that has an image in each of the three lists of an entry. */
export function listWorkloads() {
  const objects = readStored('workloads')
  const idle = objects.filter(({ metadata }) => metadata.name.startsWith('idle'))
  for (const { spec } of idle.map((each) => each.spec.template)) {
    const [{ image }] = spec.containers
    spec.containers.push({ name: 'proxy', image: 'registry.example.com/proxy:1' })
    spec.initContainers = [{ name: 'prepare', image }]
    spec.volumes = [{ name: 'files', image: { reference: 'registry.example.com/files:1' } }]
  }
  return objects
}

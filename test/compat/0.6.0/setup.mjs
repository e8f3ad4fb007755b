// Adds this release's inputs to those of 0.5.0.
import { cpSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { createComparison } from '../harness/shape.mjs'
import { read, work } from '../harness/workspace.mjs'

export * from '../0.5.0/setup.mjs'

cpSync(fileURLToPath(new URL('data/in', import.meta.url)), work, { recursive: true })

export const CONFIG = '--config exempt/countersign.yaml'

/** The hashes of the settings, and those in a `description`, hold only within one build. */
export const findMissing = createComparison({
  varying: /^(version|build|config|settings|hash|secondsLeft)$/,
  prose: /^(failures|countersign\.dev\/summary)$/,
  drawn: /(?<=settings=)\w+/g,
})

/** The webhooks, the role and the binding that the release's sync wrote. */
export const readSynced = () => JSON.parse(read(work, 'exempt/synced.json')).items

// Under `--record`, has the release write the stored webhooks, verified list and digest map.
import { cpSync } from 'node:fs'
import path from 'node:path'
import { countersign, data, words, work } from '../harness/workspace.mjs'
import { CONFIG, listInstalled, SYNCED, startCopy, varyConfig, writeFiles } from './setup.mjs'
import { listOwners } from './workloads.mjs'

/** The steps of the outage guide. `clusters add` edits its config, so it gets a copy. */
export const listInstallSteps = ({ flags }) => [
  `clusters add prod --with replacements --yes ${varyConfig('added', '', '')} ${flags}`,
  `sync ${CONFIG} ${flags}`,
]

/** The functions must be running. Throws if a command fails. */
export async function writeInputs(workloads = listOwners()) {
  const cluster = await startCopy('empty', workloads)
  for (const step of listInstallSteps(cluster)) {
    const { code, out, err } = await countersign(words(step))
    if (code !== 0) throw new Error(`${step} exits with ${code}: ${err}${out}`)
  }
  const list = { apiVersion: 'v1', kind: 'List', items: listInstalled(cluster) }
  writeFiles({ [SYNCED]: `${JSON.stringify(list, null, 1)}\n` })
  cpSync(path.join(work, SYNCED), path.join(data, 'in', SYNCED))
}

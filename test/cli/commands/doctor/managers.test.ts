import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { loadAppliedWebhooks } from '#cli/commands/doctor/applied.ts'
import { checkCoverage } from '#cli/commands/doctor/coverage.ts'
import { checkManagers } from '#cli/commands/doctor/managers.ts'
import { loadDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { edit, envs, folder, TOKEN, useDoctorProject, webhooks } from '../doctor-setup.ts'

useDoctorProject()

const labels = { 'kustomize.toolkit.fluxcd.io/name': 'hooks' }
const ownedBy = (...managers: string[]) => ({
  labels,
  managedFields: managers.map((manager) => ({
    manager,
    operation: 'Apply',
    fieldsV1: { 'f:webhooks': {} },
  })),
})

/** Reads these webhooks with this metadata, as `--applied` does. */
async function load(printed: string, metadata: JsonObject) {
  const config = path.join(folder, 'countersign.yaml')
  const { deployment } = await loadDeployment(config, () => undefined)
  const cluster = deployment.config.clusters[0]!
  const items = parseAllDocuments(printed).map((each) => withMetadata(each.toJS(), metadata))
  const file = path.join(folder, 'applied')
  await writeFile(file, JSON.stringify({ items }))
  return { deployment, cluster, applied: await loadAppliedWebhooks(file, deployment, cluster) }
}

test.each<[string, JsonObject, string[], RegExp[]]>([
  ['no tool', {}, [], []],
  ['Flux alone', ownedBy('kustomize-controller'), [], [/^ok Flux's Kustomization hooks/]],
  ['Flux and sync', ownedBy('kustomize-controller', 'countersign'), [], [/^warn .*--hand-over/]],
  ['hidden managedFields', { labels }, [], [/^skip .*--show-managed-fields/]],
  [
    'flags that the config lacks',
    ownedBy('kustomize-controller'),
    ['--force-ignore'],
    [/^skip .*webhooks.forceIgnore/],
  ],
])('the check of managers reports webhooks with %s', async (_, metadata, flags, expected) => {
  const { applied, ...subject } = await load(await webhooks(...flags), metadata)
  const options = { config: 'countersign.yaml' }
  const diagnoses = await checkManagers(
    { ...subject, hash: nodeHash },
    { applied, token: TOKEN },
    options,
  )
  expect(diagnoses.map(({ status, found, fix }) => `${status} ${found} ${fix}`)).toEqual(
    expected.map((each) => expect.stringMatching(each)),
  )
})

test('the check of coverage advises a commit for webhooks from Git', async () => {
  await edit(envs('a'))
  const printed = await webhooks()
  await edit(envs('a, b'))
  const { cluster, applied } = await load(printed, { labels })
  const [found] = checkCoverage({ cluster, policySet: '' }, applied)
  expect(found?.fix).toMatch(/commit them for Flux's Kustomization hooks$/)
})

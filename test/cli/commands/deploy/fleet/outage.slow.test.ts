import { expect, test } from 'vitest'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import type { Files } from './files.ts'
import { openFleet } from './fleet.ts'
import { useRegistries } from './registries.ts'
import { WEB } from './rows.ts'

useRegistries()

/** A trial stops no Pod, so every workload comes back. */
const TRIAL: Files = { action: 'Audit', clusters: { east: { replacements: { validHours: 24 } } } }
const HOURS = 'time.now().getHours() < 24'

test.each<[string, string, string | undefined, number?]>([
  ['names a workload that would no longer come back', HOURS, DEPLOY_SAYS.lostInOutage],
  ['names it too if the list cannot be read', HOURS, 'would not come back in an outage', 403],
  ['is silent if the workload still comes back', 'size(object.spec.containers) > 0', undefined],
])('the check %s, and deploys', async (_, expression, warning, refusal) => {
  const fleet = await openFleet(TRIAL, { east: [WEB] })
  fleet.clusters.east!.refuse = (path) => (path.includes('/clusterroles/') ? refusal : undefined)
  await fleet.edit({ ...TRIAL, more: [validatingDocument({ validations: [{ expression }] })] })
  const { code, hasMoved, said } = await fleet.deploy()
  const found = /warning: east: Deployment shop\/web (.*? come back in an outage)/.exec(said)
  expect([code, hasMoved, found?.[1]], said).toEqual([0, true, warning])
})

import { expect, test } from 'vitest'
import { formatRules, getValidity, parseRole } from '#shared/tools/fleet/verified-list/role.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { useProject } from './default-deny-setup.ts'
import { EXEMPT_IMAGE, RELEASED_PROJECTS } from './released-projects.ts'

const { openCluster, pod, world } = await useProject()

// Release 0.8.0 has made these hashes for the webhook of default deny.
test.each<[keyof typeof RELEASED_PROJECTS, string, 'same' | 'other']>([
  ['one signer', '59f744d96ae7647871f0297c33844baf6fc7f8508843', 'same'],
  ["a vendor's repository", 'f991df0f04dbb109bb20297c33844baf339bdc12c5446fc7f8508843', 'other'],
  ['a signer with a timeout', '59f744d96ae7647871f0297c33844baf6fc7f8508843', 'other'],
  ['a block list', 'bd8e07d568ed79e69ae4297c33844baf6fc7f8508843bfdc0417c1ff', 'other'],
])("with %s, a refresh renews what 0.8.0's webhooks ask for", async (project, hash, current) => {
  const { list, refresh } = openCluster([pod(EXEMPT_IMAGE)], '0.8')
  const clock = { validHours: 24, now: world.clock.now }
  const entry = { hash, name: 'shop 0= 0= 0=' }
  const rules = formatRules([{ ...entry, ...getValidity({ ...clock, validHours: 1 }) }])
  list[0] = { ...list[0], rules }

  const { files } = await refresh(RELEASED_PROJECTS[project])

  expect(parseRole(list[0], clock).entries).toContainEqual({ ...entry, ...getValidity(clock) })
  const { lists } = await findVerifiedLists(files)
  expect(lists.some((each) => each.hash === hash) ? 'same' : 'other').toBe(current)
})

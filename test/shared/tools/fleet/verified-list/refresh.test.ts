import { expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { parseRole } from '#shared/tools/fleet/verified-list/role.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { useProject } from './default-deny-setup.ts'

const project = await useProject()
const { acme, defaultDeny, exporter, host, openCluster, pod, shop, unsigned, web } = project

const bad = await project.world.push('shop/bad', ['release'])
const rewrite = rewriting('other.test', host)
const mirrored = web.pinned.replace(host, 'other.test')

// biome-ignore format: one row per line
test.each<[string, object[], JsonObject]>([
  ['an unsigned image', [shop()], pod(unsigned.pinned)],
  ['a tag, which can move', [shop({ validationConfigurations: { verifyDigest: false } })], pod(web.tagged)],
  ['a blocked digest', [shop(), printedBlock([bad.digest], [bad.reference])], pod(bad.pinned)],
  ['an image whose rewrite an outage skips', [shop(), { ...rewrite, spec: { ...rewrite.spec, failurePolicy: 'Ignore' } }], pod(mirrored)],
])('a refresh does not list %s', async (_, documents, other) => {
  const cluster = openCluster([pod(web.pinned), other], { hasMap: false })
  await cluster.refresh(documents)
  const { entries } = parseRole(cluster.list[0], { validHours: 24, now: project.world.clock.now })
  const withImages = entries.map(({ name }) => name).filter((name) => name.includes('/'))
  expect(withImages).toEqual([expect.stringContaining(web.pinned)])
})

test('an entry outlives a new vendor while the registry is down, unless that covers it', async () => {
  const cluster = openCluster([pod(web.pinned), pod(exporter.pinned)], { hasMap: false })
  const documents = [defaultDeny(), shop(), acme()]
  await cluster.refresh(documents)
  project.stopRegistry()
  const vendor = project.signer('new', 'audit', project.matching(`${exporter.reference}:*`))
  const { comeBack } = await cluster.deploy([...documents, vendor])
  expect(await comeBack()).toEqual([true, false])
})

test('an image that passes in one namespace is not listed for another', async () => {
  const pods = [pod(exporter.pinned), pod(exporter.pinned, { namespace: 'tools' })]
  const cluster = openCluster(pods, { hasMap: false })
  const { comeBack } = await cluster.deploy([defaultDeny(), acme(project.inNamespaces('shop'))])
  expect(await comeBack()).toEqual([true, false])
})

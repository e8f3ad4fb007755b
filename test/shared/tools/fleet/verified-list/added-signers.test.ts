import { expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { by, forEvery } from '#test/functions/default-deny/setup.ts'
import { useProject } from './default-deny-setup.ts'

// A new vendor can cost a list what its entries rest on. In each case here, a signer's policy that has
// not signed the image covers it, so a refresh cannot reject the entry while the registry is down.

const project = await useProject()
const { defaultDeny, exempting, exemptingAllOf, matching, signer, timeout } = project
const { host, pod, unsigned, web, world } = project

const SIGNED = `${by('project')} > 0`
const READS_SPEC = forEvery(`${SIGNED} && object.spec.containers.exists(c, c.image == i)`)

/** Deploys the first version, and the later ones while the registry is down. */
async function deployInOutage(running: JsonObject, [first = [], ...later]: object[][]) {
  const cluster = project.openCluster([running])
  let deployed = await cluster.deploy(first)
  expect([await deployed.run(), await deployed.comeBack()]).toEqual([[true], [true]])
  project.stopRegistry()
  for (const documents of later) deployed = await cluster.deploy(documents)
  world.reset()
  const [[images = []], [comesBack]] = [await deployed.send('none'), await deployed.comeBack()]
  return { isAdmitted: images.length > 0, comesBack }
}

const ENDED = { isAdmitted: false, comesBack: false }

const others = [
  defaultDeny(),
  signer('second', 'audit', { ...matching(`${host}/shop/*`), ...timeout(5) }),
  exemptingAllOf([web.reference], ['second']),
]

test('an entry does not outlive a signer that is deleted', async () => {
  const versions = [[...others, project.shop(timeout(5))], others]
  expect(await deployInOutage(pod(web.pinned), versions)).toEqual(ENDED)
})

test("an entry does not outlive a signer that a new vendor has taken out of the list's hash", async () => {
  // A signer that reads the spec counts only until the list has a pattern, such as the vendor's.
  const shop = project.shop({ ...READS_SPEC, ...timeout(5) })
  const vendor = signer('vendor', 'audit')
  const versions = [
    [...others, shop],
    [...others, shop, vendor],
    [...others, vendor],
  ]
  expect(await deployInOutage(pod(web.pinned), versions)).toEqual(ENDED)
})

test("an entry does not outlive an exception that a new vendor has taken out of the list's hash", async () => {
  const shared = { matchConditions: [] }
  const policies = [defaultDeny(shared), project.shop(shared)]
  const exception = exempting([unsigned.tagged], ['default-deny', 'shop'])
  // A list has no patterns, and so no exceptions, once one of its policies reads the spec.
  const vendor = signer('vendor', 'audit', { ...READS_SPEC, ...shared })
  const versions = [
    [...policies, exception],
    [...policies, exception, vendor],
    [...policies, vendor],
  ]
  expect(await deployInOutage(pod(unsigned.pinned), versions)).toEqual(ENDED)
})

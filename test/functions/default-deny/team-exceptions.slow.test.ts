import { afterAll, beforeEach, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { findGaps } from '#shared/tools/webhook/gaps.ts'
import { readReach } from '#shared/tools/webhook/reach.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { connect, createDocuments, deploy, exception, start } from './setup.ts'

// Nobody reviews the conditions of an exception that stays in `shop`, so they must cost other
// namespaces nothing.

const world = await createWorld()
const { signer, defaultDeny } = createDocuments(world)
const signed = await world.push('shop/web', ['release'])
const PROJECT = { load: { exceptions: {} } }

beforeEach(() => world.reset())
afterAll(() => world.close())

function withException(namespace: string, condition: string, spec: object = {}) {
  const expression = `request.namespace == "${namespace}" && ${condition}`
  const own = exception(['shop', 'default-deny'], {
    images: ['old.test/app:1'],
    matchConditions: [{ name: 'own', expression }],
  })
  const metadata = { ...own.metadata, namespace }
  return [signer('shop', 'release', spec), defaultDeny(spec), { ...own, metadata }]
}

const IN_AND_OUT = [
  ['lab', true],
  ['shop', false],
] as const

test.each(IN_AND_OUT)(
  "with the functions down, a CronJob's Job in shop passes beside an exception of %s for one user: %s",
  async (namespace, isAdmitted) => {
    const documents = withException(namespace, 'request.userInfo.username == "bob"')
    const admit = await connect(world, 'down', await deploy(world, documents, PROJECT))
    const owner = { apiVersion: 'batch/v1', kind: 'CronJob', name: 'a', uid: '1', controller: true }
    const job: JsonObject = JSON.parse(JSON.stringify(workload('Job', signed.tagged)))
    const result = await admit(withMetadata(job, { namespace: 'shop', ownerReferences: [owner] }))
    expect(result.isAdmitted, result.denial).toBe(isAdmitted)
  },
)

test.each(IN_AND_OUT)(
  'a new label in shop needs no registry beside an exception of %s for a label: %s',
  async (namespace, needsNone) => {
    const condition = 'object.metadata.?labels.app.orValue("") == "old"'
    const documents = withException(namespace, condition, { matchConditions: [] })
    const created = await (await start(world, documents, PROJECT)).admit(podWith([signed.pinned]))
    const oldObject = withMetadata(created.object!, { annotations: {} })
    const { admit } = await start(world, documents, PROJECT)
    world.registry.failures.add({ kind: 'down' })
    const object = withMetadata(oldObject, { labels: { app: 'new' } })
    const result = await admit(object, { operation: 'UPDATE', oldObject })
    expect(result.denial).toEqual(needsNone ? undefined : expect.stringContaining('unavailable'))
  },
)

test.each([
  ['shop', []],
  ['lab', ['match condition "countersign.dev/not-owned" is out of date']],
])('a webhook that was made for such an exception of %s has the gaps %j', async (before, gaps) => {
  const generate = async (namespace: string) => {
    const documents = withException(namespace, 'request.userInfo.username == "bob"')
    return (await deploy(world, documents, PROJECT)).generated.configurations.at(-1)!.webhooks[0]!
  }
  const applied = readReach(JSON.parse(JSON.stringify(await generate(before))))
  expect(findGaps(await generate('shop'), [applied]).unsent).toEqual(gaps)
})

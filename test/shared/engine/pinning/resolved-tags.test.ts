import { expect, test } from 'vitest'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import {
  nextNumber,
  policy,
  releaseAgain,
  useSignedImages,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

const trial = (name: string) => policy({ name, spec: '  validationActions: [Audit]' })
const exempting = (image: string) =>
  JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'let', namespace: 'shop' },
    spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'b' }], images: [image] },
  })

/** A Pod as a webhook gets it: the API server has noted the fields that the client has sent. */
function toPod(image: string, annotations: JsonObject = {}, fieldsV1?: JsonObject): JsonObject {
  const managedFields = fieldsV1 ? [{ manager: 'kubectl', fieldsV1 }] : []
  const metadata = { name: 'web', namespace: 'shop', annotations, managedFields }
  return { ...workload('Pod', image), metadata }
}

const SPEC_ONLY = { 'f:spec': {} }
const WITH_SEAL = { 'f:metadata': { 'f:annotations': { [`f:${SEAL_ANNOTATION}`]: {} } } }
const push = () => world.push(`shop/app-${nextNumber()}`, ['release'])
const countResolutions = () =>
  world.registry.requests.filter(({ url }) => url.endsWith('/manifests/1.0')).length

test.each<[string, (tag: string) => string[]]>([
  ['two trials leave it as written', () => [trial('a'), trial('b')]],
  ['a trial comes before the policy that pins', () => [trial('a'), policy({ name: 'b' })]],
  [
    'it is exempt from the policy that comes second',
    (tag) => [policy({ name: 'a' }), policy({ name: 'b' }), exempting(tag)],
  ],
])('two webhooks, their reinvocation and validate resolve a tag once if %s', async (_, list) => {
  const { tagged } = await push()
  const engine = await world.engine(list(tagged))
  world.reset()
  const webhooks = [['a'], ['b'], ['a'], ['b']]
  const { said } = await write(engine, toPod(tagged, {}, SPEC_ONLY), null, { webhooks })
  expect([said, countResolutions()]).toEqual(['admitted', 1])
})

test.each([
  ['its client has sent', WITH_SEAL],
  ['nothing tells the source of', undefined],
])('a Pod with a copied seal, which %s, gets the newest build', async (_, fields) => {
  const image = await push()
  const engine = await world.engine([trial('a'), policy({ name: 'b' })])
  const options = { webhooks: [['a'], ['b']] }
  const { stored } = await write(engine, toPod(image.tagged, {}, SPEC_ONLY), null, options)
  const { pinned } = await releaseAgain(image)
  const copy = toPod(image.tagged, objectAt(stored, 'metadata', 'annotations'), fields)
  const { spec } = await write(engine, copy, null, options)
  expect(spec).toEqual(workload('Pod', pinned).spec)
})

test("an update takes no tag from the old object's seal", async () => {
  const [image, other] = [await push(), await push()]
  const engine = await world.engine([trial('a'), policy({ name: 'b' })])
  const running = toPod(other.pinned, {}, SPEC_ONLY)
  const update = (pod: JsonObject, oldObject: JsonObject, name: string) =>
    write(engine, pod, oldObject, { webhooks: [[name]] })
  const { stored } = await update(toPod(image.tagged, {}, SPEC_ONLY), running, 'a')
  const { pinned } = await releaseAgain(image)
  const { spec } = await update(stored, { ...stored, spec: running.spec! }, 'b')
  expect(spec).toEqual(workload('Pod', pinned).spec)
})

import { afterAll, beforeAll } from 'vitest'
import { parse } from 'yaml'
import type { JsonObject } from '#shared/json.ts'
import { createPolicyIndex } from '#shared/policy/analysis/create-index.ts'
import { getAnnotation, OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { renderVendorPolicies } from '#test/fakes/vendor-policies.ts'
import { admit, createWorld, type PushedImage, podWith, type World } from '#test/fakes/world.ts'
import { createDocuments } from '#test/functions/default-deny/setup.ts'
import { compile, startEngine } from './setup.ts'

export const VENDORS = renderVendorPolicies(6).map(({ text }) => parse(text))

export let world: World
export let own: PushedImage
export let acme: PushedImage
export let documents: ReturnType<typeof createDocuments>

export const changeVendor = (spec: object) => ({
  ...VENDORS[0],
  spec: { ...VENDORS[0].spec, ...spec },
})
export const requiring = (expression: string) => ({ validations: [{ expression }] })
export const annotating = (valueExpression: string) => ({
  auditAnnotations: [{ key: 'a', valueExpression }],
})
export const listOutcomes = (object: JsonObject) =>
  Object.keys(JSON.parse(getAnnotation(object, OUTCOMES_ANNOTATION) ?? '{}'))

export async function isIndexed(document: object): Promise<boolean> {
  return (await createPolicyIndex(await compile([document]))).always.length === 0
}

export const start = async (more: object[] = [], onMissing?: 'deny') => {
  const all = [documents.signer('shop', 'release'), documents.defaultDeny(), ...more]
  return startEngine(world, await compile(all), onMissing)
}
export const run = async (more: object[], call: object = {}) => {
  const result = await admit(await start(more), podWith([own.tagged]), {
    mutate: call,
    validate: call,
  })
  const events = result.validated.applied?.().map(({ policy }) => policy)
  return { ...result, events, outcomes: listOutcomes(result.final) }
}

export function useImages(): void {
  beforeAll(async () => {
    world = await createWorld()
    own = await world.push('shop/web', ['release'])
    acme = await world.push('acme/agent', ['other'])
    documents = createDocuments(world)
  })
  afterAll(() => world.close())
}

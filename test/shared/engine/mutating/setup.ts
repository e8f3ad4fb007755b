import { applyPatch } from '#shared/admission/patch.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { EngineCall } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { sampleRequest } from '#test/fakes/review.ts'
import { callFor } from '#test/fakes/world.ts'
import { engineOf, matching } from '../validating/setup.ts'

export const configure = (fields: string) => ({
  patchType: 'ApplyConfiguration',
  applyConfiguration: { expression: `Object{${fields}}` },
})
export const patch = (...operations: string[]) => ({
  patchType: 'JSONPatch',
  jsonPatch: { expression: `[${operations.map((each) => `JSONPatch{${each}}`).join(', ')}]` },
})
export const label = (key: string, value: string) =>
  configure(`metadata: Object.metadata{labels: {'${key}': ${value}}}`)
export const inContainers = (fields: string) =>
  configure(
    `spec: Object.spec{containers: object.spec.containers.map(c, Object.spec.containers{name: c.name, ${fields}})}`,
  )

/** Appends to the label `trail`, which then shows what ran, how often and in which order. */
export const mark = (text: string) =>
  label('trail', `string(object.metadata.?labels.?trail.orValue('')) + '${text}'`)
export const FAILING = label('a', 'string(object.missing)')

/** A policy about Pods. A key such as `shop/a` makes it a namespaced one. */
export function mutating(key: string, mutations: object[], spec: object = {}) {
  const [name, namespace] = key.split('/').reverse()
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: `${namespace ? 'Namespaced' : ''}MutatingPolicy`,
    metadata: { name, namespace },
    spec: {
      ...matching({ resources: ['pods'], operations: ['CREATE', 'UPDATE'] }),
      mutations,
      ...spec,
    },
  }
}

/** The request that creates the object, or updates the stored one. */
export function about(object: JsonObject, oldObject?: JsonObject): Partial<AdmissionRequest> {
  const [version = '', group = ''] = String(object.apiVersion).split('/').reverse()
  const kind = String(object.kind)
  return {
    kind: { group, version, kind },
    resource: { group, version, resource: `${kind.toLowerCase()}s` },
    object,
    ...(oldObject && { operation: 'UPDATE', oldObject }),
  }
}

export async function mutate(
  documents: object[],
  changes: Partial<AdmissionRequest> = {},
  call: Partial<EngineCall> = {},
) {
  const request = sampleRequest(changes)
  const decision = await (await engineOf(documents)).mutate(
    request,
    callFor({ scope: 'mpol', ...call }),
  )
  return { ...decision, object: applyPatch(request.object ?? {}, decision.patch) }
}

/** A Pod with this spec, or a workload that makes such Pods. */
export function running(kind: string, spec: JsonObject, metadata: JsonObject = {}): JsonObject {
  const template = { metadata: { labels: { app: 'web' } }, spec }
  const apiVersion = { Pod: 'v1', Job: 'batch/v1', CronJob: 'batch/v1' }[kind] ?? 'apps/v1'
  const own = { Pod: spec, CronJob: { jobTemplate: { spec: { template } } } }[kind] ?? { template }
  return { apiVersion, kind, metadata: { name: 'web', namespace: 'shop', ...metadata }, spec: own }
}

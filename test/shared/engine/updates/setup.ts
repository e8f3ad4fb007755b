import { afterAll, beforeAll, beforeEach } from 'vitest'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { Engine } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  callFor,
  createWorld,
  type PushedImage,
  patched,
  policyText,
  requestFor,
  said,
  type World,
} from '#test/fakes/world.ts'

/** Objects after they were admitted: controllers, people and tools go on writing them. */

export let world: World
export let signed: PushedImage
export let other: PushedImage
export let unsigned: PushedImage

/** Registers the hooks that set the exported variables. Each test file calls it once. */
export function useSignedImages(): void {
  useHeldTimers()
  beforeAll(async () => {
    world = await createWorld()
    signed = await world.push('shop/signed', ['release'])
    other = await world.push('shop/other', ['release'])
    unsigned = await world.push('shop/unsigned', [])
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())
}

export const OWNED = { ownerReferences: [{ kind: 'Anything', name: 'maker', controller: true }] }

/** A policy about Pods, and by autogen about what makes them. */
export function aboutPods({
  name = 'signed',
  spec = '',
  operations = 'CREATE, UPDATE',
} = {}): string {
  return policyText(world.keys, { name, spec }).replace(
    /- \{apiGroups.*\}/,
    `- {apiGroups: [""], apiVersions: [v1], operations: [${operations}], resources: [pods]}`,
  )
}

export function about(group: string, resource: string, spec = ''): string {
  return policyText(world.keys, { spec }).replace(
    /- \{apiGroups.*\}/,
    `- {apiGroups: ["${group}"], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [${resource}]}`,
  )
}

export function exception(expression: string, images?: string[]): string {
  return JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'some', namespace: 'shop' },
    spec: {
      policyRefs: [{ name: 'signed', kind: 'ImageValidatingPolicy' }],
      matchConditions: [{ name: 'when', expression }],
      images,
    },
  })
}

const KINDS = {
  Pod: 'v1',
  ReplicaSet: 'apps/v1',
  StatefulSet: 'apps/v1',
  Deployment: 'apps/v1',
  Job: 'batch/v1',
} as const
export type Kind = keyof typeof KINDS

export function objectOf(
  kind: Kind,
  images: Readonly<Record<string, string>>,
  { metadata = {}, spec = {} }: { metadata?: JsonObject; spec?: JsonObject } = {},
): JsonObject {
  const containers = Object.entries(images).map(([name, image]) => ({ name, image }))
  const pod = { spec: { containers } }
  return {
    apiVersion: KINDS[kind],
    kind,
    metadata: { name: 'web', namespace: 'shop', ...metadata },
    spec: kind === 'Pod' ? { containers, ...spec } : { template: pod, ...spec },
  }
}

/** Both phases of one API request, and what would be stored. */
export async function write(
  engine: Engine,
  object: JsonObject,
  oldObject: JsonObject | null = null,
) {
  const operation = oldObject === null ? 'CREATE' : 'UPDATE'
  const request = (next: JsonObject): AdmissionRequest => requestFor(next, { operation, oldObject })
  const mutated = await engine.mutate(request(object), callFor())
  const stored = patched(object, mutated)
  const validated = await engine.validate(request(stored), callFor())
  return { patch: mutated.patch, stored, validated, said: said(validated) }
}

export function labelled(object: JsonObject, labels: JsonObject = { a: 'b' }): JsonObject {
  return { ...object, metadata: { ...(object.metadata as JsonObject), labels } }
}

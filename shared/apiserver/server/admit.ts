import { DecodeError } from '../catalog.ts'
import { deprecationOf } from '../kinds/deprecation.ts'
import { notFound, plainError, StatusError } from '../status.ts'
import type { ChainRequest, ChainResult } from '../types.ts'
import { readBody } from './body.ts'
import { create } from './create.ts'
import { deleteCollection, deleteObject } from './delete.ts'
import { attributesOf, type RoutedRequest, route } from './route.ts'
import type { RequestRun } from './run.ts'
import { type ChainStages, runMutation, runValidation } from './stages.ts'
import { readStored, withoutManagedFields } from './storage.ts'
import { update } from './update.ts'

/** Runs one request through its handler. A `StatusError` becomes the verdict. */
export async function admitRequest(
  request: ChainRequest,
  stages: ChainStages,
  run: RequestRun,
): Promise<ChainResult> {
  try {
    return run.succeeded(await handle(route(request, stages, run)))
  } catch (thrown) {
    if (thrown instanceof StatusError) return run.refused(thrown.status)
    if (thrown instanceof DecodeError) return run.refused(plainError(thrown.message).status)
    throw thrown
  }
}

/** Returns the HTTP status. */
async function handle(routed: RoutedRequest): Promise<number> {
  const deprecation = deprecationOf(routed.parent.kind, routed.run.cluster.minor)
  if (deprecation) routed.run.warn(deprecation)
  const { operation } = routed.request
  const isCollection = operation === 'DELETE' && routed.name === ''
  if (operation !== 'CONNECT' && !isCollection) routed.run.limitToOneWrite()
  if (operation === 'CREATE') return create(readBody(routed), routed)
  if (operation === 'UPDATE') return update(routed)
  if (operation === 'GET') read(routed)
  else if (operation === 'CONNECT') await connect(routed)
  else await (isCollection ? deleteCollection(routed) : deleteObject(routed))
  return 200
}

function read(routed: RoutedRequest): void {
  const { resource, parent, name, run } = routed
  const stored = readStored(routed)
  if (stored === undefined) throw notFound(resource.gvr, name)
  if (resource === parent) run.object = withoutManagedFields(stored)
  run.end({ outcome: 'skipped', reason: 'admission does not see reads' })
}

/** Admission sees only the options, and runs before the API server looks for the Pod. */
async function connect(routed: RoutedRequest): Promise<void> {
  const { stages, run } = routed
  const attributes = attributesOf(routed, 'CONNECT', readBody(routed), null)
  await runMutation(stages, attributes, run)
  await runValidation(stages, { ...attributes, object: run.object }, run)
}

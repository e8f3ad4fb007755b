import type { EngineCall } from '#shared/engine/types.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { nextNumber, policy, releaseAgain, workload, world, write } from './setup.ts'

export interface Scene {
  kind?: Parameters<typeof workload>[0]
  call?: Partial<EngineCall>
  annotations?: JsonObject
  spec?: string
  /** The field manager of the edit. */
  editor?: string
}

export const annotationsOf = (object: JsonObject) => objectAt(object, 'metadata', 'annotations')

/** A workload that somebody has given an old build by hand. Its tag points to a newer one. */
export async function editByHand({
  kind = 'Deployment',
  editor = 'kubectl-set',
  ...scene
}: Scene = {}) {
  const old = await world.push(`shop/api-${nextNumber()}`, ['release'])
  await releaseAgain(old)
  const engine = await world.engine([policy({ spec: scene.spec ?? '' })])
  const call = { pin: 'pods', ...scene.call } as const
  /** Sends the manifest as a patch does, with the stored annotations, to two webhooks. */
  const send = (by: string, image: string, stored: JsonObject | null, more = {}) => {
    const annotations = { ...(stored && annotationsOf(stored)), ...scene.annotations }
    const sent = withMetadata(workload(kind, image, more), { annotations })
    return write(engine, sent, stored, { ...call, by, webhooks: [[], []] })
  }
  const created = await send('flux', old.tagged, null)
  const { stored: edited } = await send(editor, old.pinned, created.stored)
  return { old, edited, send }
}

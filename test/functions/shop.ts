import type { JsonObject } from '#shared/json.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import { createWorld } from '#test/fakes/world.ts'
import { createDocuments, type Settings, start } from './default-deny/setup.ts'

export const CONTAINERS =
  'object.spec.?template.spec.or(object.spec.?jobTemplate.spec.template.spec).orValue(object.spec).containers'

/** The part of a spec with one match condition, which some container `c` has to meet. */
export function ifAny(test: string) {
  return { matchConditions: [{ name: 'by-name', expression: `${CONTAINERS}.exists(c, ${test})` }] }
}

export const OWN_WEBHOOK = { webhookConfiguration: { timeoutSeconds: 20 } }
export const NO_PINS = { validationConfigurations: { mutateDigest: false, verifyDigest: false } }

export async function createShop() {
  const world = await createWorld()
  const [signed, unsigned, foreign] = await Promise.all([
    world.push('shop/signed', ['release']),
    world.push('shop/unsigned', []),
    world.push('shop/foreign', ['other']),
  ])
  /** Gives the function that answers with the images that were stored, or with the code and the denial. */
  async function open(documents: readonly object[], settings?: Settings) {
    const { admit } = await start(world, documents, settings)
    return async (object: JsonObject, more?: Parameters<typeof admit>[1]) => {
      const { isAdmitted, denial, status, object: stored } = await admit(object, more)
      if (!isAdmitted) return `${status.code} ${denial}`
      return listImages(Object(stored).spec.template ?? stored).join()
    }
  }
  return { world, signed, unsigned, foreign, open, ...createDocuments(world) }
}

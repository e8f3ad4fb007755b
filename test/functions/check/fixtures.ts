import { createPublicKey } from 'node:crypto'
import { afterAll, beforeAll, beforeEach } from 'vitest'
import { toBase64Url, utf8 } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { objectsAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { FetchPort, KmsPort } from '#shared/ports.ts'
import { pushWithFutureBundle } from '#test/fakes/future-bundle.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { createWorld, NO_KMS, type PushedImage, policyText, type World } from '#test/fakes/world.ts'
import { running } from './setup.ts'

export let world: World
export let images: Record<'signed' | 'unsigned' | 'future' | 'old' | 'other', PushedImage>

export function useImages(): void {
  beforeAll(async () => {
    world = await createWorld()
    images = {
      signed: await world.push('shop/signed', ['release']),
      unsigned: await world.push('shop/unsigned', []),
      future: await pushWithFutureBundle(world, 'shop/future'),
      old: await world.push('shop/old', []),
      other: await world.push('shop/other', ['other']),
    }
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())
}

export const signed = (spec = '', validations = '') =>
  policyText(world.keys, {
    spec: `  matchImageReferences: [{glob: "${world.registry.host}/*"}]\n${spec}`,
    validations,
  })
export const inKms = (
  reference = 'awskms:///arn:aws:kms:eu-central-1:111122223333:alias/release',
) => signed().replace(/data: \|\n.*END PUBLIC KEY-----/s, `kms: ${reference}`)
export const validating = (expression: string) =>
  requireTeam('rule', ['pods'], {
    validation: { expression },
    spec: { validationActions: ['Deny'] },
  })
export const pods = (...names: (keyof typeof images)[]) =>
  names.map((name) => running(name, images[name]))
/** With a seal that names the Pod's images, or these. Nothing opens it. */
export function sealed(pod: JsonObject, named = objectsAt(pod, 'spec', 'containers')) {
  const seal = `v1.a.${toBase64Url(utf8(JSON.stringify(named)))}.mac`
  return withMetadata(pod, { annotations: { 'countersign.dev/seal': seal } })
}

/** A registry that refuses the paths with this text while `refusing.on` is set. */
export function refuse(text: string, refusing = { on: true }): FetchPort {
  const denial = { errors: [{ code: 'DENIED' }] }
  return async (url, init) =>
    refusing.on && url.includes(text) ? Response.json(denial, { status: 403 }) : fetch(url, init)
}

/** A registry that withholds the images whose paths have this text, as Harbor does. */
export function withhold(text: string): FetchPort {
  return async (url, init) =>
    url.includes(text) ? new Response(null, { status: 412 }) : fetch(url, init)
}

export function createKms(rights: { read: boolean }): KmsPort {
  const spki = new Uint8Array(
    createPublicKey(world.keys.release).export({ type: 'spki', format: 'der' }),
  )
  return {
    ...NO_KMS,
    async getPublicKey() {
      if (!rights.read) throw new AdmissionError('KMS_REFUSED', 'access denied')
      return {
        spki,
        arn: 'arn:aws:kms:eu-central-1:111122223333:key/1',
        keySpec: 'ECC_NIST_P256',
        keyUsage: 'SIGN_VERIFY',
        signingAlgorithms: ['ECDSA_SHA_256'],
      }
    },
  }
}
export const UUID = '00000000-0000-4000-8000-000000000000'
export const KMS = { kms: { region: 'eu-central-1' } }

import {
  OCI_INDEX,
  OCI_MANIFEST,
  type PushedLayer,
  pushReferrer,
} from '#cli/emulators/publish/push.ts'
import { pushAttestationTag, pushSignatureTag } from '#cli/emulators/publish/sign.ts'
import { SIGNATURE_ANNOTATION } from '#shared/signature/layouts/cosign.ts'
import type { Json } from '#test/fakes/sigstore.ts'
import type { Pushed, Writer } from './evidence.ts'

/** Changes the signature and the bytes that it is over. */
export type Change = (signed: { signature: Buffer; payload: Buffer }) => {
  signature: Buffer
  payload: Buffer
}

export const UNCHANGED: Change = (signed) => signed

export const ONE_BIT: Change = ({ signature, payload }) => ({
  signature: Buffer.from(signature.map((byte, at) => (at === 20 ? byte ^ 1 : byte))),
  payload,
})

export const ONE_MORE_MEMBER: Change = ({ signature, payload }) => ({
  signature,
  payload: Buffer.from(payload.toString().replace('{', '{"added":1,')),
})

/** Attaches what cosign has written for one image to another, changed, in the same layout. */
export async function transplant(
  from: Pushed,
  to: Pushed,
  { layout }: Writer,
  change: Change,
  kind: 'sig' | 'att' = 'sig',
): Promise<void> {
  const { digest } = from.descriptor
  const get = (route: string) =>
    fetch(`${from.target.url}/v2/${from.target.repository}/${route}`, {
      headers: { accept: `${OCI_MANIFEST}, ${OCI_INDEX}` },
    })
  const json = async (route: string): Promise<Json> => (await get(route)).json()
  const bytesOf = async (blob: Json) =>
    Buffer.from(await (await get(`blobs/${blob.digest}`)).arrayBuffer())
  const tag = `manifests/${digest.replace(':', '-')}`
  const listing = () => json(`referrers/${digest}`).catch(() => json(tag))
  const manifest = await json(
    layout === 'tag' ? `${tag}.${kind}` : `manifests/${(await listing()).manifests[0].digest}`,
  )
  const [layer] = manifest.layers
  const layers = [changed({ ...layer, bytes: await bytesOf(layer) }, change)]
  if (layout === 'tag') {
    await (kind === 'sig' ? pushSignatureTag : pushAttestationTag)(
      to.target,
      to.descriptor.digest,
      layers,
    )
    return
  }
  const { artifactType = null, annotations } = manifest
  const config = { mediaType: manifest.config.mediaType, bytes: await bytesOf(manifest.config) }
  await pushReferrer(to.target, to.descriptor, { artifactType, annotations, config, layers })
}

function changed({ mediaType, annotations, bytes }: PushedLayer, change: Change): PushedLayer {
  const decode = (text: string) => Buffer.from(text, 'base64')
  const detached = annotations?.[SIGNATURE_ANNOTATION]
  if (detached) {
    const { signature, payload } = change({
      signature: decode(detached),
      payload: Buffer.from(bytes),
    })
    return {
      mediaType,
      bytes: payload,
      annotations: { ...annotations, [SIGNATURE_ANNOTATION]: signature.toString('base64') },
    }
  }
  const document = JSON.parse(Buffer.from(bytes).toString())
  const envelope = document.dsseEnvelope ?? document
  const { signature, payload } = change({
    signature: decode(envelope.signatures[0].sig),
    payload: decode(envelope.payload),
  })
  envelope.signatures[0].sig = signature.toString('base64')
  envelope.payload = payload.toString('base64')
  return {
    mediaType,
    bytes: Buffer.from(JSON.stringify(document)),
    ...(annotations && { annotations }),
  }
}

import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { toPem } from '#cli/crypto/pem.ts'
import type { LocalRegistry } from '#cli/emulators/registry/server.ts'
import { StoredRepository } from '#cli/emulators/registry/store.ts'
import { computeDigest } from '#cli/emulators/sigstore/keys.ts'
import { toHex } from '#shared/bytes.ts'
import { extensionId } from '#shared/signature/sigstore/fulcio.ts'
import type { Identity } from '#shared/signature/types.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import type { Answer, BundleFixture, Fixture, LayerFixture, Root } from './fixture.ts'
import { hasTimestamp } from './translate.ts'

/** Writes a file into a folder of this fixture's own, and returns its path. */
type Write = (name: string, content: string | Buffer) => string

/** The only extensions of Fulcio that cosign has flags for. */
const EXTENSION_FLAGS = new Map(
  ['trigger', 'sha', 'name', 'repository', 'ref'].map((name) => [
    extensionId(`githubWorkflow${name}`),
    `--certificate-github-workflow-${name}`,
  ]),
)

/** Most of a run is the start of the program, which more threads and garbage collection only make dearer. */
const SHORT_RUN = { GOMAXPROCS: '1', GOGC: 'off' }

const decode = (base64: string) => Buffer.from(base64, 'base64')

/**
 * Verifies the fixture with the real cosign, which takes one trusted root and one identity in each run. With a trusted root and without
 * Rekor's address, it calls only this registry.
 */
export async function askCosign(
  workspace: Workspace,
  registry: LocalRegistry,
  fixture: Fixture,
): Promise<Answer> {
  const folder = randomUUID()
  const write: Write = (name, content) => {
    const file = workspace.write(path.join(folder, name), '')
    writeFileSync(file, content)
    return file
  }
  const { signed } = fixture
  const command = 'bundle' in signed ? writeBundle(signed, write) : pushLayer(signed, registry)
  const errors: string[] = []
  for (const root of fixture.roots) {
    const trusted = `--trusted-root=${write('root.json', JSON.stringify(root.json))}`
    for (const signer of listSignerFlags(fixture, write)) {
      const args = [
        ...command,
        trusted,
        '--rekor-url=',
        ...signer,
        ...listTrustFlags(fixture, root),
      ]
      const { code, stderr } = await workspace.run('cosign', args, { env: SHORT_RUN })
      if (code === 0) return { accepts: true }
      const error = /^(?:Error|panic): (.*?)(?:\nerror during command|\n\n|$)/ms.exec(stderr)?.[1]
      // A run that was killed, or that got a wrong flag, must not count as a refusal.
      if (error === undefined || /unknown flag|flags in the group|dial tcp/.test(stderr))
        throw new Error(`cosign ${args.join(' ')} ended with ${code}: ${stderr}`)
      errors.push(error)
    }
  }
  return { accepts: false, error: errors.join('; ') }
}

function listSignerFlags({ signer, signed }: Fixture, write: Write): string[][] {
  if ('identities' in signer) return signer.identities.map(listIdentityFlags)
  if ('key' in signer) {
    const hash = signer.hashAlgorithm
      ? [`--signature-digest-algorithm=${signer.hashAlgorithm}`]
      : []
    return [[`--key=${write('key.pem', toPem('PUBLIC KEY', decode(signer.key)))}`, ...hash]]
  }
  const anybody = listIdentityFlags({ issuerRegExp: '.*', subjectRegExp: '.*' })
  // `insertPinned` has put a pinned certificate into the bundle, since the flag is for the tag layout only.
  if (signer.pinned === null || 'bundle' in signed) return [anybody]
  return [
    [...anybody, `--certificate=${write('leaf.pem', toPem('CERTIFICATE', decode(signer.pinned)))}`],
  ]
}

function listIdentityFlags({
  issuer,
  issuerRegExp,
  subject,
  subjectRegExp,
  extensions = {},
}: Identity): string[] {
  return [
    issuer
      ? `--certificate-oidc-issuer=${issuer}`
      : `--certificate-oidc-issuer-regexp=${issuerRegExp}`,
    subject
      ? `--certificate-identity=${subject}`
      : `--certificate-identity-regexp=${subjectRegExp}`,
    ...Object.entries(extensions).flatMap(([name, value]) => {
      const flag = EXTENSION_FLAGS.get(extensionId(name))
      return flag === undefined ? [] : [`${flag}=${value}`]
    }),
  ]
}

/** Our verifier looks at a timestamp whenever it trusts an authority, and cosign only when it is told to. */
function listTrustFlags(fixture: Fixture, { json, thresholds }: Root): string[] {
  const needsTimestamp = thresholds.logs === 0 && thresholds.times > 0
  const usesTimestamps =
    needsTimestamp || (hasTimestamp(fixture) && json.timestampAuthorities?.length > 0)
  return [
    ...(thresholds.logs === 0 ? ['--insecure-ignore-tlog'] : []),
    ...(thresholds.certificateLogs === 0 ? ['--insecure-ignore-sct'] : []),
    ...(usesTimestamps ? ['--use-signed-timestamps'] : []),
  ]
}

function writeBundle({ bundle, artifact }: BundleFixture, write: Write): string[] {
  const blob =
    'bytes' in artifact
      ? write('artifact', decode(artifact.bytes))
      : `${artifact.algorithm}:${artifact.hex}`
  return ['verify-blob', blob, `--bundle=${write('bundle.json', decode(bundle))}`]
}

/** Pushes an image with this layer in its `.sig` or `.att` tag. Claims are not checked: a fixture is recorded after they were matched. */
function pushLayer(
  { layer, signature, annotations }: LayerFixture,
  registry: LocalRegistry,
): string[] {
  const [name, repository] = [randomUUID(), new StoredRepository()]
  registry.repositories.set(name, repository)
  const pushBlob = (mediaType: string, content: Buffer) => {
    const digest = `sha256:${toHex(computeDigest(content))}`
    repository.blobs.set(digest, content)
    return { mediaType, digest, size: content.length }
  }
  const pushManifest = (tag: string, layers: object[]) => {
    const mediaType = 'application/vnd.oci.image.manifest.v1+json'
    const config = pushBlob('application/vnd.oci.image.config.v1+json', Buffer.from('{}'))
    const manifest = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, config, layers }))
    repository.putManifest(tag, mediaType, manifest)
    return toHex(computeDigest(manifest))
  }
  const isSignature = signature !== undefined
  const type = isSignature ? 'dev.cosign.simplesigning' : 'dsse.envelope'
  const descriptor = {
    ...pushBlob(`application/vnd.${type}.v1+json`, decode(layer)),
    annotations: {
      'dev.cosignproject.cosign/signature': signature ?? '',
      'dev.sigstore.cosign/certificate': annotations.certificate,
      'dev.sigstore.cosign/chain': annotations.chain,
      'dev.sigstore.cosign/bundle': annotations.bundle,
      'dev.sigstore.cosign/rfc3161timestamp': annotations.timestamp,
    },
  }
  const hex = pushManifest('latest', [])
  pushManifest(`sha256-${hex}.${isSignature ? 'sig' : 'att'}`, [descriptor])
  const image = `${registry.host}/${name}@sha256:${hex}`
  const flags = [
    image,
    '--allow-http-registry',
    '--new-bundle-format=false',
    '--check-claims=false',
  ]
  if (isSignature) return ['verify', ...flags]
  const { predicateType } = JSON.parse(`${decode(JSON.parse(`${decode(layer)}`).payload)}`)
  return ['verify-attestation', ...flags, `--type=${predicateType}`]
}

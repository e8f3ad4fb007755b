import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { createServer } from 'node:http'
import { pushImage } from '#cli/emulators/publish/image.ts'
import type { PushTarget } from '#cli/emulators/publish/push.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { type Result, succeeded, type Workspace } from '#test/cluster/parts/workspace.ts'
import { mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { REGISTRIES, serveRegistry } from './registries.ts'

/** True where the tests that sign with cosign cannot run. */
export const LACKS_SIGNERS = ['cosign', 'cosign2', 'oras', ...REGISTRIES].some(isMissing)

/** A version of cosign, and where it puts what it signs. */
export interface Writer {
  name: string
  program: 'cosign' | 'cosign2'
  layout: 'tag' | 'bundle' | 'oci-1-1'
  /** Signs by a signing config, as cosign 3 does by default. It then annotates attestations as signatures. */
  isConfigured?: true
}

export const COSIGN_2: Writer = { name: 'cosign 2', program: 'cosign2', layout: 'tag' }
export const COSIGN_3: Writer = { name: 'cosign 3', program: 'cosign', layout: 'bundle' }
export const COSIGN_2_BUNDLES: Writer = {
  name: 'cosign 2 with bundles',
  program: 'cosign2',
  layout: 'bundle',
}
export const COSIGN_3_TAGS: Writer = {
  name: 'cosign 3 with tags',
  program: 'cosign',
  layout: 'tag',
}
export const COSIGN_3_CONFIGURED: Writer = {
  ...COSIGN_3,
  name: 'cosign 3 with a signing config',
  isConfigured: true,
}
export const WRITERS: readonly Writer[] = [
  COSIGN_2,
  COSIGN_3,
  COSIGN_2_BUNDLES,
  COSIGN_3_TAGS,
  { name: 'cosign 2 with OCI 1.1', program: 'cosign2', layout: 'oci-1-1' },
]

/** Every run has these, since the others write the same layouts. */
export const isMainWriter = (writer: Writer) => writer === COSIGN_2 || writer === COSIGN_3

export const KEY_TYPES = {
  p256: () => generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  p384: () => generateKeyPairSync('ec', { namedCurve: 'P-384' }),
  p521: () => generateKeyPairSync('ec', { namedCurve: 'P-521' }),
  rsa3072: () => generateKeyPairSync('rsa', { modulusLength: 3072 }),
  ed25519: () => generateKeyPairSync('ed25519'),
}

/** An image in a registry. */
export interface Pushed {
  target: PushTarget
  descriptor: Descriptor
  /** `host/repository`. */
  name: string
  /** With its digest. */
  reference: string
}

/** A proxy that connects nobody, and notes the hosts that were wanted. Go sends it all but loopback calls. */
async function serveDeadEnd(workspace: Workspace, wanted: string[]): Promise<string> {
  const server = createServer().on('connect', ({ url = '' }, socket) => {
    wanted.push(url)
    socket.destroy()
  })
  workspace.onClose(() => closeServer(server))
  return `http://127.0.0.1:${await listenLocally(server)}`
}

export type Signers = Awaited<ReturnType<typeof startSigners>>

/** Both registries, and cosign kept on the loopback address. */
export async function startSigners(workspace: Workspace) {
  const hosts = {
    'docker-registry': await serveRegistry(workspace, 'docker-registry'),
    olareg: await serveRegistry(workspace, 'olareg'),
  }
  const wanted: string[] = []
  const env = {
    COSIGN_PASSWORD: '',
    COSIGN_EXPERIMENTAL: '1',
    // cosign wants a trusted root even for a key. It asks here, and goes on without.
    TUF_MIRROR: `http://${hosts.olareg}`,
    // For Fulcio's roots it ignores that mirror.
    SIGSTORE_ROOT_FILE: workspace.write(
      'fulcio.crt',
      pemOf(mintRoot({ keyName: 'fulcio', subject: NOTARY_NAME('fulcio') })),
    ),
    HTTPS_PROXY: await serveDeadEnd(workspace, wanted),
  }
  const start = async (program: string, args: string[]): Promise<Result> => {
    const result = await workspace.run(program, args, { env })
    if (wanted.length === 0) return result
    throw new Error(`${program} ${args.join(' ')} wanted ${wanted.splice(0).join()}`)
  }
  const run = (program: string, line: string) => start(program, line.split(' ').filter(Boolean))
  const format = ({ layout }: Writer) => `--new-bundle-format=${layout === 'bundle'}`
  workspace.write('nobody.json', {
    mediaType: 'application/vnd.dev.sigstore.trustedroot+json;version=0.1',
  })
  workspace.write('no-services.json', {
    mediaType: 'application/vnd.dev.sigstore.signingconfig.v0.2+json',
  })
  let images = 0

  const at = (registry: keyof typeof hosts, folder: string) => {
    const repository = `${folder}/image-${++images}`
    const target = { url: `http://${hosts[registry]}`, repository }
    const name = `${hosts[registry]}/${repository}`
    const holding = (descriptor: Descriptor): Pushed => ({
      target,
      descriptor,
      name,
      reference: `${name}@${descriptor.digest}`,
    })
    return { target, holding }
  }

  return {
    hosts,
    run,
    runInShell: (script: string) => start('sh', ['-c', script]),
    /** A new repository below this folder, which selects the policy. */
    at,

    async push(registry: keyof typeof hosts, folder: string, text = 'an image'): Promise<Pushed> {
      const { target, holding } = at(registry, folder)
      return holding(await pushImage(target, { text, tag: '1' }))
    },

    /** Makes `NAME.key` and `NAME.pub`, and returns the public key as PEM. */
    async importKey(name: string, pair: { privateKey: KeyObject; publicKey: KeyObject }) {
      workspace.write(`${name}.pem`, pair.privateKey.export({ type: 'pkcs8', format: 'pem' }))
      succeeded(await run('cosign', `import-key-pair --yes --key=${name}.pem -o ${name}`))
      return pair.publicKey.export({ type: 'spki', format: 'pem' }).toString()
    },

    /** Runs `sign` or `attest` without any service of Sigstore. */
    async write(writer: Writer, command: string, reference: string): Promise<void> {
      const mode = writer.layout === 'oci-1-1' ? '--registry-referrers-mode=oci-1-1' : ''
      const offline = writer.isConfigured
        ? '--yes --signing-config=no-services.json'
        : '--yes --tlog-upload=false --use-signing-config=false'
      succeeded(
        await run(writer.program, `${command} ${offline} ${format(writer)} ${mode} ${reference}`),
      )
    },

    /** Runs `verify` or `verify-attestation` likewise. */
    read(writer: Writer, command: string, reference: string): Promise<Result> {
      const mode = {
        tag: '',
        bundle: command.includes('--trusted-root') ? '' : '--trusted-root=nobody.json',
        'oci-1-1': '--experimental-oci11',
      }[writer.layout]
      const offline = '--insecure-ignore-tlog --insecure-ignore-sct'
      return run(writer.program, `${command} ${offline} ${format(writer)} ${mode} ${reference}`)
    },
  }
}

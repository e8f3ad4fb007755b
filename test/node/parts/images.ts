import { cpSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { findProgram } from '#test/cluster/parts/programs.ts'
import type { Sandbox } from './sandbox.ts'

export const REGISTRY = '127.0.0.1:5000'

/** A registry that is down, and where its images are mirrored. */
export const ORIGIN = '127.0.0.1:5001'
export const MIRROR = `${REGISTRY}/mirror`

export type Images = Awaited<ReturnType<typeof startImages>>

/** Puts busybox into the `bin` of a root file system, under these names. */
export function installBusybox(root: string, names: readonly string[]): void {
  const bin = path.join(root, 'bin')
  mkdirSync(bin, { recursive: true })
  cpSync(findProgram('busybox')!, path.join(bin, 'busybox'), { dereference: true })
  for (const name of names) symlinkSync('busybox', path.join(bin, name))
}

/** Starts a registry. The functions take full references, and return the digest that they pushed. */
export async function startImages({ workspace, serve, run }: Sandbox) {
  const config = workspace.write('registry.yaml', {
    version: '0.1',
    log: { level: 'error', accesslog: { disabled: true } },
    storage: { inmemory: null },
    http: { addr: REGISTRY },
  })
  await serve(['docker-registry', 'serve', config], `crane catalog ${REGISTRY}`)
  const env = { COSIGN_PASSWORD: '' }
  await run('cosign generate-key-pair', { env })
  installBusybox(path.join(workspace.folder, 'busybox'), ['sh', 'echo', 'sleep'])
  const start = 'echo "$MARK"\nexec sleep 86400\n'
  workspace.write('busybox/start', start)
  await run('tar -C busybox -cf busybox.tar bin start')
  const base = `${REGISTRY}/base:1`
  await run(`crane append --oci-empty-base --new_layer=busybox.tar --new_tag=${base}`)
  const toDigest = (printed: string) => printed.slice(printed.indexOf('@') + 1)

  /** An image that prints its mark, and keeps running. */
  async function push(image: string, mark: string, architecture = 'amd64'): Promise<string> {
    const settings = `--set-platform=linux/${architecture} --env=PATH=/bin --env=MARK=${mark}`
    return toDigest(await run(`crane mutate ${base} ${settings} --cmd=sh,/start --tag=${image}`))
  }

  return {
    publicKey: readFileSync(path.join(workspace.folder, 'cosign.pub'), 'utf8'),
    push,

    /** An index whose image for amd64 prints the mark. Another order gives another digest. */
    async pushIndex(image: string, mark: string, order = ['arm64', 'amd64']): Promise<string> {
      for (const each of order)
        await push(`${image}-${each}`, each === 'amd64' ? mark : `${mark}-${each}`, each)
      const manifests = order.map((each) => `--manifest=${image}-${each}`).join(' ')
      return toDigest(await run(`crane index append ${manifests} --tag=${image}`))
    },

    /** Signs what the tag points to now. */
    async sign(image: string): Promise<void> {
      const offline = '--tlog-upload=false --use-signing-config=false --new-bundle-format=false'
      await run(`cosign sign --yes --key=cosign.key ${offline} ${image}`, { env })
    },
  }
}

import path from 'node:path'
import pLimit from 'p-limit'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { serveProxy } from '#test/clients/parts/proxy.ts'
import { serveRegistry } from '#test/clients/parts/registries.ts'
import { succeeded, type Workspace } from '#test/cluster/parts/workspace.ts'

export interface TaggedImage {
  /** As a Pod names it. */
  tag: string
  digest: string
}

/** As the Pods of a pinned workload name it. */
export function pinned({ tag, digest }: TaggedImage): TaggedImage {
  return { tag: `${tag}@${digest}`, digest }
}

export type Images = Awaited<ReturnType<typeof startImages>>

/** A Distribution registry behind a proxy that counts requests, and cosign with a new key. */
export async function startImages(workspace: Workspace) {
  const registry = await serveRegistry(workspace, 'docker-registry')
  const { host, requests } = await serveProxy(workspace, registry)
  const env = { COSIGN_PASSWORD: '', TUF_MIRROR: `http://${registry}` }
  const cosign = async (...args: string[]) =>
    succeeded(await workspace.run('cosign', args, { env }))
  await cosign('generate-key-pair')
  let pushes = 0

  async function push(): Promise<TaggedImage> {
    const repository = `app-${pushes++}`
    const target = { url: `http://${host}`, repository }
    const { digest } = await pushImage(target, { text: repository, tag: '1' })
    return { tag: `${host}/${repository}:1`, digest }
  }

  return {
    host,
    keyFile: path.join(workspace.folder, 'cosign.pub'),
    /** How many requests the registry has had. */
    requests: () => requests.length,
    unsigned: push,

    /** New images, each in a repository of its own. */
    async signed(count: number): Promise<TaggedImage[]> {
      const images = await pLimit(4).map(Array.from({ length: count }), push)
      await cosign(
        ...[
          'sign',
          '--yes',
          '--key=cosign.key',
          '--tlog-upload=false',
          '--use-signing-config=false',
        ],
        // Under a `.sig` tag, since Ratify does not read Sigstore bundles.
        '--new-bundle-format=false',
        ...images.map(({ tag, digest }) => `${tag}@${digest}`),
      )
      return images
    },
  }
}

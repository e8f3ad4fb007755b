import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import path from 'node:path'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { pushUsersIndex } from '#test/fakes/multi-arch.ts'
import { freePort } from './ports.ts'
import { type Running, succeeded, type Workspace } from './workspace.ts'

/** An image as a manifest names it, and as the mutate phase leaves it. */
export interface Image {
  tag: string
  pinned: string
}

export interface PushOptions {
  /** Name of the key that signs; unsigned when absent. */
  key?: string
  /** Where cosign puts the signature: under a `.sig` tag, or in a Sigstore bundle among the referrers. */
  format?: 'tag' | 'bundle'
}

/** What a registry has stored. */
export interface Content {
  files: ReadonlyMap<string, Buffer>
  pushes: number
}

export type Registry = Awaited<ReturnType<typeof startRegistry>>

/** The registry of the Distribution project, and cosign to sign what is in it. */
export async function startRegistry(workspace: Workspace) {
  const port = await freePort()
  const host = `127.0.0.1:${port}`
  const url = `http://${host}`
  const storage = path.join(workspace.folder, 'registry')

  function serve(addr = host): Promise<Running> {
    const config = workspace.write(`registry-${addr}.yaml`, {
      version: '0.1',
      log: { level: 'error', accesslog: { disabled: true } },
      storage: {
        filesystem: { rootdirectory: storage },
        delete: { enabled: true },
      },
      http: { addr },
    })
    const isReady = async () => (await fetch(`http://${addr}/v2/`)).ok
    return workspace.serve('docker-registry', ['serve', config], isReady)
  }

  // Should a version of cosign want a trusted root after all, it asks here and not Sigstore.
  const env = { COSIGN_PASSWORD: '', TUF_MIRROR: url }
  const cosign = async (line: string) =>
    succeeded(await workspace.run('cosign', line.split(' '), { env }))
  let server = await serve()
  let pushes = 0

  async function sign({ pinned }: Image, key: string, format: PushOptions['format'] = 'tag') {
    const offline = '--tlog-upload=false --use-signing-config=false'
    await cosign(
      `sign --yes --key=${key}.key ${offline} --new-bundle-format=${format === 'bundle'} ${pinned.replace(':1@', '@')}`,
    )
  }

  return {
    host,
    sign,

    save(): Content {
      const files = readdirSync(storage, { recursive: true, encoding: 'utf8' })
        .filter((name) => statSync(path.join(storage, name)).isFile())
        .map((name) => [name, readFileSync(path.join(storage, name))] as const)
      return { files: new Map(files), pushes }
    },

    /** Gives an empty registry what another has stored. Distribution reads its files for each request. */
    restore(content: Content): void {
      for (const [name, bytes] of content.files) {
        mkdirSync(path.dirname(path.join(storage, name)), { recursive: true })
        writeFileSync(path.join(storage, name), bytes)
      }
      pushes = content.pushes
    },

    /** Starts a second registry with the same content, which no outage of the first one touches. Returns its host. */
    async startMirror(): Promise<string> {
      const mirror = `127.0.0.1:${await freePort()}`
      await serve(mirror)
      return mirror
    },

    /** The public half of a new key, PEM. */
    async newKey(name: string): Promise<string> {
      await cosign(`generate-key-pair --output-key-prefix=${name}`)
      return readFile(path.join(workspace.folder, `${name}.pub`), 'utf8')
    },

    /** A new image under the tag `1`, which moves when the repository has one already. */
    async push(repository: string, { key, format = 'tag' }: PushOptions = {}): Promise<Image> {
      const { digest } = await pushImage({ url, repository }, { text: `${pushes++}`, tag: '1' })
      const name = `${host}/${repository}`
      const image = { tag: `${name}:1`, pinned: `${name}:1@${digest}` }
      if (key !== undefined) await sign(image, key, format)
      return image
    },

    /** An unsigned index with such entries as `linux/arm64 root`. */
    pushIndex: (repository: string, entries: readonly string[]) =>
      pushUsersIndex({ url, repository }, entries),

    /** Deletes an image's manifest, as a lifecycle rule does once its tag has moved. */
    async remove({ pinned }: Image): Promise<void> {
      const manifest = pinned.slice(host.length).replace(':1@', '/manifests/')
      const { status } = await fetch(`${url}/v2${manifest}`, { method: 'DELETE' })
      if (status !== 202) throw new Error(`deleting ${pinned}: the registry answered ${status}`)
    },

    /**
     * What `work` gives while the registry refuses connections (`down`), takes them and says nothing (`silent`), or has a front end that answers
     * everything with this status.
     */
    async while<T>(state: 'down' | 'silent' | 429 | 503, work: () => Promise<T>): Promise<T> {
      const frontEnd = createServer((_, outgoing) => outgoing.writeHead(Number(state)).end())
      server.child.kill(state === 'silent' ? 'SIGSTOP' : 'SIGKILL')
      if (state !== 'silent') await server.ended
      if (typeof state === 'number') await listenLocally(frontEnd, port)
      try {
        return await work()
      } finally {
        await closeServer(frontEnd)
        if (state === 'silent') server.child.kill('SIGCONT')
        else server = await serve()
      }
    },
  }
}

import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createRecordingFetch } from '#cli/commands/test/record.ts'
import { NO_FETCH } from '#cli/common/local/clients.ts'
import { createLayoutFetch } from '#cli/common/local/layouts.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { pushBlob } from '#cli/emulators/publish/push.ts'
import type { FetchPort } from '#shared/ports.ts'
import { app, client, never, reference, start, target } from '#test/shared/registry/setup.ts'

/** A route maps the path of a request to the addresses that it is led through. */
type Route = { name: string; hops: (path: string) => string[]; type?: string }

export function testRoutes(rows: Route[]): void {
  test.each(rows)('from a registry that $name', async ({ hops, type }) => {
    const folder = await mkdtemp(path.join(tmpdir(), 'countersign-record-'))
    onTestFinished(() => rm(folder, { recursive: true }))
    const registry = await start()
    const one = await pushImage(target(registry), { text: 'one', tag: 'v1' })
    const two = await pushImage(target(registry), { text: 'two', tag: 'v2' })
    const three = await pushImage(target(registry), { text: 'three' })
    const blob = await pushBlob(target(registry), Buffer.from('hello'))

    const network: FetchPort = async (address, init) => {
      const url = new URL(address)
      const asked = url.searchParams.get('key') ?? url.pathname
      const passed = hops(asked).findIndex((hop) => address.endsWith(hop))
      const location = hops(asked)[passed + 1]
      if (location !== undefined) return new Response(null, { status: 307, headers: { location } })
      const response = await fetch(`${registry.url}${asked}`, init)
      return type ? new Response(response.body, { headers: { 'content-type': type } }) : response
    }
    const ask = (fetch: FetchPort) => {
      const session = client([registry], { fetch }).session(never())
      const parts = [{ tag: 'v1' }, { tag: 'v2' }, { digest: three.digest }]
      return Promise.all([
        ...parts.map(async (part) => (await session.resolve(reference(registry, part))).descriptor),
        session.blob(app(registry), blob, 100).then((bytes) => Buffer.from(bytes).toString()),
      ])
    }

    expect(await ask(createRecordingFetch(folder, network))).toEqual([one, two, three, 'hello'])
    expect(await readdir(folder)).toEqual([registry.host.replace(':', '_')])
    expect(await ask(createLayoutFetch(folder, NO_FETCH))).toEqual([one, two, three, 'hello'])
  })
}

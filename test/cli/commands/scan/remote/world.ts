import { gzipSync } from 'node:zlib'
import { expect, onTestFinished } from 'vitest'
import { ChartStore, type RemoteChart } from '#cli/render/remote/store.ts'
import { recorder } from '#test/cli/harness.ts'
import { ChartRepository } from '#test/fakes/chart-repository.ts'
import { scratch } from '../../simulate/scratch.ts'

export const archiveOf = (text: string) => new Uint8Array(gzipSync(text))
export const ARCHIVE = archiveOf('web')
export const FETCHED = { archive: ARCHIVE, version: '1.0.0' }
export const failure = (text: string) => ({ failure: expect.stringContaining(text) })

export type World = Awaited<ReturnType<typeof createWorld>>

/** Two hosts that have `web` 1.0.0 in an index and as a tag. Only `own` is listed by default. */
export async function createWorld() {
  const [own, other] = [await ChartRepository.start(), await ChartRepository.start()]
  for (const each of [own, other]) {
    onTestFinished(() => each.close())
    each.add('web', '1.0.0', ARCHIVE)
    each.push('web', '1.0.0', ARCHIVE)
  }
  const home = scratch({})
  const { io, ran } = recorder({ env: { HOME: home.at('.'), HELM_CONFIG_HOME: home.at('helm') } })
  const open = (hosts = [own.host], checkouts: string[] = []) =>
    new ChartStore(io, hosts, checkouts)
  const indexed = (version = '1.0.0', url = own.url) =>
    ({ type: 'repository', url, name: 'web', version }) as const
  return {
    own,
    other,
    home,
    ran,
    open,
    indexed,
    /** Each call is a scan of its own. */
    get: (chart: RemoteChart, hosts?: string[]) => open(hosts).get(chart),
    tagged: (version?: string) => indexed(version, `oci://${own.host}`),
    artifact: (ref: object = {}): RemoteChart => ({
      type: 'artifact',
      url: `oci://${own.host}/web`,
      ...ref,
    }),
  }
}

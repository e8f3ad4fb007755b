import { OCI_MANIFEST } from '#cli/emulators/publish/push.ts'
import type { Stage } from '../../stage.ts'
import { locateKind } from '../workloads.ts'
import { type Controller, write } from './controllers.ts'

/** The start of a Pod, or its restart with another image. */
export interface Start {
  /** The Pod's label `app`. */
  app: string
  /** Each image as the spec names it, and the digest that was pulled for it. */
  containers: { name: string; image: string; digest: string }[]
}

/** Pulls the images of each Pod from the registry, and reports it as running, or as finished if it is a Job's. */
export function createKubelet(stage: Stage, onStart: (start: Start) => void): Controller {
  const started = new Set<string>()
  return async ({ Pod }) => {
    for (const { metadata, spec } of Pod) {
      const wanted = spec.containers ?? []
      const run = [metadata.uid, ...wanted.map(({ image }) => image)].join()
      if (started.has(run) || metadata.deletionTimestamp !== undefined) continue
      const containers = await Promise.all(
        wanted.map(async ({ name, image }) => ({ name, image, digest: await pull(image) })),
      )
      const ends = spec.restartPolicy === 'Never'
      const status = {
        phase: ends ? 'Succeeded' : 'Running',
        conditions: [{ type: 'Ready', status: ends ? 'False' : 'True' }],
        containerStatuses: containers.map(({ name, image, digest }) => ({
          name,
          image,
          imageID: `${splitImage(image).repository}@${digest}`,
          ready: !ends,
          restartCount: 0,
          state: ends ? { terminated: { exitCode: 0 } } : { running: {} },
        })),
      }
      const where = `${locateKind('Pod', metadata.namespace)}/${metadata.name}/status`
      await write(stage, 'PATCH', where, { metadata: { uid: metadata.uid }, status })
      started.add(run)
      onStart({ app: metadata.labels?.app ?? metadata.name!, containers })
    }
  }
}

function splitImage(image: string): { repository: string; reference: string } {
  const [, repository = '', tag = 'latest', digest] =
    /^(.+\/[^:@]+)(?::([^@]+))?(?:@(.+))?$/.exec(image) ?? []
  return { repository, reference: digest ?? tag }
}

async function pull(image: string): Promise<string> {
  const { repository, reference } = splitImage(image)
  const url = `http://${repository.replace('/', '/v2/')}/manifests/${reference}`
  const { status, headers } = await fetch(url, {
    method: 'HEAD',
    headers: { accept: OCI_MANIFEST },
  })
  const digest = headers.get('docker-content-digest')
  if (digest === null) throw new Error(`cannot pull ${image}: the registry answered ${status}`)
  return digest
}

import type { Submission } from '#cli/http/submission.ts'
import { getName, objectAt, objectsAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Random } from '#test/generator/random.ts'
import { imagesIn, manifestOf, podSpecOf, withContainer, withFieldsAt } from './objects.ts'

/** A request, and what kind of request it is. */
export type DrawnRequest = Submission & { what: string; object: JsonObject }

/** A creation, or something that people, tools and controllers do with a stored object. */
export function drawRequest(
  random: Random,
  kind: string,
  stored: JsonObject | null,
  image: string,
): DrawnRequest {
  if (stored === null) {
    const metadata = random.pick<JsonObject>([{ name: 'web' }, { generateName: 'web-' }])
    return { what: 'create', operation: 'CREATE', object: manifestOf(kind, metadata, image) }
  }
  const update = (what: string, object: JsonObject): DrawnRequest => ({
    what,
    operation: 'UPDATE',
    object,
    oldObject: stored,
  })
  const running = (text: string) => withContainer(stored, 'containers', 'app', text)
  const copied = { name: getName(stored), annotations: objectAt(stored, 'metadata', 'annotations') }
  const byTag = running(imagesIn(stored)[0]!.replace(/@.*/, ''))
  return random.pick<DrawnRequest>([
    update('set image', running(image)),
    update('label', withFieldsAt(stored, ['metadata', 'labels'], { n: `${random.below(100)}` })),
    update('replace', withMetadata(byTag, { annotations: undefined })),
    { what: 'copy', operation: 'CREATE', object: manifestOf(kind, copied, image) },
    stored.kind === 'Pod'
      ? { ...update('debug', withDebugger(stored, image)), subResource: 'ephemeralcontainers' }
      : { what: 'owned Pod', operation: 'CREATE', object: podOf(stored) },
  ])
}

function withDebugger(pod: JsonObject, image: string): JsonObject {
  const { length } = objectsAt(pod, 'spec', 'ephemeralContainers')
  return withContainer(pod, 'ephemeralContainers', `debugger-${length}`, image)
}

function podOf(workload: JsonObject): JsonObject {
  const owner = {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    name: 'web',
    uid: 'u',
    controller: true,
  }
  const metadata = { generateName: 'web-', namespace: 'shop', ownerReferences: [owner] }
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: podSpecOf(workload) }
}

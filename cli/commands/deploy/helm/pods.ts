import * as z from 'zod'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { getName, objectsAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { formatVersion, isOtherBuild } from '#shared/tools/fleet/inspect/functions/version.ts'
import type { Job } from '../job.ts'
import { CHECKED, type Version, VersionDown } from '../rollout.ts'
import { type Place, RELEASE, readObjects } from './place.ts'
import type { AskPod } from './session.ts'

const STARTED = z.object({ version: z.string(), code: z.string().optional() })

const NEW_IMAGE =
  'build an image of the pinned package, and name it in values.yaml (docs/guides/server.md#upgrade-the-server)'

export interface ReadyPods {
  /** Such as `ReplicaSet countersign-5d4f9c`. During a rollout, there are two. */
  name: string
  /** Like `name`, but only the ReplicaSet of the Deployment's current template. */
  newestName: string
  /** `newest` is a ready Pod of the current template, and `any` is a ready Pod of any template. */
  newest: JsonObject | undefined
  any: JsonObject
}

/** The Deployment's Pods that get reviews. Undefined if there is none. It works after an interruption too. */
export async function findReadyPods(job: Job, place: Place): Promise<ReadyPods | undefined> {
  const selector = `--selector=app.kubernetes.io/name=${RELEASE}`
  const objects = await readObjects(job, place, ['get', 'replicasets,pods', selector], {
    cleansUp: true,
  })
  const getRevision = (object: JsonObject) =>
    Number(stringAt(object, 'metadata', 'annotations', 'deployment.kubernetes.io/revision'))
  const sets = objects
    .filter(({ kind }) => kind === 'ReplicaSet')
    .sort((a, b) => getRevision(a) - getRevision(b))
    .map((set) => ({
      name: getName(set),
      pod: objects.find((each) => isReady(each) && getOwner(each) === getName(set)),
    }))
  const serving = sets.filter(({ pod }) => pod !== undefined)
  const any = serving[0]?.pod
  const name = `ReplicaSet ${serving.map((each) => each.name).join(' and ')}`
  const newest = sets.at(-1)
  return any && { name, any, newestName: `ReplicaSet ${newest?.name}`, newest: newest?.pod }
}

function isReady(pod: JsonObject): boolean {
  const conditions = objectsAt(pod, 'status', 'conditions')
  return (
    stringAt(pod, 'metadata', 'deletionTimestamp') === '' &&
    conditions.some(({ type, status }) => type === 'Ready' && status === 'True')
  )
}

function getOwner(pod: JsonObject): string {
  return stringAt(objectsAt(pod, 'metadata', 'ownerReferences')[0], 'name')
}

/** Returns the calls with which the check asks a version that runs in a Pod. */
export function toCalls(ask: AskPod): Required<Omit<Version, 'name'>> {
  return {
    describe: async () => [await ask({ countersign: 'trusted' })],
    send: async ({ name: cluster }, pod) =>
      CHECKED.parse(await ask({ countersign: 'check', cluster, pod })),
  }
}

/**
 * Like `toCalls`, but `describe` throws `VersionDown` unless the server starts, and has the version
 * and build that the project pins.
 */
export function toNewCalls(ask: AskPod): ReturnType<typeof toCalls> {
  const calls = toCalls(ask)
  return {
    ...calls,
    async describe() {
      const started = STARTED.safeParse(await ask({ countersign: 'start' })).data
      const found = started && { version: started.version, build: started.code || undefined }
      const pinned = { version: packageVersion(), build: packageBuild() }
      if (found?.version === pinned.version && !isOtherBuild(found, pinned)) return calls.describe()
      const name = found ? `version ${formatVersion(found)}` : 'an earlier release'
      throw new VersionDown(
        `the image has ${name} of Countersign, and the project pins ${formatVersion(pinned)}: ${NEW_IMAGE}`,
      )
    },
  }
}

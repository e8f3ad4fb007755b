import { parseAllDocuments } from 'yaml'
import * as z from 'zod'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import { getName } from '#shared/json/fields.ts'
import { isJsonEqual, isJsonObject, type JsonObject } from '#shared/json.ts'
import { deployChecked } from '../check.ts'
import type { Job } from '../job.ts'
import { type NewVersion, type Rollout, VersionDown } from '../rollout.ts'
import { createCheckPod, deleteCheckPods, waitForCheckPod } from './check-pod.ts'
import { type Place, RELEASE } from './place.ts'
import { findReadyPods, toCalls, toNewCalls } from './pods.ts'
import { listReplacedKeys, type Secrets } from './secrets.ts'
import { connectToPod } from './session.ts'

/** Old and new Pods share these, so no Pod can have the new ones before the upgrade. */
const SHARED_KINDS: readonly unknown[] = ['ServiceAccount', 'NetworkPolicy', 'Certificate']

const HISTORY = z.array(z.object({ revision: z.number(), status: z.string() }))

export interface Release {
  place: Place
  secrets: Secrets
  /** The manifests that `upgrade` would apply. */
  render(): Promise<string>
  /** Writes the Secrets, and runs Helm. */
  upgrade(): Promise<void>
}

/** Checks the new version in a Pod of its own and then upgrades, or else upgrades and may go back. */
export async function deployRelease(job: Job, release: Release): Promise<void> {
  const { io, tools } = job
  const { place, secrets } = release
  let checkPod: string | undefined
  let hasCopies = false
  let undo: Pick<NewVersion, 'goBack' | 'revoked'> = {}

  // Helm's own wait may end while old Pods still serve, and the user may have turned it off.
  const waitForPods = () =>
    tools.run('kubectl', ['rollout', 'status', `deployment/${RELEASE}`, ...place.kubectl])
  const findPod = async (which: 'any' | 'newest') => {
    const pod = (await findReadyPods(job, place))?.[which]
    if (pod === undefined) throw new VersionDown(`the Deployment ${RELEASE} has no ready Pod`)
    return pod
  }
  const cleanUp = async () => {
    if (!hasCopies) return
    hasCopies = false
    checkPod = undefined
    await deleteCheckPods(job, place).catch(({ message }: Error) =>
      io.err(`warning: the check's Pod and its copies of the Secrets are left: ${message}\n`),
    )
  }

  const rollout: Rollout = {
    async findServing() {
      const pods = await findReadyPods(job, place)
      return pods && { name: pods.name, ...toCalls(connectToPod(job, place, () => findPod('any'))) }
    },

    async deploy(keepsServing) {
      if (!keepsServing) return release.upgrade()
      const objects = parseManifests(await release.render())
      const preview = await secrets.preview()
      const deployed = await readDeployed(job, place)
      undo = {
        revoked: listReplacedKeys(job, preview),
        ...(deployed && {
          async goBack() {
            await secrets.write(preview.before)
            await tools.run('helm', ['rollback', RELEASE, `${deployed.revision}`, ...place.helm])
            await waitForPods()
          },
        }),
      }
      const shared = deployed && findSharedChange(deployed.objects, objects)
      if (shared !== undefined) {
        io.err(
          `note: the ${shared.kind} ${getName(shared)} changes, so the new version gets traffic before it is checked\n`,
        )
        await release.upgrade()
        return waitForPods()
      }
      hasCopies = true
      checkPod = await createCheckPod(job, place, [...objects, ...preview.after])
      io.err(`checking the new version in Pod ${checkPod}, which gets no traffic\n`)
    },

    async findNew() {
      const ask = connectToPod(job, place, () =>
        checkPod === undefined ? findPod('newest') : waitForCheckPod(job, place, checkPod),
      )
      const version: NewVersion = { name: `Pod ${checkPod}`, ...undo, ...toNewCalls(ask) }
      if (checkPod === undefined) {
        const pods = await findReadyPods(job, place)
        return pods?.newest && { ...version, name: pods.name }
      }
      version.promote = async () => {
        await cleanUp()
        await release.upgrade()
        await waitForPods()
        version.name = (await findReadyPods(job, place))?.name ?? 'no ready Pod'
      }
      return version
    },
  }
  try {
    await deployChecked(job, rollout)
  } finally {
    await cleanUp()
  }
}

/** The last revision that Helm has deployed. There is none for Pods from plain manifests. */
async function readDeployed({ io, tools }: Job, { helm }: Place) {
  const history = await tools
    .read('helm', ['history', RELEASE, '--output=json', ...helm])
    .catch((thrown) => {
      refuseInterrupted(io.signal)
      if (thrown instanceof CommandError) return '[]'
      throw thrown
    })
  const last = HISTORY.parse(JSON.parse(history)).findLast(({ status }) => status === 'deployed')
  if (last === undefined) return undefined
  const get = ['get', 'manifest', RELEASE, `--revision=${last.revision}`, ...helm]
  return { revision: last.revision, objects: parseManifests(await tools.read('helm', get)) }
}

function parseManifests(text: string): JsonObject[] {
  return parseAllDocuments(text, { version: '1.1' })
    .map((each) => each.toJS())
    .filter(isJsonObject)
}

/** An object that the webhooks' Pods depend on, and that only one of the two lists has. */
function findSharedChange(before: readonly JsonObject[], after: readonly JsonObject[]) {
  const findMissing = (from: readonly JsonObject[], others: readonly JsonObject[]) =>
    from.find(
      (each) =>
        SHARED_KINDS.includes(each.kind) &&
        getName(each) === RELEASE &&
        !others.some((other) => isJsonEqual(each, other)),
    )
  return findMissing(after, before) ?? findMissing(before, after)
}

import { createHash, randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { DIGEST_MAP, formatMapRules } from '#shared/tools/webhook/digest-map/format.ts'
import { createMapPolicy } from '#shared/tools/webhook/digest-map/policy.ts'
import { type ControlPlane, startApiServer } from '#test/cluster/parts/control-plane.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { createNamespace } from '../peers/pods.ts'
import { measurePod } from './api-server.ts'
import { getSize, type Size } from './documents.ts'
import type { MapFigures } from './report.ts'
import { describeWorkload } from './workloads.ts'

const ROLES = '/apis/rbac.authorization.k8s.io/v1/clusterroles'
const ADMISSION = '/apis/admissionregistration.k8s.io/v1'

/** The Pods of this many owners are sent in turn. */
const SAMPLED_OWNERS = 20

/** How often, and how far apart, a Pod is tried until the API server has read the map. */
const POLL = { tries: 300, ms: 200 }

type Owner = ReturnType<typeof listOwners>[number]

/**
 * Measures the Pods of a cluster whose workloads all name tags. There are no webhooks, so a Pod
 * takes the policy's longest way: it is marked, and then gets its digests.
 */
export async function measureDigestMap(scale: number): Promise<MapFigures[]> {
  const workspace = new Workspace()
  try {
    // Go's collector has its default setting, as in a cluster.
    workspace.env.GOGC = '100'
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    return await measureOn(await startApiServer(workspace, tls, []), getSize(scale))
  } finally {
    await workspace.close()
  }
}

async function measureOn(plane: ControlPlane, size: Size): Promise<MapFigures[]> {
  const { api } = plane
  const sample = (owners: readonly Owner[]) => owners.slice(0, SAMPLED_OWNERS).map(({ pod }) => pod)
  const spread = listOwners(size)
  for (const name of new Set(spread.slice(0, SAMPLED_OWNERS).map(({ namespace }) => namespace)))
    await createNamespace(api, name)
  // The first measurement would include the server's start.
  await measurePod(plane, sample(spread))
  const withoutMs = (await measurePod(plane, sample(spread))).ms
  const { policy, binding } = createMapPolicy({}, {})
  await api('POST', ROLES, { metadata: { name: DIGEST_MAP } })
  await api('POST', `${ADMISSION}/mutatingadmissionpolicies`, policy)
  await api('POST', `${ADMISSION}/mutatingadmissionpolicybindings`, binding)
  const figures: MapFigures[] = []
  const measure = async (name: string, owners: readonly Owner[]) =>
    figures.push({ name, withMs: (await measurePod(plane, sample(owners))).ms, withoutMs })
  await writeMap(plane, spread)
  await measure(`${size.workloads} owners in ${size.namespaces} namespaces`, spread)
  await measure('an owner that is not in the map', listOwners(size))
  const together = listOwners({ ...size, namespaces: 1 })
  await writeMap(plane, together)
  await measure(`${size.workloads} owners in one namespace`, together)
  return figures
}

/** Each owner's Pod has an image of its own and a sidecar. */
function listOwners(size: Size) {
  return Array.from({ length: size.workloads }, (_, at) => {
    const tags = [`shop/app-${at}:1.0`, 'platform/proxy:1.0'].map((end) => `registry.test/${end}`)
    const { name, namespace, template } = describeWorkload(at, size, tags)
    const uid = randomUUID()
    const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid, controller: true }
    const metadata = { ...template.metadata, generateName: `${name}-`, ownerReferences: [owner] }
    const pod = { path: `/api/v1/namespaces/${namespace}/pods`, body: { ...template, metadata } }
    const mapped = tags.map((tag) => {
      const digest = `sha256:${createHash('sha256').update(tag).digest('hex')}`
      return { namespace, owner: uid, tag, digest }
    })
    return { namespace, pod, mapped }
  })
}

/** Returns once a Pod gets its digests from the new map. */
async function writeMap({ api, send }: ControlPlane, owners: readonly Owner[]): Promise<void> {
  const rules = formatMapRules(owners.flatMap(({ mapped }) => mapped))
  await api('PATCH', `${ROLES}/${DIGEST_MAP}`, { rules })
  const { pod, mapped } = owners[0]!
  for (let tries = 0; tries < POLL.tries; tries++) {
    const { text } = await send('POST', `${pod.path}?dryRun=All`, pod.body)
    if (mapped.every(({ tag, digest }) => text.includes(`${tag}@${digest}`))) return
    await sleep(POLL.ms)
  }
  throw new Error('no Pod got its digests from the digest map')
}

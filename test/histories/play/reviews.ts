// Plays a second API server, which has only the files of `webhooks --flavour image-policy`.
import { setUpImagePolicyWebhook } from '#cli/common/webhooks/image-review.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { expandEndpoint } from '#shared/deployment/endpoints.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import type { Image, Registry } from '../attempt.ts'
import type { Workload } from '../history.ts'
import { resolveTag } from '../names.ts'
import { withBuilds, withDigests } from './images.ts'
import type { Network } from './network.ts'
import { type Answered, describePod } from './workloads.ts'

function findUrl({ config, policies }: Deployment): string {
  const { kubeconfig } = setUpImagePolicyWebhook({
    cluster: config.clusters[0]!,
    policies,
    endpoints: expandEndpoint(config.endpoint),
    token: TOKEN,
    credentials: [],
    folder: '/etc/kubernetes/countersign',
  })
  return Object(kubeconfig).clusters[0].cluster.server
}

/** Nothing pins a tag there, so a Pod is tried as it is written, and with the digests of its tags. */
function listVersions({ containers, sidecar, init }: Workload, registry: Registry) {
  const written: Image[] = [
    ...containers.map((name): Image => ({ name, place: 'container' })),
    ...(sidecar ? [{ name: sidecar, place: 'sidecar' as const }] : []),
    ...(init ? [{ name: init, place: 'init' as const }] : []),
  ]
  const pinned = written.map(({ name, place }) => {
    const build = !name.includes('@') && resolveTag(name, registry)
    return { name: build ? `${name}@${build}` : name, place }
  })
  return Object.entries({ 'as written': written, 'with digests': pinned })
}

/** Sends a review for a Pod of each workload. Without an answer, the plugin refuses the Pod. */
export async function reviewPods(
  workloads: readonly Workload[],
  deployment: Deployment,
  network: Network,
  registry: Registry,
): Promise<Answered[]> {
  const url = findUrl(deployment)
  const all: Answered[] = []
  for (const workload of workloads.filter(({ containers }) => !containers.includes(' ')))
    for (const [how, images] of listVersions(workload, registry)) {
      const pod = describePod(workload)
      const containers = images.map(({ name }) => ({ image: withDigests(name) }))
      const review = {
        apiVersion: 'imagepolicy.k8s.io/v1alpha1',
        kind: 'ImageReview',
        spec: { namespace: pod.namespace, containers },
      }
      const reply = await network.callFunction(url, JSON.stringify(review))
      const { allowed, reason = '' } =
        typeof reply === 'string' ? { allowed: false } : JSON.parse(reply.body).status
      all.push({
        workload: workload.name,
        title: `the review of ${workload.name} ${how}`,
        request: { ...pod, kind: 'Pod', isReview: true, images },
        code: allowed ? 201 : 403,
        message: withBuilds(reason),
        admitted: allowed ? images.map(({ name }) => name) : undefined,
      })
    }
  return all
}

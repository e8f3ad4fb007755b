import { setTimeout as sleep } from 'node:timers/promises'
import type { Api } from '#test/cluster/parts/api.ts'
import type { Webhooks } from './contender.ts'
import type { TaggedImage } from './images.ts'

const IN_FORCE_MS = 20_000

export const OWNER = {
  apiVersion: 'apps/v1',
  kind: 'ReplicaSet',
  name: 'app',
  uid: '1',
  controller: true,
}

/** Creates a ReplicaSet's Pod of these images as a dry run, and returns it as JSON. Throws a denial. */
export function createPod(
  api: Api,
  { namespace, securityContext }: Webhooks,
  images: readonly TaggedImage[],
): Promise<string> {
  const containers = images.map(({ tag }, i) => ({ name: `c${i}`, image: tag, securityContext }))
  const pod = { metadata: { generateName: 'app-', ownerReferences: [OWNER] }, spec: { containers } }
  return api('POST', `/api/v1/namespaces/${namespace}/pods?dryRun=All`, pod)
}

/** Throws unless the contender has pinned each image to its digest. The floor pins nothing. */
export function checkPinned(
  { name, role }: Pick<Webhooks, 'name' | 'role'>,
  images: readonly TaggedImage[],
  pod: string,
): void {
  if (role === 'floor') return
  const { containers }: { containers: { image: string }[] } = JSON.parse(pod).spec
  const loose = images.find(({ digest }, i) => !containers[i]?.image.endsWith(`@${digest}`))
  if (loose !== undefined) throw new Error(`${name} admitted ${loose.tag} without its digest`)
}

/** No controller runs that would give it the service account that Pods need. */
export async function createNamespace(api: Api, name: string): Promise<void> {
  await api('POST', '/api/v1/namespaces', { metadata: { name } })
  await api('POST', `/api/v1/namespaces/${name}/serviceaccounts`, { metadata: { name: 'default' } })
}

/** Gives the contender its namespace and its webhooks, and waits until the API server calls both. */
export async function install(api: Api, contender: Webhooks, signed: TaggedImage): Promise<void> {
  const { namespace, configurations } = contender
  await createNamespace(api, namespace)
  for (const each of configurations)
    await api('POST', `/apis/admissionregistration.k8s.io/v1/${each.kind.toLowerCase()}s`, each)

  let answer = ''
  for (const deadline = Date.now() + IN_FORCE_MS; Date.now() < deadline; await sleep(200)) {
    answer = await createPod(api, contender, [signed]).catch(String)
    const metrics = await api('GET', '/metrics')
    const isCalled = (type: string) =>
      new RegExp(`webhook_request_total{code="200",name="[^"]*${namespace}.*type="${type}"`).test(
        metrics,
      )
    if (isCalled('admit') && isCalled('validating')) return
  }
  throw new Error(`The API server does not call both webhooks of ${contender.name}: ${answer}`)
}

/** Throws unless the contender admits and pins the signed image, and denies the other for its signature. */
export async function prove(
  api: Api,
  contender: Webhooks,
  signed: TaggedImage,
  unsigned: TaggedImage,
): Promise<void> {
  checkPinned(contender, [signed], await createPod(api, contender, [signed]))
  if (contender.role === 'floor') return
  const answer = await createPod(api, contender, [signed, unsigned]).then(() => 'admitted', String)
  if (!answer.includes('not signed by the '))
    throw new Error(`${contender.name} did not deny an unsigned image: ${answer}`)
}

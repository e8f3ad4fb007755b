import { unbracket } from '#shared/ip.ts'
import { fieldAt, getName, objectAt, objectsAt, stringAt, stringsAt } from '#shared/json/fields.ts'
import { isJsonEqual, type JsonObject } from '#shared/json.ts'
import { type CalledAddress, describeMove, type Lockout, listCalledAddresses } from '../called.ts'
import type { Job } from '../job.ts'
import { explainRefusedCertificate } from './certificates.ts'
import { type Place, RELEASE, readObjects } from './place.ts'

/**
 * Ordered by reach: each type of Service can also be reached in the same ways as the earlier ones.
 */
const SERVICE_TYPES = ['ClusterIP', 'NodePort', 'LoadBalancer']

/** The objects of the deployed release, and those of the new one with its new Secrets. */
export interface Change {
  before: readonly JsonObject[]
  after: readonly JsonObject[]
  servingPod: JsonObject
}

type Explain = (address: CalledAddress) => string | undefined

/** Finds the changes of the certificate and the Service after which a cluster could no longer call. */
export async function findLockouts(job: Job, place: Place, change: Change): Promise<Lockout[]> {
  const found = [
    await compareCertificates(job, place, change),
    compareCertificateNames(change),
    compareServices(change),
  ]
  const tests = found.filter((each) => each !== undefined)
  if (tests.length === 0) return []
  return (await listCalledAddresses(job)).flatMap((address) =>
    tests
      .flatMap((explain) => explain(address) ?? [])
      .map((message) => ({ cluster: address.cluster.name, message })),
  )
}

/**
 * Lists changes to the allowed source addresses. They may lock a cluster out, but the check does
 * not know the API servers' addresses, so it can only warn.
 */
export function listSourceChanges({ before, after }: Change): string[] {
  const places = [
    ['Service', 'loadBalancerSourceRanges'],
    ['NetworkPolicy', 'ingress'],
  ] as const
  return places.flatMap(([kind, key]) => {
    const [old, next] = [findSpec(before, kind)?.[key], findSpec(after, kind)?.[key]]
    return next === undefined || isJsonEqual(old ?? null, next) ? [] : `${key} of the ${kind}`
  })
}

function findSpec(objects: readonly JsonObject[], kind: string): JsonObject | undefined {
  const found = objects.find((each) => each.kind === kind && getName(each) === RELEASE)
  return found && objectAt(found, 'spec')
}

async function compareCertificates(
  job: Job,
  place: Place,
  { after: objects, servingPod }: Change,
): Promise<Explain | undefined> {
  const read = async (spec: JsonObject, written: readonly JsonObject[]) => {
    const volume = objectsAt(spec, 'volumes').find(({ name }) => name === 'tls')
    const name = stringAt(volume, 'secret', 'secretName')
    if (name === '') return ''
    const secret =
      written.find((each) => each.kind === 'Secret' && getName(each) === name) ??
      (await readObjects(job, place, ['get', 'secret', name, '--ignore-not-found']))[0]
    return Buffer.from(stringAt(secret, 'data', 'tls.crt'), 'base64').toString()
  }
  const before = await read(objectAt(servingPod, 'spec'), [])
  const after = await read(objectAt(findSpec(objects, 'Deployment'), 'template', 'spec'), objects)
  if (before === after) return undefined
  return (address) => explainRefusedCertificate(address, { before, after })
}

/**
 * cert-manager issues the certificate only after the upgrade, so this compares the names in the old
 * and new Certificate objects.
 */
function compareCertificateNames({ before, after }: Change): Explain | undefined {
  const [old, next] = [findSpec(before, 'Certificate'), findSpec(after, 'Certificate')]
  if (old === undefined || next === undefined || isJsonEqual(old, next)) return undefined
  return ({ url, cluster }) => {
    const host = unbracket(url.hostname)
    const hasHost = (spec: JsonObject) =>
      [...stringsAt(spec, 'dnsNames'), ...stringsAt(spec, 'ipAddresses')].some(
        (name) => name === host || name === host.replace(/^[^.]+/, '*'),
      )
    if (!hasHost(old) || hasHost(next)) return undefined
    return `the webhooks call ${host}, and tls.certManager no longer asks for that name; keep it until ${describeMove(cluster)}`
  }
}

function compareServices({ before, after }: Change): Explain | undefined {
  const [old, next] = [findSpec(before, 'Service'), findSpec(after, 'Service')]
  if (old === undefined || next === undefined || isJsonEqual(old, next)) return undefined
  const getPort = (spec: JsonObject) => fieldAt(spec, 'ports', 0, 'port')
  const getReach = (spec: JsonObject) => SERVICE_TYPES.indexOf(stringAt(spec, 'type'))
  return ({ url, cluster }) => {
    const port = getPort(next)
    if (port !== getPort(old) && port !== Number(url.port || 443))
      return `the webhooks call ${url.origin}, and the Service would move from port ${getPort(old)} to ${port}; restore service.port`
    if (url.hostname.endsWith('.svc')) return undefined
    if (getReach(next) < getReach(old))
      return `the webhooks call ${url.origin}, and the Service would no longer be a ${old.type}; restore service.type`
    const hidesCaller =
      old.externalTrafficPolicy === 'Local' && next.externalTrafficPolicy !== 'Local'
    if (hidesCaller && cluster.cidrs !== undefined)
      return 'the Service would hide the source address of each call, which `cidrs` needs; restore service.externalTrafficPolicy'
    return undefined
  }
}

import type { Random } from '#test/generator/random.ts'
import { locate, NAMESPACES, RESOURCES, type Resource, STORED } from './resources.ts'

const NAMES = Object.keys(STORED)

const SELECTORS = [
  { matchLabels: { tier: 'gold' } },
  { matchExpressions: [{ key: 'tier', operator: 'NotIn', values: ['gold'] }] },
  { matchExpressions: [{ key: 'tier', operator: 'Exists' }] },
  { matchExpressions: [{ key: 'tier', operator: 'DoesNotExist' }] },
]

const BY_NAME = { matchLabels: { 'kubernetes.io/metadata.name': 'web' } }

/** The rules of one policy are mostly about one resource, since rules matter to each other only then. */
export function drawConstraints(random: Random, resource: Resource): object {
  const draw = (named: number) =>
    drawRule(random, random.chance(0.9) ? resource : random.pick(RESOURCES), named)
  const first = draw(0.15)
  const resourceRules = [first]
  // A rule that repeats another for other versions or names decides how objects are converted.
  if (resource.apiVersions.length > 1 && random.chance(0.6))
    resourceRules.push({ ...draw(0.8), operations: first.operations, resources: first.resources })
  while (resourceRules.length < 3 && random.chance(0.35)) resourceRules.push(draw(0.6))
  return {
    resourceRules: random.chance(0.5) ? resourceRules : resourceRules.toReversed(),
    ...(random.chance(0.4) && { excludeResourceRules: [draw(0.4)] }),
    ...(random.chance(0.3) && { matchPolicy: random.pick(['Exact', 'Equivalent']) }),
    ...(random.chance(0.2) && { objectSelector: random.pick(SELECTORS) }),
    ...(random.chance(resource === NAMESPACES ? 0.8 : 0.2) && {
      namespaceSelector: random.pick([...SELECTORS, BY_NAME]),
    }),
  }
}

function drawRule(random: Random, resource: Resource, named: number) {
  const [version, group = ''] = random.pick(resource.apiVersions).split('/').reverse()
  const [other = ''] = random.pick(resource.apiVersions).split('/').reverse()
  const orAny = (text: string, chance: number) => (random.chance(chance) ? '*' : text)
  const name = orAny(resource.name, 0.15)
  const subresource = random.pick([...resource.subresources, '*'])
  return {
    apiGroups: [orAny(group, 0.15)],
    apiVersions: random.chance(0.15)
      ? ['*']
      : [...new Set([version, random.chance(0.2) ? other : version])],
    operations: random.pick([
      ['*'],
      ['*'],
      ['*'],
      ['CREATE', 'UPDATE'],
      ['UPDATE'],
      ['CREATE', 'DELETE', 'CONNECT'],
    ]),
    resources: [random.chance(0.5) ? name : `${name}/${subresource}`],
    ...(random.chance(named) && { resourceNames: [random.pick(NAMES)] }),
    ...(random.chance(0.15) && { scope: random.pick(['*', 'Namespaced', 'Cluster']) }),
  }
}

/** The method, the path and the body of a request that stores nothing. */
export type DrawnRequest = [string, string, object?]

export function drawRequest(random: Random, resource: Resource): DrawnRequest {
  const [apiVersion, namespace] = [random.pick(resource.apiVersions), random.pick(NAMES)]
  const name = random.pick(NAMES)
  const collection = locate(resource, apiVersion, namespace)
  const subresource = random.pick(['', ...resource.subresources])
  const at = `${[collection, name, subresource].filter(Boolean).join('/')}?dryRun=All`
  const tier = random.pick(['gold', 'lead', undefined])
  // A ValidatingPolicy is not asked about an update that changes nothing.
  const annotations = { changed: 'true' }
  const metadata = { name, labels: { tier }, annotations }
  if (subresource === 'exec') return ['POST', `${collection}/${name}/exec?command=true&stdout=true`]
  if (subresource === 'eviction')
    return ['POST', at, { apiVersion: 'policy/v1', kind: 'Eviction', metadata }]
  if (subresource === 'finalize') return ['PUT', at, { metadata }]
  if (subresource !== '' || random.chance(0.35)) {
    const status = subresource === 'status' ? resource.status : undefined
    return ['PATCH', at, { metadata: { labels: { tier: tier ?? null }, annotations }, status }]
  }
  if (random.chance(0.35)) {
    const isAll = resource.isNamespaced && random.chance(0.3)
    return ['DELETE', isAll ? `${collection}?dryRun=All` : at]
  }
  const naming = random.chance(0.2) && { name: undefined, generateName: `${name}-` }
  const body = { ...resource.makeBody(apiVersion, namespace), metadata: { ...metadata, ...naming } }
  return ['POST', `${collection}?dryRun=All`, body]
}

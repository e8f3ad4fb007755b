import { parse } from 'yaml'
import { DEFAULT_DENY_NAME, renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import type { Random } from '#test/generator/random.ts'
import { matching } from '../policies.ts'
import type { Image } from '../registry.ts'

/** `web`, `api` and `proxy` are signed. The signer's policy covers `legacy` too, but not `vendor`. */
export type Supply = Record<'web' | 'api' | 'proxy' | 'legacy' | 'vendor', Image>

export interface DrawnWorkload {
  name: string
  /** A `Database` is an operator, of which the cluster has only the Pod. */
  kind: 'Deployment' | 'StatefulSet' | 'Database'
  image: string
  /** The image that the injector adds. */
  sidecar: string | undefined
  hasTeam: boolean
  /** `older` Pods have never met the webhooks, and a `late` workload comes after the refresh. */
  age: 'older' | 'admitted' | 'idle' | 'late'
}

export interface DrawnCluster {
  policies: object[]
  /** The signer's policy has `failurePolicy: Ignore`. */
  failsOpen: boolean
  hasMap: boolean
  workloads: DrawnWorkload[]
  /** The tag of `api` moves to another signed build after the refresh. */
  movesTag: boolean
}

const WORKLOADS = 14

export function drawCluster(
  random: Random,
  images: Supply,
  { kmsKey, mayMap }: { kmsKey: string; mayMap: boolean },
): DrawnCluster {
  const spell = ({ tag, pinned }: Image) =>
    random.pick([tag, tag, tag, pinned, pinned.replace(':1@', '@')])
  const { web, api, proxy, legacy, vendor } = images
  // An injector has one image for the whole namespace.
  const sidecar = spell(random.pick([proxy, proxy, proxy, vendor, legacy]))
  const workloads = Array.from({ length: WORKLOADS }, (_, at): DrawnWorkload => {
    const kind = random.pick(['Deployment', 'Deployment', 'StatefulSet', 'Database'] as const)
    const age = random.pick(['older', 'admitted', 'admitted', 'idle', 'late'] as const)
    return {
      name: `w${at}`,
      kind,
      image: spell(random.pick([web, web, web, api, api, legacy, vendor])),
      sidecar: random.chance(0.4) ? sidecar : undefined,
      hasTeam: random.chance(0.9),
      age: kind === 'Database' && age === 'idle' ? 'admitted' : age,
    }
  })
  const policies = drawPolicies(random, images, kmsKey)
  return {
    policies,
    failsOpen: policies[0].spec.failurePolicy === 'Ignore',
    workloads,
    hasMap: mayMap && random.chance(0.85),
    movesTag: random.chance(0.4),
  }
}

function drawPolicies(random: Random, { web, legacy, vendor }: Supply, kmsKey: string) {
  const hasDefaultDeny = random.chance(0.5)
  const images = [web.tag.replace(/web:1$/, '*')]
  const render = (name: string, action: 'Deny' | 'Audit', spec: object) => {
    const policy = parse(renderPolicy({ kmsKey, images, action, hasDefaultDeny }))
    return { ...policy, metadata: { name }, spec: { ...policy.spec, ...spec } }
  }
  const defaultDeny = parse(renderDefaultDeny())
  defaultDeny.spec.validationActions = ['Deny']
  const exempt = (names: readonly string[], { tag }: Image) => {
    const repository = tag.replace(/:1$/, '')
    const patterns = random.pick([[`${repository}:*`, `${repository}@*`], [tag]])
    const policyRefs = names.map((name) => ({ kind: 'ImageValidatingPolicy', name }))
    const spec = { policyRefs, images: patterns }
    const metadata = { name: `of-${names[0]}`, namespace: 'default' }
    return { apiVersion: 'policies.kyverno.io/v1', kind: 'PolicyException', metadata, spec }
  }
  const rule = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'ValidatingPolicy',
    metadata: { name: 'team' },
    spec: {
      validationActions: ['Deny'],
      matchConstraints: matching(['pods'], ['CREATE']),
      validations: [{ expression: 'object.metadata.?labels.?team.hasValue()' }],
    },
  }
  const covering = ['signed-images', ...(hasDefaultDeny ? [DEFAULT_DENY_NAME] : [])]
  const timeout = random.pick([{}, { webhookConfiguration: { timeoutSeconds: 30 } }])
  return [
    render('signed-images', 'Deny', random.chance(0.2) ? { failurePolicy: 'Ignore' } : {}),
    ...(random.chance(0.5) ? [render('trial', 'Audit', timeout)] : []),
    ...(random.chance(0.7) ? [exempt(covering, legacy)] : []),
    ...(hasDefaultDeny ? [defaultDeny] : []),
    ...(hasDefaultDeny && random.chance(0.7) ? [exempt([DEFAULT_DENY_NAME], vendor)] : []),
    ...(random.chance(0.4) ? [rule] : []),
  ]
}

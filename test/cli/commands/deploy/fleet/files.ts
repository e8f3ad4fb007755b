// The config and the policies of the fleet's project.
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { hashOf } from '#test/fakes/review.ts'
import { type KeyName, policyText } from '#test/fakes/world.ts'
import { type ImageName, locked, world } from './registries.ts'

export interface ClusterFiles {
  /** The tokens themselves. By default it has `first`. */
  tokens?: string[]
  [key: string]: unknown
}

/** What a project's files say, and what its functions run with. */
export interface Files {
  clusters?: Record<string, ClusterFiles>
  keys?: KeyName[]
  action?: 'Deny' | 'Audit'
  /** The images that an exception exempts, each with when that ends. */
  exempt?: Partial<Record<ImageName, string | true>>
  /** The folder to which a MutatingPolicy moves the images of `shop/`. */
  rewrite?: string | undefined
  /** Lines for the spec of the image policy. */
  spec?: string
  validations?: string
  more?: object[]
  /** The functions get their policies from a bundle, which was made with these in place of `more`. */
  bundled?: object[]
  /** Overrides keys of `config` while that bundle is made. */
  bundledConfig?: object
  /** The store answers with this status in place of the bundle. */
  storeStatus?: number
  config?: object
  env?: Record<string, string>
  /** The version of Countersign that the functions claim to be. */
  version?: string
}

export const BUNDLE_URL = 'https://policies.shop.test/bundle.json'

export const toToken = (cluster: string, name: string) => `${cluster}-${name}`.padEnd(32, 'x')

export function toPolicies({ keys = ['release', 'other'], action = 'Deny', ...files }: Files) {
  const spec = `  validationActions: [${action}]\n${files.spec ?? ''}`
  const exceptions = Object.entries(files.exempt ?? {}).map(([name, expiresAt]) => ({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace: 'shop' },
    spec: {
      policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }],
      matchConditions: [
        { name: 'shop', expression: "request.namespace == 'shop'" },
        { name: 'image', expression: `object.spec.containers[0].image.contains('/${name}:')` },
      ],
      ...(expiresAt !== true && { expiresAt }),
    },
  }))
  const rewrite = files.rewrite ? [rewriting('/shop/', `/${files.rewrite}/`)] : []
  const documents = [...exceptions, ...rewrite, ...(files.more ?? [])]
  return [
    policyText(world.keys, { attestors: keys, spec, validations: files.validations ?? '' }),
    ...documents.map((each) => JSON.stringify(each)),
  ]
}

export function toConfig({ clusters = { east: {} }, config, bundled }: Files) {
  const login = { host: locked.host, usernameEnv: 'ROBOT', passwordEnv: 'PASSWORD' }
  return {
    policies: 'policies',
    endpoint: 'https://admission.shop.test',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { plainHttp: [world.registry.host, locked.host], credentials: [login] },
    clusters: Object.entries(clusters).map(([name, { tokens = ['first'], ...more }]) => ({
      name,
      tokens: tokens.map((each) => hashOf(toToken(name, each))),
      ...more,
    })),
    ...(bundled && { policyBundle: { url: BUNDLE_URL, key: { file: 'policies.pub' } } }),
    ...config,
  }
}

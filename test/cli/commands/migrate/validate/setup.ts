import { readFile } from 'node:fs/promises'
import { expect } from 'vitest'
import { parse } from 'yaml'
import { BUILT_IN_RESOURCES } from '#shared/schema/built-in.ts'
import { toPlural } from '#shared/tools/plural.ts'
import { sampleRequest } from '#test/fakes/review.ts'
import { callFor, said } from '#test/fakes/world.ts'
import { engineOf } from '#test/shared/engine/validating/setup.ts'
import { migrated } from '../world.ts'

export const kinds = (...names: string[]) => ({ any: [{ resources: { kinds: names } }] })

/** A policy `old` with the rule `check` on Pods, which denies. */
export function oldPolicy(validate: object, rule: object = {}, spec: object = {}, metadata = {}) {
  return {
    apiVersion: 'kyverno.io/v1',
    kind: 'namespace' in metadata ? 'Policy' : 'ClusterPolicy',
    metadata: { name: 'old', ...metadata },
    spec: {
      validationFailureAction: 'Enforce',
      rules: [{ name: 'check', match: kinds('Pod'), validate, ...rule }],
      ...spec,
    },
  }
}

export function oldException(spec: object, ruleNames = ['check'], policyName = 'old') {
  return {
    apiVersion: 'kyverno.io/v2',
    kind: 'PolicyException',
    metadata: { name: 'legacy', namespace: 'kyverno' },
    spec: { exceptions: [{ policyName, ruleNames }], ...spec },
  }
}

export const TTL = 'cleanup.kyverno.io/ttl'
export const expiring = (metadata: object) => ({
  ...oldException({ match: kinds('Pod') }),
  metadata: { name: 'legacy', ...metadata },
})

export const is = (key: unknown, operator: string, value: unknown) => ({ key, operator, value })
export const denyIf = (...all: object[]) => ({ deny: { conditions: { all } } })

export function objectOf(apiVersion: string, kind: string, fields: object, metadata: object = {}) {
  return { apiVersion, kind, metadata: { name: 'web', namespace: 'shop', ...metadata }, ...fields }
}

export const pod = (spec: object = {}, metadata: object = {}) =>
  objectOf(
    'v1',
    'Pod',
    { spec: { containers: [{ name: 'app', image: 'app:1' }], ...spec } },
    metadata,
  )

export const withImages = (...images: string[]) =>
  pod({ containers: images.map((image, index) => ({ name: `c${index}`, image })) })

export const widget = (spec: unknown) => objectOf('example.com/v1', 'Widget', { spec })

/** A controller whose template is the Pod, with the Pod's labels and annotations. */
export function controller(
  kind: 'Deployment' | 'CronJob',
  { metadata, spec }: ReturnType<typeof pod> & { spec?: object },
) {
  const { name: _, namespace: __, ...marks } = metadata
  const own = { template: { metadata: marks, spec } }
  return kind === 'CronJob'
    ? objectOf('batch/v1', kind, { spec: { jobTemplate: { spec: own } } })
    : objectOf('apps/v1', kind, { spec: own })
}

type Sent = ReturnType<typeof objectOf>

/** A creation, unless it says more. */
export type Request = Sent | { object?: Sent; oldObject?: Sent; [more: string]: unknown }

function toRequest(request: Request) {
  const {
    object = null,
    oldObject = null,
    ...more
  } = 'apiVersion' in request ? { object: request as Sent } : request
  const { apiVersion, kind, metadata } = (object ?? oldObject) as Sent
  const [version = '', group = ''] = apiVersion.split('/').reverse()
  const builtIn = BUILT_IN_RESOURCES.find((each) => each.kind === kind && each.group === group)
  const [gvk, resource] = [
    { group, version, kind },
    { group, version, resource: builtIn?.resource ?? toPlural(kind) },
  ]
  const operation = object && oldObject ? 'UPDATE' : object ? 'CREATE' : 'DELETE'
  const named = { name: metadata?.name ?? 'web', namespace: metadata ? metadata.namespace : 'shop' }
  const about = { kind: gvk, requestKind: gvk, resource, requestResource: resource }
  return sampleRequest(
    JSON.parse(
      JSON.stringify({
        ...about,
        operation,
        object,
        oldObject,
        ...named,
        namespace: named.namespace ?? '',
        ...more,
      }),
    ),
  )
}

/** Migrates with `--validate`, and lets the engine judge requests by what was written. */
export async function translated(
  documents: readonly object[],
  version: string | null = '1.19',
  flags: readonly string[] = ['--exception-namespace=*'],
) {
  const result = await migrated(documents, [
    '--validate',
    ...flags,
    ...(version ? [`--kyverno-version=${version}`] : []),
  ])
  const files = [...result.policies, ...result.exceptions].map(({ file }) => readFile(file, 'utf8'))
  const written = (await Promise.all(files)).map((text) => parse(text))
  const omitted = result.notes.filter(({ level }) => level !== 'note')

  /** For each request, `admitted` or the message of its denial. */
  async function decide(requests: readonly Request[]) {
    const engine = await engineOf(written)
    const scope = result.policies[0]?.namespace === undefined ? 'vpol' : 'nvpol'
    const validate = (each: Request) => engine.validate(toRequest(each), callFor({ scope }))
    return (await Promise.all(requests.map(validate))).map(said)
  }
  return { ...result, written, omitted, decide }
}

/** What a rule is, what it admits, and what it denies. */
export type Row = [
  name: string,
  documents: object | object[],
  admitted: Request[],
  denied: Request[],
  version?: string,
]

/** A denial must come from a validation, and not from an error in its expression. */
export async function play([, documents, admitted, denied, version]: Row) {
  const { omitted, decide } = await translated([documents].flat(), version)
  const failed = expect.stringMatching(/^Policy \S+ failed: /)
  return {
    got: { omitted, results: await decide([...admitted, ...denied]) },
    expected: {
      omitted: [],
      results: [...admitted.map(() => 'admitted'), ...denied.map(() => failed)],
    },
  }
}

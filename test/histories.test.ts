// What `npm test` checks of the random histories without playing one.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { importsOf, ROOT, sources } from './architecture/imports.ts'
import { drawHistory } from './histories/draw/history.ts'
import { LIMITS } from './histories/limits.ts'
import { writeDocuments } from './histories/play/documents.ts'
import { writeManifest } from './histories/play/objects.ts'
import { writeConfig } from './histories/play/project.ts'

const read = (file: string) => readFileSync(path.join(ROOT, file), 'utf8')

const HISTORIES = Array.from({ length: 400 }, (_, seed) => drawHistory(seed))

/** The config's keys that no history draws, by the reason. A key stands for those below it too. */
const KEYS_LEFT_OUT: Record<string, string> = {
  'it says how to log in, or whom to let call':
    'secrets kms.preferRegion kms.endpoints kms.additionalKeys registries.allow registries.plainHttp registries.tls registries.credentials registries.secrets revocation.allow clusters.context clusters.bearer clusters.mtls clusters.cidrs clusters.notAfter clusters.server clusters.caFile clusters.eks clusters.pullSecrets clusters.api.tokenFile clusters.api.eks clusters.api.caFile',
  'it says where the functions are':
    'endpoint.mutate endpoint.validate endpoint.imageReview clusters.webhooks.endpoint clusters.webhooks.caFile clusters.webhooks.baseName clusters.webhooks.service clusters.webhooks.flavour',
  'it is about another kind of key or signature':
    'kms.azure kms.vault kms.google kms.verifyRemotely trust registries.noReferrersApi',
  'it is about real time or load':
    'outcomes.lifetimeSeconds registries.tagCacheSeconds clusters.limits policyBundle.refreshSeconds policyBundle.maxAgeSeconds clusters.imageReview.allowTTLSeconds clusters.imageReview.denyTTLSeconds',
  'it is retired, and has no effect':
    'defaults staleWebhooks trialUntilDeny validatingPolicies mutatingPolicies',
  'it only reports': 'contact events metrics clusters.events clusters.webhooks.companion',
  'it chooses the files that are in force, as an edit does':
    'ignoreOtherKinds exceptions.maxDays exceptions.crossNamespace clusters.policies clusters.exceptions',
  'a drawn key has the same effect':
    'clusters.pin clusters.platform clusters.webhooks.objectSelector.matchExpressions.values clusters.webhooks.safeSelectors',
  'it is about other requests than those for Pods and workloads':
    'clusters.webhooks.excludeBootstrap',
  'it says where a bundle is, who signs it, or what happens while there is none':
    'policyBundle.s3 policyBundle.region policyBundle.endpoint policyBundle.r2 policyBundle.key.kms policyBundle.minSequence policyBundle.onUnavailable',
  'the controller runs the same sync, refresh and audit': 'clusters.controller',
  'a verdict would depend on a service that the rules do not know': 'http registries.mirrors',
}

/** The same for the annotations that the engine reads. */
const ANNOTATIONS_LEFT_OUT: Record<string, string> = {
  'it is about another kind of key or signature':
    'signature-predicate-types all-key-versions notary-revocation notary-identities',
}

interface Schema {
  properties?: Record<string, Schema>
  items?: Schema
  anyOf?: Schema[]
}

function listSchemaKeys({ properties = {}, items, anyOf = [] }: Schema, prefix = ''): string[] {
  return [
    ...Object.entries(properties).flatMap(([key, each]) => [
      prefix + key,
      ...listSchemaKeys(each, `${prefix}${key}.`),
    ]),
    ...[items ?? [], anyOf].flat().flatMap((each) => listSchemaKeys(each, prefix)),
  ]
}

function listKeys(value: unknown, prefix = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((each) => listKeys(each, prefix))
  const members = typeof value === 'object' ? Object.entries(value ?? {}) : []
  return members.flatMap(([key, each]) =>
    each === undefined ? [] : [prefix + key, ...listKeys(each, `${prefix}${key}.`)],
  )
}

function expectAllAccountedFor(all: string[], drawn: Set<string>, leftOut: Record<string, string>) {
  const excused = Object.values(leftOut).flatMap((names) => names.split(' '))
  const isExcused = (name: string) => excused.some((each) => `${name}.`.startsWith(`${each}.`))
  expect(
    all.filter((name) => !drawn.has(name) && !isExcused(name)),
    'neither drawn nor left out for a reason',
  ).toEqual([])
  expect(
    excused.filter((name) => drawn.has(name) || !all.includes(name)),
    'left out, but drawn or unknown',
  ).toEqual([])
}

test('the histories draw each key of the config, or there is a reason why not', () => {
  const configs = HISTORIES.map(({ files }) =>
    writeConfig(files, { endpoint: 'https://example.com' }),
  )
  const all = listSchemaKeys(JSON.parse(read('infra/countersign.schema.json')))
  expectAllAccountedFor(all, new Set(listKeys(configs)), KEYS_LEFT_OUT)
})

test('the histories draw each annotation of a policy or a workload, or there is a reason why not', async () => {
  const files = [...(await sources('shared/policy')), ...(await sources('shared/signature'))]
  const find = (text: string, pattern: RegExp) =>
    [...text.matchAll(pattern)].map(([, name]) => name!)
  const all = files.flatMap((file) => find(read(file), / = 'countersign\.dev\/([\w-]+)'/g))
  const written = HISTORIES.map(({ files, steps }) => [
    writeDocuments(files, 0),
    steps.filter((step) => step.do === 'apply').map(writeManifest),
  ])
  expectAllAccountedFor(
    all,
    new Set(find(JSON.stringify(written), /"countersign\.dev\/([\w-]+)"/g)),
    ANNOTATIONS_LEFT_OUT,
  )
})

test('there are at most ten limits', () => {
  expect(Object.keys(LIMITS).length).toBeLessThanOrEqual(10)
})

test.each(Object.entries(LIMITS).filter(([, { admits }]) => admits))(
  'the page on security states the limit: %s',
  (_, { says }) => {
    expect(read('docs/reference/security.md')).toContain(
      says ?? 'a limit that admits needs a sentence',
    )
  },
)

const ORACLE = ['history', 'attempt', 'names', 'rules', 'in-force', 'limits'].map(
  (name) => `test/histories/${name}.ts`,
)

test.each(ORACLE)('%s imports nothing of the product', async (file) => {
  const imported = (await importsOf(file)).map(({ to }) => to)
  expect(imported.filter((each) => !ORACLE.includes(each))).toEqual([])
})

test('the histories list an exception for all namespaces in each way, and sometimes not at all', () => {
  const exceptions = HISTORIES.flatMap(({ files }) =>
    files.documents.filter((each) => each.kind === 'exception'),
  )
  const kinds = exceptions.map(({ namespace, listed }) => namespace ?? listed ?? 'by its name')
  expect(new Set(kinds)).toEqual(
    new Set(['shop', 'lab', 'by its name', 'by its namespace', 'nowhere']),
  )
})

test('the same seed gives the same history', () => {
  expect(drawHistory(7)).toEqual(HISTORIES[7])
  expect(drawHistory(8)).not.toEqual(HISTORIES[7])
})

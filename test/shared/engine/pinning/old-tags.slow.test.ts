import { describe, expect, test } from 'vitest'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { PIN_ANNOTATION } from '#shared/policy/pin-scope.ts'
import { allowTimeout } from '#test/fakes/timers.ts'
import { PINNING_SAYS } from '#test/sentences/admission.ts'
import {
  metadata,
  model,
  nextNumber,
  policy,
  releaseAgain,
  signed,
  unsigned,
  useSignedImages,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

const LISTED = { pinsOldTags: true, by: 'kubectl-rollout' }

function deployment(...images: string[]): JsonObject {
  const containers = images.map((image, at) => ({ name: `app${at}`, image }))
  const spec = { template: { spec: { containers } } }
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec }
}

function restart(object: JsonObject): JsonObject {
  const template = objectAt(object, 'spec', 'template')
  return {
    ...object,
    spec: { template: { ...template, metadata: { annotations: { at: 'now' } } } },
  }
}

const selecting = (text: string) =>
  text.replace('  matchConstraints:', '$&\n    namespaceSelector: {matchLabels: {tier: prod}}')

const validating = (expression: string, action = 'Deny') => `
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: tags}
spec:
  validationActions: [${action}]
  matchConstraints:
    resourceRules:
      - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}
  validations:
    - expression: "object.spec.template.spec.containers.all(c, ${expression})"
`

const otherKey = (spec = '') =>
  policy({ name: 'second', spec }).replace(
    'verifyImageSignatures(i, [attestors.release]) > 0',
    'false',
  )

describe.each(['verify', 'deny'] as const)('with a verified list (onMissing: %s)', (onMissing) => {
  const createEngine = (texts = [policy()]) =>
    world.engine(texts, { outcomes: { onMissing, lifetimeMs: 120_000 } })

  test('a restart pins the old tags, and validate needs no registry', async () => {
    const old = deployment(signed.tagged, model.tagged)
    expect(await write(await createEngine(), restart(old), old, LISTED)).toMatchObject({
      spec: restart(deployment(signed.pinned, model.pinned)).spec,
      said: 'admitted',
      warnings: [],
      askedByValidate: 0,
    })
  })

  test('an image that two managers own keeps its tag, and they are named', async () => {
    const owning = (manager: string) => ({
      manager,
      operation: 'Apply',
      fieldsV1: {
        'f:spec': {
          'f:template': {
            'f:spec': { 'f:containers': { 'k:{"name":"app0"}': { 'f:image': {} } } },
          },
        },
      },
    })
    const old = withMetadata(deployment(signed.tagged), { managedFields: ['a', 'b'].map(owning) })
    expect(await write(await createEngine(), restart(old), old, LISTED)).toMatchObject({
      spec: restart(old).spec,
      warnings: [expect.stringContaining(`a and b ${PINNING_SAYS.sharedField}`)],
    })
  })

  test('a new image pins the old tag beside it', async () => {
    const old = deployment(signed.tagged, unsigned.tagged)
    const sent = deployment(signed.tagged, model.tagged)
    expect(await write(await createEngine(), sent, old, LISTED)).toMatchObject({
      spec: deployment(signed.pinned, model.pinned).spec,
      said: 'admitted',
    })
  })

  test('further calls and the unchanged manifest change nothing, also after a push', async () => {
    const image = await world.push(`shop/api-${nextNumber()}`, ['release'])
    const engine = await createEngine()
    const old = deployment(image.tagged)
    const helm = { ...LISTED, by: 'helm', webhooks: [[], [], []] }
    const { stored } = await write(engine, restart(old), old, helm)
    expect(stored.spec).toEqual(restart(deployment(image.pinned)).spec)
    await releaseAgain(image)
    expect((await write(engine, restart(old), stored, helm)).stored).toEqual(stored)
  })

  test.each([
    {
      name: 'is unsigned',
      images: () => [unsigned.tagged],
      why: 'its images do not pass policy signed',
    },
    { name: 'is gone', images: () => [`${signed.tagged}-gone`], why: 'could not be resolved' },
    {
      name: 'is beside an unsigned tag',
      images: () => [signed.tagged, unsigned.tagged],
      why: 'its images do not pass policy signed',
    },
    {
      name: 'is beside an unsigned digest',
      images: () => [signed.tagged, unsigned.pinned],
      why: 'its images do not pass policy signed',
    },
    { name: 'has no registry', isDown: true, why: 'could not be resolved' },
    { name: 'fails another webhook', other: otherKey, why: 'its images do not pass policy second' },
    {
      name: 'fails a policy whose namespaces cannot be looked up',
      other: () => selecting(otherKey()),
      why: 'its images do not pass policy second',
    },
    {
      name: 'is an old violation of a ValidatingPolicy',
      other: () => validating("c.image.startsWith('mirror.')"),
      why: 'its images do not pass policy tags',
    },
  ])('a tag that $name stays, and the update is admitted', async (row) => {
    const { images = () => [signed.tagged], other } = row
    const engine = await createEngine([policy(), ...(other ? [other()] : [])])
    if (row.isDown) world.registry.failures.add({ kind: 'down' })
    const old = deployment(...images())
    const call = { ...LISTED, webhookSelects: true, webhooks: [['signed'], ['second']] }
    const result = await write(engine, restart(old), old, call)
    expect(result).toMatchObject({ spec: restart(old).spec, said: 'admitted' })
    expect(result.warnings[0]).toMatch(RegExp(`does not come back in an outage: .*${row.why}`))
  })

  test.each([
    { name: 'passes', other: () => validating("c.image != ''") },
    { name: 'only audits', other: () => validating('false', 'Audit') },
    { name: 'passes and selects by labels', other: () => selecting(validating("c.image != ''")) },
  ])('a tag is pinned beside a ValidatingPolicy that $name', async ({ other }) => {
    const old = deployment(signed.tagged)
    const call = { ...LISTED, webhookSelects: true }
    const { spec } = await write(await createEngine([policy(), other()]), restart(old), old, call)
    expect(spec).toEqual(restart(deployment(signed.pinned)).spec)
  })
})

test('a registry that hangs costs a restart half of its deadline, and no denial', async () => {
  const engine = await world.engine([policy()])
  world.registry.failures.add({ kind: 'stall' })
  allowTimeout(300)
  const old = deployment(signed.tagged)
  expect(await write(engine, restart(old), old, { ...LISTED, timeMs: 600 })).toMatchObject({
    spec: restart(old).spec,
    said: 'admitted',
    warnings: [expect.stringContaining('could not be verified in time')],
  })
})

test.each([
  { managers: ['helm'], stored: 'pinned', warns: [] },
  {
    managers: ['kubectl-create', 'flux'],
    stored: 'tagged',
    warns: ['kubectl-create and flux share'],
  },
] as const)(
  'a restart leaves an image of $managers $stored',
  async ({ managers, stored, warns }) => {
    const containers = { 'k:{"name":"app0"}': { 'f:image': {} } }
    const fieldsV1 = { 'f:spec': { 'f:template': { 'f:spec': { 'f:containers': containers } } } }
    const managedFields = managers.map((manager) => ({ manager, fieldsV1 }))
    const old = withMetadata(deployment(signed.tagged), { managedFields })
    expect(await write(await world.engine([policy()]), restart(old), old, LISTED)).toMatchObject({
      spec: restart(deployment(signed[stored])).spec,
      said: 'admitted',
      warnings: warns.map((text) => expect.stringContaining(text)),
    })
  },
)

const managedBy = (manager: string) => ({ managedFields: [{ manager }] })
const OWNER = { apiVersion: 'example.com/v1', kind: 'App', name: 'a', uid: 'a', controller: true }

test.each([
  { name: 'the cluster has no list', call: { pinsOldTags: false } },
  { name: 'the cluster has pin: pods', call: { pin: 'pods' } },
  { name: 'the cluster is in audit mode', call: { pin: 'nothing' } },
  { name: 'the workload asks for pin: pods', own: { annotations: { [PIN_ANNOTATION]: 'pods' } } },
  { name: 'a controller owns the workload', own: { ownerReferences: [OWNER] } },
  { name: 'Terraform sends the update', call: { by: 'Terraform' } },
  { name: "kubectl restarts Terraform's manifest", own: managedBy('Terraform') },
  { name: "kubectl restarts Terraform's typed resource", own: managedBy('HashiCorp') },
  { name: 'the policy does not pin', spec: '  validationConfigurations: {mutateDigest: false}' },
] as { name: string; call?: object; own?: JsonObject; spec?: string }[])(
  'a restart keeps the tag without a warning if $name',
  async ({ call, own = {}, spec }) => {
    const old = withMetadata(deployment(signed.tagged), own)
    const engine = await world.engine([policy({ spec })])
    expect(await write(engine, restart(old), old, { ...LISTED, ...call })).toMatchObject({
      spec: restart(old).spec,
      said: 'admitted',
      warnings: [],
    })
  },
)

test('a restart pins a workload that asks for it under pin: pods', async () => {
  const annotations = { [PIN_ANNOTATION]: 'workloads' }
  const old = withMetadata(deployment(signed.tagged), { annotations })
  const engine = await world.engine([policy()])
  const { spec } = await write(engine, restart(old), old, { ...LISTED, pin: 'pods' })
  expect(spec).toEqual(restart(deployment(signed.pinned)).spec)
})

test.each([
  {
    name: 'scales a Deployment',
    kind: 'Deployment',
    change: (old: JsonObject) => ({ ...old, spec: { ...objectAt(old, 'spec'), replicas: 3 } }),
  },
  {
    name: 'labels a Pod',
    kind: 'Pod',
    change: (old: JsonObject) => withMetadata(old, { labels: { a: 'b' } }),
  },
  { name: "changes a suspended Job's template", kind: 'Job', change: restart },
] as const)('an update that $name asks no registry, and pins nothing', async ({ kind, change }) => {
  const old = workload(kind, signed.tagged)
  const { spec } = await write(await world.engine([policy()]), change(old), old, LISTED)
  expect([spec, world.registry.requests.length]).toEqual([change(old).spec, 0])
})

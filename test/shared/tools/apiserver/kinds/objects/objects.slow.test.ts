import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { play } from '../../play.ts'
import { outcomeOf } from './objects-setup.ts'
import { type Edits, edited, sample } from './samples.ts'
import { TABLES } from './tables.ts'

describe.each(TABLES)('$topic', ({ rows }) => {
  test.each(rows)('$name', async (row) => {
    const { status, warnings, object } = await outcomeOf(row)
    if (row.refused)
      expect(status).toMatchObject({ code: 422, message: expect.stringContaining(row.refused) })
    else expect(status.message).toBe('')
    expect(warnings).toEqual((row.warns ?? []).map((text) => expect.stringContaining(text)))
    for (const [path, value] of Object.entries(row.has ?? {})) {
      if (value === null) expect(object).not.toHaveProperty(path)
      else expect(object).toHaveProperty(path, value)
    }
  })
})

function update(stored: JsonObject, edits: Edits, subresource?: string) {
  return play([], { operation: 'UPDATE', subresource, stored, object: edited(stored, edits) })
}

describe('what depends on the cluster', () => {
  const gated = { 'spec.hostnameOverride': 'shop' }

  test.each([
    ['@every 1h30m', ''],
    ['@every 1d', 'failed to parse duration'],
  ])('a schedule %s takes a duration of Go', async (schedule, message) => {
    const { status } = await outcomeOf({ of: 'cronJob', with: { 'spec.schedule': schedule } })
    expect(status.message).toEqual(message && expect.stringContaining(message))
  })

  const volume = (source: JsonObject) => ({ 'spec.volumes': [{ name: 'a', ...source }] })
  const fileKeyRef = { volumeName: 'a', path: 'env', key: 'A' }
  const fromFile = { 'spec.containers.0.env': [{ name: 'A', valueFrom: { fileKeyRef } }] }

  test.each<[Edits, string]>([
    [volume({ image: { reference: 'model' } }), ''],
    [volume({ image: {} }), 'image.reference: Required value'],
    [volume({ image: { reference: 'model', pullPolicy: 'Once' } }), 'Unsupported value: "Once"'],
    [{ ...gated, 'spec.hostNetwork': true }, 'may not be specified when hostNetwork is true'],
    [{ ...fromFile, ...volume({ emptyDir: {} }) }, ''],
    [{ ...fromFile, ...volume({ secret: { secretName: 'a' } }) }, 'must be of type emptyDir'],
    [{ 'spec.containers.0.restartPolicyRules': [{}] }, 'must specify restartPolicy'],
  ])('1.35 checks the fields that 1.34 drops: %j', async (edits, message) => {
    const { status } = await outcomeOf({ of: 'pod', with: edits }, 35)
    expect(status.message).toEqual(message && expect.stringContaining(message))
  })

  test.each([
    [34, { 'spec.grains': 2 }, 'undecided'],
    [36, { 'spec.grains': 2 }, 'refused'],
    [36, { 'spec.dust': 2 }, 'undecided'],
    [34, { 'spec.dust': 2.5 }, 'admitted'],
  ])('in 1.%i, %j under a maximum that overflows an int64 is %s', async (minor, edits, verdict) => {
    expect((await outcomeOf({ of: 'oven', with: edits }, minor)).verdict).toBe(verdict)
  })

  test('a dropped field is an assumption, until a version has its feature', async () => {
    expect((await outcomeOf({ of: 'pod', with: gated })).assumptions.join()).toContain(
      'HostnameOverride is off',
    )
    expect((await outcomeOf({ of: 'pod', with: gated }, 35)).object).toHaveProperty(
      'spec.hostnameOverride',
    )
  })

  test('a version without user namespaces masks /proc instead of refusing', async () => {
    const path = 'spec.containers.0.securityContext.procMount'
    const { object } = await outcomeOf(
      { of: 'pod', with: { 'spec.hostUsers': false, [path]: 'Unmasked' } },
      32,
    )
    expect(object).toHaveProperty(path, 'Default')
  })

  test('a stored object keeps the feature that it uses', async () => {
    const result = await update(
      edited(sample('pod', 'shop'), { ...gated, 'metadata.uid': 'one' }),
      {},
    )
    expect(result).toMatchObject({
      verdict: 'admitted',
      object: { spec: { hostnameOverride: 'shop' } },
    })
  })

  test.each([
    [31, { 'spec.containers.0.env': [{ name: '1st' }] }, 'must not start with a digit'],
    [33, { 'spec.containers.0.restartPolicy': 'Never' }, 'may not be set for non-init containers'],
  ])('1.%i still refuses %j', async (minor, edits, message) => {
    expect((await outcomeOf({ of: 'pod', with: edits }, minor)).status.message).toContain(message)
  })

  test('a node port is in the default range, unless the Service has it already', async () => {
    const object = edited(sample('loadBalancer', 'shop'), { 'spec.ports.0.nodePort': 80 })
    const { status, assumptions } = await play([], { object })
    expect(status.message).toContain('The range of valid ports is 30000-32767')
    expect(assumptions).toContain('the cluster has the default range of node ports')
    expect((await update(object, {})).verdict).toBe('admitted')
  })

  test.each([
    ['is taken by another Service', 'other', 30_080, 'provided port is already allocated'],
    ['is free beside that of another Service', 'other', 30_081, ''],
    ['is not taken by the Service itself', 'shop', 30_080, 'already exists'],
  ])('a node port %s', async (_, holder, port, message) => {
    const service = (name: string, nodePort: number) =>
      edited(sample('loadBalancer', name), { 'spec.ports.0.nodePort': nodePort })
    const { status } = await play([service(holder, 30_080)], { object: service('shop', port) })
    expect(status.message).toMatch(message || /^$/)
  })

  test.each([
    ['is taken by another Service', 30_080, 'NodePort 30080: provided port is already allocated'],
    ['is that of its own port', 30_082, 'NodePort 30082: provided port is already allocated'],
    ['is outside the range', 80, 'NodePort 80: provided port is not in the valid range'],
    ['is free', 30_081, ''],
  ])('the node port of a health check %s', async (_, port, message) => {
    const holder = edited(sample('loadBalancer', 'other'), { 'spec.ports.0.nodePort': 30_080 })
    const object = edited(sample('loadBalancer', 'shop'), {
      'spec.healthCheckNodePort': port,
      'spec.ports.0.nodePort': 30_082,
    })
    expect((await play([holder], { object })).status.message).toMatch(message || /^$/)
  })

  test('two Services do not draw the same node port', async () => {
    const first = await play([], { object: sample('loadBalancer', 'first') })
    const second = await play([first.object!], { object: sample('loadBalancer', 'second') })
    expect(second.verdict).toBe('admitted')
  })

  test.each([
    ['signingRequest', true],
    ['endpoints', false],
    ['serviceAccount', false],
    ['autoscaler', false],
  ])('that the sample %s is valid is an assumption: %s', async (of, isAssumed) => {
    const { assumptions } = await outcomeOf({ of })
    expect(assumptions.join().includes('is valid: only its metadata')).toBe(isAssumed)
  })

  const FORMAT = 'spec.versions.0.schema.openAPIV3Schema.properties.rolls.items.format'

  test.each([
    ['mac', 'a', true],
    ['email', 'Ada <ada@example.com>', true],
    ['email', 'ada@example.com', false],
  ])('that the %s %s is valid is an assumption: %s', async (format, text, isAssumed) => {
    const object = {
      apiVersion: 'bakery.example/v1',
      kind: 'Tray',
      metadata: { name: 'a' },
      rolls: [text],
    }
    const { assumptions } = await play([edited(sample('definition', ''), { [FORMAT]: format })], {
      object,
    })
    expect(assumptions.join().includes(`of the format ${format}`)).toBe(isAssumed)
  })

  test('a CRD with a default under an overflowing maximum loads, and its resources are undecided', async () => {
    const path = 'spec.versions.0.schema.openAPIV3Schema.properties.grains'
    const grains = { type: 'integer', maximum: 1e30, default: 1 }
    const definition = edited(sample('definition', ''), { [path]: grains })
    const object = { apiVersion: 'bakery.example/v1', kind: 'Tray', metadata: { name: 'a' } }
    expect((await play([definition], { object }, { minor: 34 })).verdict).toBe('undecided')
  })

  test('a dumped CRD may be older than structural schemas', async () => {
    const legacy = {
      'metadata.uid': 'one',
      'spec.preserveUnknownFields': true,
      'spec.versions.0.schema': null,
    }
    const object = { apiVersion: 'bakery.example/v1', kind: 'Tray', metadata: { name: 'a' } }
    expect((await play([edited(sample('definition', ''), legacy)], { object })).verdict).toBe(
      'admitted',
    )
  })

  test('an object that is being deleted takes no new finalizer', async () => {
    const stored = edited(sample('configMap', 'shop'), {
      'metadata.deletionTimestamp': '2025-01-01T00:00:00Z',
    })
    const { status } = await update(stored, { 'metadata.finalizers.1': 'example.com/late' })
    expect(status.message).toContain('found new finalizers []string{"example.com/late"}')
  })

  test.each([
    ['removed', { 'spec.ephemeralContainers': null }],
    ['changed', { 'spec.ephemeralContainers.0.image': 'b' }],
  ])('an ephemeral container may not be %s', async (verb, edits) => {
    const stored = edited(sample('pod', 'shop'), {
      'spec.ephemeralContainers': [{ name: 'a', image: 'a' }],
    })
    expect((await update(stored, edits, 'ephemeralcontainers')).status.message).toContain(
      `"a" may not be ${verb}`,
    )
  })
})

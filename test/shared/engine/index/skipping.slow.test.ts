import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderSignerPolicy } from '#cli/common/sample-policies/signer-policy.ts'
import type { JsonObject } from '#shared/json.ts'
import { createPolicyIndex } from '#shared/policy/analysis/create-index.ts'
import { getAnnotation, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { admit, callFor, patched, podWith, requestFor } from '#test/fakes/world.ts'
import { compile, startEngine } from './setup.ts'
import {
  acme,
  annotating,
  changeVendor,
  documents,
  isIndexed,
  listOutcomes,
  own,
  requiring,
  run,
  start,
  useImages,
  VENDORS,
  world,
} from './skipping-setup.ts'

useImages()

const readSeal = (object: JsonObject) =>
  Buffer.from(getAnnotation(object, SEAL_ANNOTATION)?.split('.')[2] ?? '', 'base64url').toString()
describe('a policy can be skipped', () => {
  test('as it is printed for an attestation, with a scope of its own', async () => {
    const text = renderSignerPolicy({
      comments: [],
      name: 'attested',
      action: 'Deny',
      scope: {
        matchConstraints: {
          ...VENDORS[0].spec.matchConstraints,
          namespaceSelector: { matchLabels: { a: 'b' } },
        },
        matchConditions: [
          { name: 'team', expression: 'namespaceObject.metadata.labels.team == "a"' },
        ],
      },
      globs: ['registry.test/acme/*'],
      attestors: [`    - ${JSON.stringify(VENDORS[0].spec.attestors[0])}`],
      attestations: [{ name: 'built', intoto: { type: 'https://slsa.dev/provenance/v1' } }],
      conditions: [
        'verifyAttestationSignatures(image, attestations.built, [attestors.publisher]) == 0',
      ],
      signer: 'its publisher',
    })
    expect(await isIndexed(parse(text))).toBe(true)
  })
})

describe("a Pod with the team's own image", () => {
  test('carries and logs the same, whatever vendors are trusted', async () => {
    const unproved = {
      ...changeVendor(requiring('object.kind == "Pod"')),
      metadata: { name: 'kind' },
    }
    const [alone, beside] = [await run([]), await run([...VENDORS, unproved])]
    expect(alone.outcomes).toEqual(['default-deny', 'shop'])
    expect(beside.mutated.patch).toEqual(alone.mutated.patch)
    expect(beside.events).toEqual(alone.events)
    expect(beside.mutated.record).toEqual(alone.mutated.record)
    expect(beside.validated.record).toEqual(alone.validated.record)
  })

  test('is told to a command with every policy that it passes, if that asks', async () => {
    const { events } = await run(VENDORS, { forCommand: { listsUnmatched: true } })
    expect(events).toHaveLength(VENDORS.length + 2)
  })

  test.each<[string, object, boolean]>([
    ['fails', requiring('images.containers.size() > 0'), false],
    ['adds an audit annotation', annotating('"always"'), true],
  ])('names a policy of other images that %s', async (_, spec, allowed) => {
    const { outcomes, events, validated } = await run([changeVendor(spec)])
    expect(validated.allowed).toBe(allowed)
    for (const names of [outcomes, events]) expect(names).toContain(VENDORS[0].metadata.name)
  })

  test('loads one policy of the other vendors', async () => {
    const index = await createPolicyIndex(
      await compile([...VENDORS, documents.signer('shop', 'release')]),
    )
    const loaded = new Set<string>()
    const groups = index.groups.map(({ members, ...group }) => ({
      ...group,
      members: members.map((each) => ({
        ...each,
        load: () => loaded.add(each.name) && each.load(),
      })),
    }))
    const engine = startEngine(world, { ...index, groups })
    const { validated } = await admit(engine, podWith([own.tagged]))
    expect([validated.allowed, [...loaded].sort()]).toEqual([
      true,
      ['shop', VENDORS[0].metadata.name],
    ])
  })

  test('needs no seal for a vendor that was added after mutate', async () => {
    const pod = podWith([own.tagged])
    const sealed = patched(pod, await (await start([], 'deny')).mutate(requestFor(pod), callFor()))
    const { validate } = await start(VENDORS, 'deny')
    expect((await validate(requestFor(sealed), callFor())).allowed).toBe(true)
    expect((await validate(requestFor(podWith([own.pinned])), callFor())).allowed).toBe(false)
  })

  test("loses the records and facts of a vendor's image that a later webhook has replaced", async () => {
    const { mutate } = await start([...VENDORS, documents.signer('acme', 'other')])
    const seal = async (pod: JsonObject) => patched(pod, await mutate(requestFor(pod), callFor()))
    const first = await seal(podWith([acme.tagged]))
    const second = await seal({ ...first, spec: podWith([own.tagged]).spec! })
    expect([first, second].map(listOutcomes)).toEqual([
      ['acme', 'default-deny'],
      ['default-deny', 'shop'],
    ])
    expect(readSeal(second)).not.toContain('acme')
  })
})

test('a Pod whose images no policy matches gets no annotation, and no seal is missed', async () => {
  const engine = startEngine(world, await compile(VENDORS), 'deny')
  const { mutated, validated } = await admit(engine, podWith([own.tagged]))
  expect([mutated.patch, validated.allowed, validated.record.seal]).toEqual([[], true, 'unused'])
})

test("a stranger is told of a skipped vendor's glob that nearly matches", async () => {
  const engine = startEngine(world, await compile([...VENDORS, documents.defaultDeny()]))
  const { status } = await engine.validate(
    requestFor(podWith(['registry.test/vendor-4/operater:1'])),
    callFor(),
  )
  expect(status?.message).toContain('registry.test/vendor-4/operator:* of policy signed-vendor-4')
})

test("an update that replaces a vendor's image reports that its policy passes, which ends a finding", async () => {
  const engine = startEngine(
    world,
    await compile([...VENDORS, documents.signer('shop', 'release')]),
  )
  const oldObject = podWith(['registry.test/vendor-4/operator:1'])
  const request = requestFor(podWith([own.pinned]), { operation: 'UPDATE', oldObject })
  const { applied } = await engine.validate(request, callFor())
  expect(applied?.().map(({ policy, status }) => `${policy} ${status}`)).toEqual([
    'shop pass',
    'signed-vendor-4-operator pass',
  ])
})

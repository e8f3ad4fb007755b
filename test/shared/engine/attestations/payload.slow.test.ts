import { describe, expect, test } from 'vitest'
import { type Attested, createAttestationLayer } from '#cli/emulators/publish/formats.ts'
import { attest, pushAttestationTag } from '#cli/emulators/publish/sign.ts'
import { admit, podWith, said } from '#test/fakes/world.ts'
import {
  attested,
  byKey,
  decide,
  image,
  only,
  PROVENANCE,
  policy,
  SLSA,
  useWorld,
  VULN,
  verdict,
  world,
} from './setup.ts'

useWorld()

const BUILDER = 'https://ci.example.com/builder'

/** Nobody can say whether this one signed: there is no KMS here. */
const UNKNOWN = {
  name: 'unknown',
  cosign: {
    key: { kms: 'awskms:///arn:aws:kms:eu-west-1:111122223333:alias/a' },
    ctlog: { insecureIgnoreTlog: true },
  },
}

describe('extractPayload', () => {
  const PAYLOAD = 'extractPayload(images.containers[0], attestations.slsa)'
  const COUNT =
    'verifyAttestationSignatures(images.containers[0], attestations.slsa, [attestors.release])'
  const builtBy = (id: string): Partial<Attested> => ({ predicate: { builder: { id } } })
  const NOT_BEFORE =
    'Policy built error: failed to evaluate policy: failed to get payload: intoto attestation payload cannot be fetch before verifying intoto attestation'

  test.each([
    { name: 'without a verification', expression: `${PAYLOAD}.predicate.runs == 3` },
    {
      name: 'before the verification',
      expression: `${PAYLOAD}.predicate.runs == 3 && ${COUNT} > 0`,
    },
    {
      name: 'after verifying another attestation',
      expression: `verifyAttestationSignatures(images.containers[0], attestations.vuln, [attestors.release]) == 0 && ${PAYLOAD}.predicate.runs == 3`,
    },
  ])('is an error $name', async ({ expression }) => {
    const one = await attested()
    const attestations = [
      { name: 'slsa', intoto: { type: SLSA } },
      { name: 'vuln', intoto: { type: VULN } },
    ]
    expect(await verdict(policy({ ...only(expression), attestations }), one)).toBe(NOT_BEFORE)
  })

  test('is an error after a verification that was rejected', async () => {
    const one = await attested({}, 'other')
    const found = await verdict(
      policy(only(`${COUNT} == 0 && ${PAYLOAD}.predicate.runs == 3`)),
      one,
    )
    expect(found.split(' | ')[0]).toBe(NOT_BEFORE)
  })

  test('waits for a verification that the earlier expression did not need', async () => {
    const one = await attested()
    const validations = [
      { expression: `${COUNT} > 0 || true` },
      { expression: `${PAYLOAD}.predicate.runs == 3` },
    ]
    expect(await verdict(policy({ validations }), one)).toBe('admitted')
  })

  test('works in variables, messages and audit annotations', async () => {
    const one = await attested()
    const spec = {
      variables: [
        { name: 'count', expression: COUNT },
        { name: 'payload', expression: PAYLOAD },
      ],
      auditAnnotations: [
        { key: 'builder', valueExpression: 'string(variables.payload.predicate.builder.id)' },
      ],
    }
    const expression = 'variables.count > 0 && variables.payload.predicate.runs == 3'
    const { validated } = await decide(policy({ ...only(expression), spec }), one)
    expect(said(validated)).toBe('admitted')
    expect(JSON.stringify(validated.auditAnnotations)).toContain(BUILDER)
  })

  describe('with several verified attestations', () => {
    test('is the last layer of the .att tag', async () => {
      const one = await image()
      const layers = await Promise.all(
        ['https://a.example.com', 'https://b.example.com', BUILDER].map((id) =>
          createAttestationLayer(one, world.signers.release, { ...PROVENANCE, ...builtBy(id) }),
        ),
      )
      await pushAttestationTag(one.target, one.digest, layers)
      expect(await verdict(policy(), one)).toBe('admitted')
      await pushAttestationTag(one.target, one.digest, layers.toReversed())
      expect(await verdict(policy(), one)).toMatch(
        /^Policy built failed: built elsewhere \(image \S+\); the image is in container c0$/,
      )
    })

    test('is the last bundle of the listing, before any layer', async () => {
      const one = await attested(builtBy('https://tag.example.com'))
      for (const id of ['https://a.example.com', BUILDER]) {
        const layout = 'dsse'
        await attest(one.target, one, world.signers.release, {
          ...PROVENANCE,
          ...builtBy(id),
          layout,
        })
      }
      expect(await verdict(policy(), one)).toBe('admitted')
    })

    test('is the last of more layers than are looked at', async () => {
      const one = await image()
      const old = { ...PROVENANCE, ...builtBy('https://old.example.com') }
      const before = await createAttestationLayer(one, world.signers.release, old)
      const ours = await createAttestationLayer(one, world.signers.release, PROVENANCE)
      await pushAttestationTag(one.target, one.digest, [...Array(1010).fill(before), ours])
      expect(await verdict(policy(), one)).toBe('admitted')
    })

    test('is the last that verifies, whoever attached others', async () => {
      const one = await image()
      const ours = await createAttestationLayer(one, world.signers.release, PROVENANCE)
      const evil = { ...PROVENANCE, ...builtBy('https://evil.example.com') }
      const theirs = await createAttestationLayer(one, world.signers.other, evil)
      await pushAttestationTag(one.target, one.digest, [theirs, ours, theirs, theirs, theirs])
      expect(await verdict(policy(), one)).toBe('admitted')
    })

    test('is an error while one that might take precedence cannot be read', async () => {
      const one = await image()
      const layers = await Promise.all(
        ['https://old.example.com', 'https://new.example.com'].map((id) =>
          createAttestationLayer(one, world.signers.release, { ...PROVENANCE, ...builtBy(id) }),
        ),
      )
      await pushAttestationTag(one.target, one.digest, layers)
      world.registry.failures.add({ kind: 'status', status: 500 }, { on: /\/referrers\// })
      const validations = [{ expression: `${COUNT} > 0` }, { expression: `${PAYLOAD} != null` }]
      expect(await verdict(policy({ validations }), one)).toMatch(
        /^Policy built error: registry \S+ is unavailable, so Countersign could not verify image \S+: the registry answered 500/,
      )
      expect(await verdict(policy(only(`${COUNT} > 0`)), one)).toBe('admitted')
    })

    test('is that of the attestor that was listed first', async () => {
      const one = await image()
      const layers = [
        await createAttestationLayer(one, world.signers.release, PROVENANCE),
        await createAttestationLayer(one, world.signers.audit, {
          ...PROVENANCE,
          ...builtBy('https://audit.example.com'),
        }),
      ]
      await pushAttestationTag(one.target, one.digest, layers)
      const text = (list: string, id: string) =>
        policy({
          attestors: [byKey('release'), byKey('audit')],
          ...only(
            `verifyAttestationSignatures(images.containers[0], attestations.slsa, [${list}]) == 2 && ${PAYLOAD}.predicate.builder.id == "${id}"`,
          ),
        })
      expect(await verdict(text('attestors.release, attestors.audit', BUILDER), one)).toBe(
        'admitted',
      )
      expect(
        await verdict(text('attestors.audit, attestors.release', 'https://audit.example.com'), one),
      ).toBe('admitted')
    })
  })

  test('is an error while an earlier attestor of the list is inconclusive, although another is verified', async () => {
    const one = await attested()
    const count = `verifyAttestationSignatures(images.containers[0], attestations.slsa, [attestors.unknown, attestors.release])`
    const attestors = [byKey('release'), UNKNOWN]
    expect(await verdict(policy({ attestors, ...only(`${count} > 0`) }), one)).toBe('admitted')
    const both = `${count} > 0 && ${PAYLOAD}.predicate.runs == 3`
    expect(await verdict(policy({ attestors, ...only(both) }), one)).toMatch(
      /^Policy built error: the key service is unavailable, so Countersign could not verify image \S+ for attestation slsa, attestor unknown: no KMS here/,
    )
    expect(await verdict(policy({ attestors, ...only(`${count} > 1`) }), one)).toMatch(
      /^Policy built error: .*attestor unknown: no KMS here/,
    )
  })
})

describe("an error in an attestation's payload", () => {
  const READS = 'extractPayload(i, attestations.slsa).predicate.builder.id != ""'
  const COUNTS = 'verifyAttestationSignatures(i, attestations.slsa, [attestors.release]) > 0'

  async function deny(expression: string) {
    const [good, bad] = [await attested(), await attested({ predicate: { runs: 1 } })]
    const engine = await world.engine([policy(only(expression))])
    const { validated } = await admit(engine, podWith([good.tagged, bad.tagged]))
    return { bad, message: validated.status?.message }
  }

  test.each([
    ['images', 'images.containers'],
    ["the object's containers", 'object.spec.containers.map(c, c.image)'],
  ])('names that image and attestation, in a policy that reads %s', async (_, list) => {
    const { bad, message } = await deny(`${list}.all(i, ${COUNTS} && ${READS})`)
    expect(message).toBe(
      `Policy built error: failed to evaluate policy: no such key: builder, in the payload of attestation slsa of image ${bad.pinned}`,
    )
  })

  test('names none if the error is about something else', async () => {
    const test = `${COUNTS} && has(extractPayload(i, attestations.slsa).predicate)`
    const { message } = await deny(`object.spec.none == '' && images.containers.all(i, ${test})`)
    expect(message).toBe('Policy built error: failed to evaluate policy: no such key: none')
  })
})

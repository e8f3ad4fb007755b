import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  createAttestation,
  envelopeBundle,
  toBundleReferrer,
} from '#cli/emulators/publish/formats.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { fromUtf8, utf8 } from '#shared/bytes.ts'
import type { JsonValue } from '#shared/json.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { openStage, type Stage } from '../setup.ts'
import { day, ours, VULN, verifyScans } from './setup.ts'

let stage: Stage
beforeAll(async () => {
  stage = await openStage()
})
afterAll(() => stage.close())

const [OLDER, NEWER] = ['2025-01-05T00:00:00Z', '2025-01-09T00:00:00Z']
const VSA = 'https://slsa.dev/verification_summary'
const PROVENANCE = 'https://slsa.dev/provenance'
const VULNS = 'https://in-toto.io/attestation/vulns'
const SPDX = 'https://spdx.dev/Document'
const CYCLONEDX = 'https://cyclonedx.org/bom'

/** A name, a predicate type, a predicate with this time, and how its JSON is rewritten. */
type Row = [string, string, (time: string) => JsonValue, ((json: string) => string)?]

/** Pushes the older attestation last, so that only its time can keep it from giving the payload. */
async function findWinner(...[, predicateType, createPredicate, rewrite = String]: Row) {
  const image = await stage.image()
  const statements = [NEWER, OLDER].map((time) => {
    const predicate = createPredicate(time)
    return rewrite(JSON.stringify(createAttestation(image, { predicateType, predicate })))
  })
  for (const statement of statements) {
    const bundle = await envelopeBundle(utf8(statement), ours)
    const referrer = toBundleReferrer(bundle, 'dsse', predicateType)
    await pushReferrer(stage.target, image.descriptor, referrer)
  }
  const attestation = { name: 'any', intoto: predicateType }
  const found = await verifyScans(stage, image, { attestation })
  if (found.status !== 'verified' || found.unread) return found
  return ['the newer', 'the last'][statements.indexOf(fromUtf8(found.payload.bytes!))]
}

const scanned = (time: JsonValue) => ({ scanStartedOn: day(1), scanFinishedOn: time })
const built = (time: string) => ({ metadata: { buildStartedOn: day(1), buildFinishedOn: time } })

/** The package comes first, and has a later time than either document. */
const graph = (...items: JsonValue[]) => ({
  '@graph': [
    { type: 'CreationInfo', '@id': '_:package', created: day(20) },
    { type: 'software_Package', creationInfo: '_:package' },
    ...items,
  ],
})

describe('an older attestation that is pushed last does not win', () => {
  // biome-ignore format: one row for each version of a specification
  testVariants<Row>([
    ["by the Timestamp of cosign's custom type", 'https://cosign.sigstore.dev/attestation/v1', (Timestamp) => ({ Data: '', Timestamp })],
    ["by the end of cosign's scan", VULN, (time) => ({ metadata: scanned(time) })],
    ["by the start of cosign's scan, whose type has no scheme", 'cosign.sigstore.dev/attestation/vuln/v1', (scanStartedOn) => ({ metadata: { scanStartedOn } })],
    ['by the end of a scan in vulns v0.1', `${VULNS}/v0.1`, (time) => ({ metadata: scanned(time) })],
    ['by the end of a scan in the protobuf of vulns v0.1', `${VULNS}/v0.1`, (time) => ({ scanMetadata: scanned(time) })],
    ['by the end of a scan in vulns v0.2', `${VULNS}/v0.2`, (time) => ({ metadata: scanned(time) })],
    ['by the end of a build in provenance v0.1', `${PROVENANCE}/v0.1`, built],
    ['by the end of a build in provenance v0.2', `${PROVENANCE}/v0.2`, built],
    ['by the start of a build in provenance v0.2', `${PROVENANCE}/v0.2`, (buildStartedOn) => ({ metadata: { buildStartedOn } })],
    ['by the end of a build in provenance v1', `${PROVENANCE}/v1`, (finishedOn) => ({ runDetails: { metadata: { startedOn: day(1), finishedOn } } })],
    ['by the start of a build in provenance v1', `${PROVENANCE}/v1`, (startedOn) => ({ runDetails: { metadata: { startedOn } } })],
    ['by time_verified in VSA v0.1', `${VSA}/v0.1`, (time) => ({ time_verified: time })],
    ['by time_verified in VSA v0.2', `${VSA}/v0.2`, (time) => ({ time_verified: time })],
    ['by the spelling of v1 in VSA v0.2', `${VSA}/v0.2`, (timeVerified) => ({ timeVerified })],
    ['by timeVerified in VSA v1', `${VSA}/v1`, (timeVerified) => ({ timeVerified })],
    ['by timeCreated in a Simple Verification Result', 'https://in-toto.io/attestation/svr/v0.2', (timeCreated) => ({ timeCreated })],
    ['by the creation of SPDX 2', `${SPDX}/v2.3`, (created) => ({ creationInfo: { created } })],
    ['by the creation of SPDX 2 as text', SPDX, (time) => `SPDXVersion: SPDX-2.3\r\nCreated: ${time}\r\n`],
    ['by the creation that an SPDX 3 document names', `${SPDX}/v3`, (created) => graph({ type: 'SpdxDocument', creationInfo: '_:own' }, { type: 'CreationInfo', '@id': '_:own', created })],
    ['by the creation that an indented SPDX 3 document holds', SPDX, (created) => graph({ type: 'SpdxDocument', creationInfo: { created } }), (json) => JSON.stringify(JSON.parse(json), null, 2)],
    ['by the timestamp of CycloneDX', `${CYCLONEDX}/v1.6`, (timestamp) => ({ metadata: { timestamp } })],
    ['by the last update of OpenVEX', 'https://openvex.dev/ns/v0.2.0', (time) => ({ timestamp: day(1), last_updated: time })],
    ['by the timestamp of OpenVEX', 'https://openvex.dev/ns', (timestamp) => ({ timestamp })],
    ['by a time in lower case', CYCLONEDX, (time) => ({ metadata: { timestamp: time.toLowerCase() } })],
    ['by a time whose zone is escaped', CYCLONEDX, (timestamp) => ({ metadata: { timestamp } }), (json) => json.replace(':00Z', ':00\\u002B01:00')],
  ], oneIn(4))('%s', async (...row) => {
    expect(await findWinner(...row)).toBe('the newer')
  })
})

describe('the order in the registry decides', () => {
  // biome-ignore format: one row for each case
  testVariants<Row>([
    ['for an unknown type', 'https://example.com/scan', (time) => ({ metadata: scanned(time) })],
    ['for a test result, which has no time', 'https://in-toto.io/attestation/test-result/v0.1', (timestamp) => ({ result: 'PASSED', timestamp })],
    ['for a time without a zone', VULN, (time) => ({ metadata: { scanFinishedOn: time.slice(0, -1) } })],
    ['for a time that is a number', VULN, (time) => ({ metadata: { scanFinishedOn: Date.parse(time) } })],
    ['for SPDX 3 without a document', `${SPDX}/v3`, (created) => graph({ type: 'CreationInfo', '@id': '_:own', created })],
    ['for SPDX 3 without any element', `${SPDX}/v3`, (name) => ({ name, '@graph': [] })],
    ['for SPDX in JSON whose comment looks like the text format', SPDX, (time) => ({ comment: `\nCreated: ${time}` })],
  ], oneIn(3))('%s', async (...row) => {
    expect(await findWinner(...row)).toBe('the last')
  })
})

test('the start of a scan counts if its end is the zero time of a reproducible build', async () => {
  const createPredicate = (scanStartedOn: string) => ({
    metadata: { scanStartedOn, scanFinishedOn: '1970-01-01T00:00:00Z' },
  })
  expect(await findWinner('', VULN, createPredicate)).toBe('the newer')
})

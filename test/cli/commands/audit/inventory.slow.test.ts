import { createHash, createPublicKey } from 'node:crypto'
import { expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { recordsOf } from '#test/fakes/served.ts'
import { type PushedImage, policyText } from '#test/fakes/world.ts'
import { streamOf } from '../report-logs.ts'
import { runs, type Setup, startAudits, WIDE_EXCEPTIONS } from './setup.ts'

const { world, run, signed, unsigned } = await startAudits(WIDE_EXCEPTIONS)
const legacy = await world.push('legacy', [])

const pod = (...images: PushedImage[]) => runningPod('web', images.map(runs))
const exception = (name: string, { reference }: PushedImage, expiresAt?: string) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name, namespace: 'shop' },
  spec: {
    policyRefs: [{ name: 'signed', kind: 'ImageValidatingPolicy' }],
    images: [`${reference}*`],
    expiresAt,
  },
})
const line = ({ tagged, digest }: PushedImage, state: string, why?: object) => ({
  image: tagged,
  digest,
  state,
  policies: why ? [{ policy: 'signed', ...why }] : [],
})
const spki = createPublicKey(world.keys.release).export({ type: 'spki', format: 'der' })
const FINGERPRINT = createHash('sha256').update(spki).digest('hex')
const BY_RELEASE = { signers: ['release'], identities: [`ECDSA P-256 key sha256:${FINGERPRINT}`] }
const END = '2099-01-01T00:00:00.000Z'
const GLASS = storedNamespace('urgent', { 'countersign.dev/break-glass': 'true' })
const inGlass = (image: PushedImage) => runningPod('shell', [runs(image)], { namespace: 'urgent' })

test.each<[string, object[], Setup, object[]]>([
  [
    'the signer of an image, after one that fails',
    [pod(signed, unsigned)],
    {},
    [line(unsigned, 'failing', {}), line(signed, 'verified', BY_RELEASE)],
  ],
  [
    'no image as verified in audit mode',
    [pod(signed)],
    { cluster: { mode: 'audit' } },
    [line(signed, 'onTrial', BY_RELEASE)],
  ],
  [
    "each image's own exception, and its end",
    [pod(legacy, unsigned)],
    { policies: [policyText(world.keys), exception('a', legacy, END), exception('b', unsigned)] },
    [
      line(legacy, 'exempt', { exceptions: ['shop/a'], exceptionEnds: { 'shop/a': END } }),
      line(unsigned, 'exempt', { exceptions: ['shop/b'], exceptionEnds: { 'shop/b': null } }),
    ],
  ],
  [
    'what the webhooks leave out',
    [runningPod('dns', [runs(unsigned)], { namespace: 'kube-system' })],
    {},
    [{ ...line(unsigned, 'excluded'), exclusion: 'namespace' }],
  ],
  [
    'a Pod that its labels leave out',
    [pod(unsigned)],
    {
      cluster: {
        webhooks: {
          objectSelector: { matchExpressions: [{ key: 'checked', operator: 'Exists' }] },
        },
      },
    },
    [{ state: 'excluded', exclusion: 'pod-labels' }],
  ],
  [
    'break-glass first',
    [pod(unsigned), GLASS, inGlass(legacy)],
    {},
    [{ ...line(legacy, 'excluded'), exclusion: 'break-glass' }, { state: 'failing' }],
  ],
  [
    'break-glass also for a blocked digest',
    [GLASS, inGlass(signed)],
    { policies: [printedBlock([signed.digest])] },
    [{ state: 'failing', exclusion: 'break-glass' }],
  ],
  [
    'a tag that has not started as unknown',
    [runningPod('web', [[signed.tagged, '']])],
    {},
    [{ state: 'unknown' }],
  ],
  [
    'a Pod once that has an image by tag and by digest',
    [runningPod('web', [runs(signed), [`${signed.tagged}@${signed.digest}`, '']])],
    {},
    [{ pods: 1 }],
  ],
  [
    'a blocked digest as failing, even where the webhooks leave it out',
    [runningPod('dns', [runs(signed)], { namespace: 'kube-system' })],
    { policies: [printedBlock([signed.digest])] },
    [line(signed, 'failing', { policy: 'block' })],
  ],
])('an inventory records %s', async (_, objects, setup, lines) => {
  const { out } = await run(objects, setup, '-o', 'inventory')
  const pods = objects.filter((each) => each !== GLASS)
  const last = { event: 'inventory-end', lines: lines.length, pods: pods.length }
  expect(recordsOf(out)).toMatchObject([...lines, last])
})

test('report reads it, and says that it is of a dump', async () => {
  const { out } = await run([pod(signed)], {}, '-o', 'inventory')
  const report = await countersign(['report', '--inventory', '-o', 'json', '-'], {
    input: streamOf(out),
  })
  expect(JSON.parse(report.out)).toMatchObject({
    images: [{ digest: signed.digest, state: 'verified' }],
    gaps: [{ type: 'dump' }],
  })
})

test('a what-if is no record', async () => {
  const ran = await run([], { proposed: [policyText(world.keys)] }, '-o', 'inventory')
  expect(ran).toMatchObject({ code: 2, out: '', err: expect.stringContaining('--policies') })
})

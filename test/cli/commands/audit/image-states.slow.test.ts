import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { pushWithFutureBundle } from '#test/fakes/future-bundle.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { type KeyName, type PushedImage, policyText } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { runs, type Setup, startAudits, WIDE_EXCEPTIONS } from './setup.ts'

const { world, run, audit } = await startAudits(WIDE_EXCEPTIONS)
const { host } = world.registry

const ours = await world.push('shop/api', ['release'])
const bare = await world.push('shop/bare', [])
const blocked = await world.push('vendor/blocked', ['other'])
const foreign = await world.push('vendor/hook', [])
const unreadable = await pushWithFutureBundle(world, 'shop/future')

const TRIAL = { validationActions: ['Audit'] }

function policy(name: string, test: string, spec: object = {}, key: KeyName = 'release') {
  const document = parse(policyText(world.keys, { name, attestors: [key] }))
  const expression = `(images.containers + images.ephemeralContainers).all(i, ${test})`
  const own = { validationConfigurations: { required: false }, validations: [{ expression }] }
  return { ...document, spec: { ...document.spec, ...own, ...spec } }
}
const SIGNED = 'verifyImageSignatures(i, [attestors.release]) > 0'
const signer = (spec: object = {}) =>
  policy('shop', SIGNED, { matchImageReferences: [{ glob: `${host}/shop/*` }], ...spec })
const blockList = (spec: object = {}) =>
  policy('block', 'verifyImageSignatures(i, [attestors.other]) == 0', spec, 'other')
const byName = (spec: object = {}) => policy('names', "!i.contains('/blocked')", spec)
const defaultDeny = (spec: object = {}) =>
  policy('default-deny', 'true', {
    attestors: [],
    validationConfigurations: { required: true, mutateDigest: false, verifyDigest: false },
    ...spec,
  })
const exception = (name: string, spec: object = {}) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name, namespace: 'shop' },
  spec: { policyRefs: [{ name, kind: 'ImageValidatingPolicy' }], ...spec },
})

const pod = (...images: PushedImage[]) => runningPod('web', images.map(runs))
const podIn = (namespace: string, image: PushedImage) => [
  storedNamespace(namespace),
  runningPod('other', [runs(image)], { namespace }),
]
const withSpec = (stored: JsonObject, spec: JsonObject) => ({
  ...stored,
  spec: { ...objectAt(stored, 'spec'), ...spec },
})
const IN_SHOP = { matchConditions: [{ name: 'shop', expression: "request.namespace == 'shop'" }] }

// The last column has the counts that are not zero, beside that of all images.
type Row = [name: string, objects: object[], setup: Setup | object[], counts: object]

async function expectCounts(...[, objects, setup, counts]: Row) {
  const { report } = await audit(objects, Array.isArray(setup) ? { policies: setup } : setup)
  const { images: _, ...found } = report.clusters[0]?.coverage ?? {}
  expect(Object.fromEntries(Object.entries(found).filter(([, count]) => count))).toEqual(counts)
}

describe('a running image', () => {
  testVariants<Row>(
    [
      ['is verified by its signer', [pod(ours)], [signer()], { verified: 1, denying: 1 }],
      [
        'fails without a signature, and is covered',
        [pod(bare)],
        [signer()],
        { failing: 1, denying: 1 },
      ],
      [
        'is unknown if its signature cannot be read',
        [pod(unreadable)],
        [signer()],
        { unknown: 1, denying: 1 },
      ],
      [
        'is unknown before it has started',
        [runningPod('web', [[ours.tagged, '']])],
        [signer()],
        { unknown: 1, denying: 1 },
      ],
      ['is unchecked if no policy matches it', [pod(foreign)], [signer()], { unchecked: 1 }],
      [
        'is unchecked if it only passes a block list',
        [pod(foreign)],
        [blockList()],
        { unchecked: 1 },
      ],
      ['is unchecked if only its name passes', [pod(ours)], [byName()], { unchecked: 1 }],
      [
        'is unchecked if a block list on trial passes it',
        [pod(foreign)],
        [blockList(TRIAL)],
        { unchecked: 1 },
      ],
      [
        'is not covered by a block list that it fails',
        [pod(blocked)],
        [blockList()],
        { failing: 1 },
      ],
      [
        'is not covered by a block list that cannot tell',
        [pod(unreadable)],
        [policy('block', SIGNED.replace('>', '=='))],
        { unknown: 1 },
      ],
      [
        'is on trial if its signer does not deny',
        [pod(ours)],
        [signer(TRIAL), byName()],
        { onTrial: 1, auditing: 1 },
      ],
      [
        'is on trial in audit mode',
        [pod(ours)],
        { policies: [signer()], cluster: { mode: 'audit' } },
        { onTrial: 1, auditing: 1 },
      ],
      [
        'is verified in a what-if for that cluster',
        [pod(ours)],
        { proposed: [signer()], cluster: { mode: 'audit' } },
        { verified: 1, denying: 1 },
      ],
      [
        'fails a default-deny policy on trial',
        [pod(foreign)],
        [signer(), defaultDeny(TRIAL)],
        { failing: 1, auditing: 1 },
      ],
      [
        'is unknown, and covered, if the key of its signer cannot be read from the cluster',
        [pod(ours)],
        {
          policies: [
            signer({
              attestors: [
                {
                  name: 'release',
                  cosign: {
                    key: {
                      expression: "resource.Get('v1', 'configmaps', 'keys', 'shop').data.pem",
                    },
                    ctlog: { insecureIgnoreTlog: true },
                  },
                },
              ],
            }),
          ],
          cluster: { api: { server: 'https://api.shop.test', tokenEnv: 'KUBE_TOKEN' } },
        },
        { unknown: 1, denying: 1 },
      ],
      [
        'is unknown under default deny if its signer cannot tell',
        [pod(unreadable)],
        [signer(), defaultDeny()],
        { unknown: 1, denying: 1 },
      ],
      [
        'is on trial if its signer and default deny both are',
        [pod(ours)],
        [signer(TRIAL), defaultDeny(TRIAL)],
        { onTrial: 1, auditing: 1 },
      ],
      [
        'is verified beside default deny on trial',
        [pod(ours)],
        [signer(), defaultDeny(TRIAL)],
        { verified: 1, denying: 1 },
      ],
      [
        'fails default deny while its signer is on trial',
        [pod(ours)],
        [signer(TRIAL), defaultDeny()],
        { failing: 1, denying: 1 },
      ],
      [
        'is excluded in a system namespace',
        podIn('kube-system', ours),
        [signer()],
        { excluded: 1 },
      ],
      [
        'is verified by a policy that leaves the verdict to `required`',
        [pod(ours)],
        [
          policy('any', SIGNED.replace('>', '>='), {
            validationConfigurations: { required: true },
          }),
        ],
        { verified: 1, denying: 1 },
      ],
    ],
    oneIn(3),
  )('%s', expectCounts)
})

describe('under an exception, an image', () => {
  const only = (image: PushedImage) => ({ images: [image.tagged] })

  testVariants<Row>(
    [
      [
        'is exempt from its signer',
        [pod(ours, bare)],
        [signer(), exception('shop', only(bare))],
        { verified: 1, exempt: 1, denying: 1 },
      ],
      [
        'is exempt with its whole Pod, unless the policy does not match it',
        [pod(bare, foreign)],
        [signer(), exception('shop')],
        { exempt: 1, unchecked: 1 },
      ],
      [
        'is exempt even if it is signed, since it would pass unsigned',
        [pod(ours)],
        [signer(), exception('shop')],
        { exempt: 1 },
      ],
      [
        'is unchecked if it is exempt from a block list',
        [pod(blocked)],
        [blockList(), exception('block', only(blocked))],
        { unchecked: 1 },
      ],
      [
        'is exempt from default deny, unless a signer verifies it',
        [pod(ours, foreign)],
        [signer(), defaultDeny(), exception('default-deny')],
        { verified: 1, exempt: 1, denying: 1 },
      ],
      [
        'is exempt by a value that the exception allows',
        [pod(bare)],
        [
          policy('shop', `'any' in exceptions.allowedValues || ${SIGNED}`),
          exception('shop', { allowedValues: ['any'] }),
        ],
        { exempt: 1 },
      ],
      [
        'fails once the exception has expired',
        [pod(bare)],
        [signer(), exception('shop', { expiresAt: '2020-01-01T00:00:00Z' })],
        { failing: 1, denying: 1 },
      ],
    ],
    oneIn(3),
  )('%s', expectCounts)
})

describe('an image keeps its state beside one that', () => {
  const volumes = {
    images: [{ name: 'volumes', expression: 'object.spec.volumes.map(v, v.image.reference)' }],
    validations: [{ expression: `(images.containers + images.volumes).all(i, ${SIGNED})` }],
  }

  testVariants<Row>(
    [
      ['lacks a signature', [pod(bare, ours)], [signer()], { verified: 1, failing: 1, denying: 2 }],
      [
        'cannot be verified',
        [pod(unreadable, ours)],
        [signer()],
        { verified: 1, unknown: 1, denying: 2 },
      ],
      [
        'is blocked',
        [pod(blocked, ours, foreign)],
        [signer(), blockList()],
        { verified: 1, failing: 1, unchecked: 1, denying: 1 },
      ],
      [
        'has a forbidden name',
        [pod(blocked, ours)],
        [signer(), byName()],
        { verified: 1, failing: 1, denying: 1 },
      ],
      [
        'has no known signer',
        [pod(foreign, ours)],
        [signer(), defaultDeny()],
        { verified: 1, failing: 1, denying: 2 },
      ],
      [
        'cannot be verified under default deny',
        [pod(unreadable, ours, foreign)],
        [signer(), defaultDeny()],
        { verified: 1, unknown: 1, failing: 1, denying: 3 },
      ],
      [
        'is an unsigned image volume',
        [withSpec(pod(ours), { volumes: [{ name: 'data', image: { reference: bare.pinned } }] })],
        [signer(volumes)],
        { verified: 1, denying: 1 },
      ],
      [
        'is an unsigned debug container',
        [withSpec(pod(ours), { ephemeralContainers: [{ name: 'debug', image: bare.pinned }] })],
        [signer()],
        { verified: 1, failing: 1, denying: 2 },
      ],
    ],
    oneIn(3),
  )('%s', expectCounts)
})

describe('an image in several Pods has the worse state, of verified and', () => {
  const both = [pod(ours), ...podIn('lab', ours)]
  const elsewhere = { matchConditions: [{ name: 'lab', expression: "request.namespace == 'lab'" }] }

  test.each<Row>([
    [
      'on trial',
      both,
      [signer(IN_SHOP), policy('all', SIGNED, TRIAL)],
      { onTrial: 1, auditing: 1 },
    ],
    ['exempt', both, [signer(), exception('shop', IN_SHOP)], { exempt: 1 }],
    ['excluded', [pod(ours), ...podIn('kube-system', ours)], [signer()], { excluded: 1 }],
    [
      'excluded and unchecked',
      [...both, ...podIn('kube-system', ours)],
      [signer(IN_SHOP)],
      { unchecked: 1 },
    ],
    ['failing', both, [signer(), policy('none', 'false', elsewhere)], { failing: 1, denying: 1 }],
  ])('%s', expectCounts)
})

describe('unchecked images', () => {
  const second = `${foreign.reference}@${foreign.digest}`
  const PODS = [pod(ours, foreign), runningPod('next', [[second, second]])]
  const setup = { policies: [signer(), byName()] }

  test.each([
    [
      'text',
      '3 running images: 1 verified, 2 unchecked\n',
      `    ${foreign.reference} (2 images)\n`,
    ],
    [
      'csv',
      ',coverage,,,"3 running images: 1 verified, 2 unchecked"',
      `${foreign.pinned} ${second}`,
    ],
    ['html', '<b>2</b> unchecked', `${foreign.reference} <span`, '<h2>No findings</h2>'],
  ])('are counted and named in %s, and change no exit code', async (format, ...texts) => {
    const { code, out } = await run(PODS, setup, '-o', format)
    for (const text of texts) expect(out).toContain(text)
    expect(code).toBe(0)
  })

  test('are listed by repository in JSON', async () => {
    expect((await audit(PODS, setup)).report.clusters[0]?.uncheckedImages).toEqual([
      { repository: foreign.reference, images: [foreign.pinned, second] },
    ])
  })

  test('are not mentioned if there are none', async () => {
    expect((await run([pod(ours)], setup)).out).not.toContain('unchecked')
  })
})

import { describe, expect, test } from 'vitest'
import { SIGNER_ANNOTATION } from '#shared/policy/default-deny.ts'
import {
  define,
  IMAGE,
  POD,
  readPolicy,
  runIn,
  SCANNER,
  WAYS,
  WITH_REGISTRY,
} from './no-config-setup.ts'

const forbidding = (glob = '*') =>
  define('ImageValidatingPolicy', 'forbidden', {
    matchImageReferences: [{ glob }],
    attestors: [],
    validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
    validations: [{ expression: 'images.containers.size() == 0' }],
  })

const exception = (images: string[], namespace = 'default') => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'waiver', namespace },
  spec: {
    policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'forbidden' }],
    images,
    ...(namespace === 'default' && {
      matchConditions: [{ name: 'own', expression: "request.namespace == 'default'" }],
    }),
  },
})

describe.each(Object.entries(WAYS))('%s', (_, run) => {
  test.each<[string, object[], number, string]>([
    ['denies an image that no exception lists', [forbidding(), exception(['other:1'])], 1, ''],
    ["applies another namespace's exception", [forbidding(), exception([IMAGE], 'kyverno')], 0, ''],
    ['refuses a policy with a variable', [forbidding(`\${REGISTRY}/*`)], 2, 'does not fill in'],
  ])('%s', async (_, policies, code, says) => {
    expect(await run(policies, POD)).toMatchObject({ code, said: expect.stringContaining(says) })
  })

  test('refuses an exception whose last image was deleted', async () => {
    const { code, said } = await run([forbidding(), exception([])], POD)
    expect([code, said]).toEqual([expect.toBeOneOf([1, 2]), expect.stringContaining('spec.images')])
  })
})

describe.each(['scan app.yaml --policies policies', 'simulate -f app.yaml policies'])(
  '%s',
  (line) => {
    test.each([
      ['takes the exception that a kustomization lists', ['all.yaml', 'waiver.yaml'], 0],
      ['refuses a folder whose kustomization leaves an exception out', ['all.yaml'], 2],
    ])('%s', async (_, resources, code) => {
      const files = {
        'app.yaml': [POD],
        'policies/all.yaml': [forbidding()],
        'policies/waiver.yaml': [exception([IMAGE])],
        'policies/kustomization.yaml': JSON.stringify({ resources }),
      }
      expect(await runIn(files, line)).toMatchObject({ code })
    })
  },
)

const DEFAULT_DENY = readPolicy('default-deny')
const ANNOTATED = {
  ...SCANNER,
  metadata: { name: 'scanned', annotations: { [SIGNER_ANNOTATION]: 'scan' } },
}

describe.each(Object.entries(WITH_REGISTRY))('default deny in %s', (_, run) => {
  test.each([
    ['fails an image that has only a scan', SCANNER, 1],
    ['counts an attestation that the annotation lists', ANNOTATED, 0],
  ])('%s', async (_, policy, code) => {
    expect(await run([DEFAULT_DENY, policy], POD)).toMatchObject({ code })
  })
})

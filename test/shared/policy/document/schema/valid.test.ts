import { describe, expect, test } from 'vitest'
import { load, PEM, POD_RULE, policyDocument } from '../../documents.ts'
import { CERTS, IDENTITY, keyless, ROOT } from './setup.ts'

describe('a document that is right', () => {
  test('with certificates of the Notary Project checks their revocation', async () => {
    const attestors = [{ name: 'a', notary: { certs: CERTS, tsaCerts: CERTS } }]
    const { policies, errors, warnings } = await load([policyDocument({ attestors })])
    expect(errors).toEqual([])
    expect(policies[0]!.attestors).toEqual([
      {
        kind: 'notary',
        fromConfig: { revocation: true },
        name: 'a',
        certs: CERTS.value,
        tsaCerts: CERTS.value,
        revocation: 'strict',
        hash: expect.stringMatching(/^[0-9a-f]{64}$/),
      },
    ])
    expect(warnings).toEqual([])
  })

  test('has its defaults', async () => {
    const { policies, errors, warnings } = await load([policyDocument()])
    expect(errors).toEqual([])
    expect(warnings).toEqual([])
    const { hash, ...policy } = policies[0]!
    expect(hash).toMatch(/^[0-9a-f]{64}$/)
    expect(policy).toMatchObject({
      kind: 'ImageValidatingPolicy',
      apiVersion: 'policies.kyverno.io/v1',
      name: 'must-sign',
      source: '0.json:1',
      failurePolicy: 'Fail',
      validationActions: ['Deny'],
      matchConstraints: { resourceRules: [POD_RULE], excludeResourceRules: [] },
      matchConditions: [],
      matchImageReferences: [],
      images: [{ name: 'imageVolumes', isBuiltIn: true }],
      variables: [],
      validations: [{ expression: { source: 'true', type: 'bool' } }],
      auditAnnotations: [],
      mutateDigest: true,
      verifyDigest: true,
      required: true,
    })
    expect(policy.attestors).toEqual([
      {
        kind: 'cosign-key',
        name: 'release',
        key: { data: PEM },
        hash: expect.stringMatching(/^[0-9a-f]{64}$/),
      },
    ])
  })

  test('with an attestor of identities', async () => {
    const { policies, errors } = await load([
      policyDocument(keyless({ identities: [{ ...IDENTITY, subjectRegExp: '' }] })),
    ])
    expect(errors).toEqual([])
    expect(policies[0]?.attestors).toEqual([
      {
        kind: 'cosign-keyless',
        fromConfig: {},
        name: 'a',
        identities: [IDENTITY],
        trust: { root: ROOT },
        hash: expect.stringMatching(/^[0-9a-f]{64}$/),
      },
    ])
    const [other] = (
      await load([policyDocument(keyless({ identities: [{ ...IDENTITY, issuer: 'x' }] }))])
    ).policies
    expect(other?.attestors[0]?.hash).not.toBe(policies[0]?.attestors[0]?.hash)
    expect(other?.hash).not.toBe(policies[0]?.hash)
  })

  test.each(['v1', 'v1beta1', 'v1alpha1'])('of version %s', async (version) => {
    const { policies } = await load([
      { ...policyDocument(), apiVersion: `policies.kyverno.io/${version}` },
    ])
    expect(policies.map(({ apiVersion }) => apiVersion)).toEqual([`policies.kyverno.io/${version}`])
  })

  test('null and empty say the same as nothing', async () => {
    const { policies, errors } = await load([
      policyDocument({
        attestations: [],
        auditAnnotations: null,
        autogen: { podControllers: { controllers: [] } },
        evaluation: { mode: '', admission: null },
        images: null,
        validationActions: [],
        validationConfigurations: { mutateDigest: null, required: false },
        attestors: [
          {
            name: 'a',
            cosign: {
              key: { data: PEM, kms: '', hashAlgorithm: '' },
              annotations: {},
              source: null,
              ctlog: { insecureIgnoreTlog: true, insecureIgnoreSCT: true, url: '' },
            },
          },
        ],
      }),
    ])
    expect(errors).toEqual([])
    expect(policies[0]).toMatchObject({
      validationActions: ['Deny'],
      mutateDigest: true,
      verifyDigest: true,
      required: false,
    })
  })

  test('keeps what was written', async () => {
    const matchConstraints = {
      resourceRules: [{ ...POD_RULE, scope: 'Namespaced', resourceNames: ['a'] }],
      excludeResourceRules: [{ ...POD_RULE, operations: ['UPDATE'] }],
      objectSelector: {
        matchLabels: { 'app.test/x': 'y' },
        matchExpressions: [{ key: 'a', operator: 'NotIn', values: ['b'] }],
      },
      namespaceSelector: {
        matchExpressions: [
          { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['kube-system'] },
        ],
      },
      matchPolicy: 'Exact',
    }
    const { policies, errors } = await load([
      policyDocument({
        matchConstraints,
        failurePolicy: 'Ignore',
        validationActions: ['Deny', 'Warn'],
        webhookConfiguration: { timeoutSeconds: 20 },
        matchImageReferences: [{ glob: 'a/*' }, { expression: 'ref.startsWith("b/")' }],
        validations: [
          { expression: 'true', message: 'm', messageExpression: '"n"', reason: 'Forbidden' },
        ],
        auditAnnotations: [{ key: 'k', valueExpression: '"v"' }],
      }),
    ])
    expect(errors).toEqual([])
    expect(policies[0]).toMatchObject({
      matchConstraints,
      failurePolicy: 'Ignore',
      validationActions: ['Deny', 'Warn'],
      timeoutSeconds: 20,
      matchImageReferences: [
        { glob: 'a/*' },
        { expression: { source: 'ref.startsWith("b/")', type: 'bool' } },
      ],
      validations: [{ message: 'm', messageExpression: { source: '"n"', type: 'string' } }],
      auditAnnotations: [{ key: 'k', valueExpression: { source: '"v"', type: 'string' } }],
    })
  })
})

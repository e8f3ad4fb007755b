import { describe, expect, test } from 'vitest'
import { load, PEM, policyDocument, said } from '../../documents.ts'

describe('what is not supported is refused, never ignored', () => {
  const KEY = { data: PEM }
  const cosign = (fields: object) => ({
    attestors: [
      { name: 'a', cosign: { key: KEY, ctlog: { insecureIgnoreTlog: true }, ...fields } },
    ],
  })
  const at = (field: string) => `spec.attestors[0].cosign.${field}`

  test.each<{ spec: object; path: string; message: string }>([
    {
      spec: cosign({ tuf: { root: { path: '/root.json' } } }),
      path: at('tuf.root.path'),
      message: 'functions cannot read files; name the TUF root in the config, or set root.data',
    },
    {
      spec: cosign({ key: { ...KEY, hashAlgorithm: 'sha224' } }),
      path: at('key.hashAlgorithm'),
      message: 'sha224 is not supported: WebCrypto does not have it',
    },
    {
      spec: cosign({ key: { kms: 'pkcs11://token' } }),
      path: at('key.kms'),
      message:
        'KMS reference pkcs11://…: hardware tokens are not supported; put the public key into cosign.key.data as PEM',
    },
    {
      spec: { evaluation: { mode: 'JSON' } },
      path: 'spec.evaluation.mode',
      message:
        'evaluation mode "JSON" is for files, not admission requests: only `countersign test` runs this policy',
    },
    {
      spec: { evaluation: { mode: 'Envoy' } },
      path: 'spec.evaluation.mode',
      message: 'Unsupported value: "Envoy": supported values: "Kubernetes", "JSON"',
    },
  ])('$path: $message', async ({ spec, path, message }) => {
    const { policies, errors } = await load([policyDocument(spec)], { kmsRegion: 'eu-west-1' })
    expect(policies).toEqual([])
    expect(said(errors)).toEqual([{ code: 'POLICY_UNSUPPORTED', path, message }])
  })

  test('a version that is not served', async () => {
    const { errors } = await load([{ ...policyDocument(), apiVersion: 'policies.kyverno.io/v2' }])
    expect(said(errors)).toEqual([
      {
        code: 'POLICY_UNSUPPORTED',
        path: 'apiVersion',
        message:
          'Unsupported value: "policies.kyverno.io/v2": supported values: "policies.kyverno.io/v1", "policies.kyverno.io/v1beta1", "policies.kyverno.io/v1alpha1"',
      },
    ])
  })
})

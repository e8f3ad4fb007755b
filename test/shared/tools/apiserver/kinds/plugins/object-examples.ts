import type { JsonObject } from '#shared/json.ts'
import { claim, type Examples, manifest, merge } from '../../examples.ts'

const MASTERS_REQUEST =
  'MIGYMEwCAQAwGTEXMBUGA1UECgwOc3lzdGVtOm1hc3RlcnMwKjAFBgMrZXADIQDWd4fb/lVhquobKiseHvp32EKk3zJtIA2r/x3bqmom46AAMAUGAytlcANBAJvc445Hl+w4Re4B2n/wJqlhwATnFH9Oh7lpsJxQ+7B9Tz2wZOtOQGEx6JbfyL0ZHAP6q2C54FmUSUSj63zf7wg='
const DEV_REQUEST =
  'MIGNMEECAQAwDjEMMAoGA1UECgwDZGV2MCowBQYDK2VwAyEAzyUUoFqychBoN3thi0AehGvMIMEw/lWowXjR2AtHe7SgADAFBgMrZXADQQAO8/O57oBDrlKf/qRJlWtCaG0zULkscwosVoc/Cbz63tDATEOGF2ccaV7KWi1mRxGgFbhPf7LSXw7PE6j8+VoE'

function signingRequest(base64: string, signerName = 'kubernetes.io/kube-apiserver-client') {
  const request = btoa(
    `-----BEGIN CERTIFICATE REQUEST-----\n${base64}\n-----END CERTIFICATE REQUEST-----\n`,
  )
  return manifest('certificates.k8s.io/v1 CertificateSigningRequest', 'login', {
    spec: { request, signerName, usages: ['client auth'] },
  })
}

const ingress = (annotations: JsonObject = {}) =>
  manifest(
    'networking.k8s.io/v1 Ingress',
    'web',
    { spec: { rules: [{ host: 'web.test' }] } },
    { annotations },
  )
const EDGE = manifest(
  'networking.k8s.io/v1 IngressClass',
  'edge',
  { spec: { controller: 'example.com/edge' } },
  { annotations: { 'ingressclass.kubernetes.io/is-default-class': 'true' } },
)
const DISK = manifest(
  'storage.k8s.io/v1 StorageClass',
  'disk',
  { provisioner: 'example.com/disk' },
  { annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
)
const GROWTH = {
  stored: { ...claim('1Gi', { storageClassName: 'disk' }), status: { phase: 'Bound' } },
  patch: merge({ spec: { resources: { requests: { storage: '2Gi' } } } }),
}

export const OBJECT_EXAMPLES: Examples = {
  NamespaceLifecycle: [
    {
      name: 'the namespace has to exist',
      namespace: 'nowhere',
      object: claim('1Gi'),
      refusal: 'namespaces "nowhere" not found',
    },
    {
      name: 'nothing is created in one that is terminating',
      namespace: 'leaving',
      given: [
        manifest('v1 Namespace', 'leaving', {}, { deletionTimestamp: '2025-01-01T00:00:00Z' }),
      ],
      object: claim('1Gi'),
      refusal: 'unable to create new content in namespace leaving because it is being terminated',
    },
  ],
  TaintNodesByCondition: [
    {
      name: 'a new Node is not ready',
      object: manifest('v1 Node', 'n', {
        spec: { taints: [{ key: 'gpu', effect: 'NoSchedule' }] },
      }),
      fields: { 'spec.taints.key': ['gpu', 'node.kubernetes.io/not-ready'] },
    },
  ],
  'default classes': [
    {
      name: 'a claim gets the default class',
      given: [DISK],
      object: claim('1Gi'),
      fields: { 'spec.storageClassName': 'disk' },
    },
    {
      name: 'the empty class is a choice',
      given: [DISK],
      object: claim('1Gi', { storageClassName: '' }),
      fields: { 'spec.storageClassName': '' },
    },
    {
      name: 'an Ingress gets the default class',
      given: [EDGE],
      object: ingress(),
      fields: { 'spec.ingressClassName': 'edge' },
    },
    {
      name: 'the old annotation is a choice',
      given: [EDGE],
      object: ingress({ 'kubernetes.io/ingress.class': 'other' }),
      warnings: [
        'annotation "kubernetes.io/ingress.class" is deprecated, please use \'spec.ingressClassName\' instead',
      ],
      fields: { 'spec.ingressClassName': undefined },
    },
  ],
  StorageObjectInUseProtection: [
    {
      name: 'a claim gets its finalizer last',
      object: claim('1Gi', {}, { finalizers: ['example.com/hold'] }),
      fields: { 'metadata.finalizers': ['example.com/hold', 'kubernetes.io/pvc-protection'] },
    },
    {
      name: 'an attributes class gets one too',
      object: manifest('storage.k8s.io/v1 VolumeAttributesClass', 'fast', {
        driverName: 'disk',
        parameters: { iops: '1' },
      }),
      fields: { 'metadata.finalizers': ['kubernetes.io/vac-protection'] },
    },
  ],
  PersistentVolumeClaimResize: [
    {
      name: 'a claim grows if its class allows it',
      given: [{ ...DISK, allowVolumeExpansion: true }],
      ...GROWTH,
    },
    {
      name: 'a claim without a class cannot grow',
      ...GROWTH,
      stored: { ...claim('1Gi', { storageClassName: '' }), status: { phase: 'Bound' } },
      refusal:
        'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize',
    },
    {
      name: 'by default a class does not allow it',
      given: [DISK],
      ...GROWTH,
      refusal:
        'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize',
    },
  ],
  CertificateSubjectRestriction: [
    {
      name: 'no client certificate is for system:masters',
      object: signingRequest(MASTERS_REQUEST),
      refusal:
        'use of kubernetes.io/kube-apiserver-client signer with system:masters group is not allowed',
    },
    { name: 'another group passes', object: signingRequest(DEV_REQUEST) },
    { name: 'another signer passes', object: signingRequest(MASTERS_REQUEST, 'example.com/ca') },
  ],
}

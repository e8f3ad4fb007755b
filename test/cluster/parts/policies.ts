/** What the policies of the suite say of an image without their signature. */
export const UNSIGNED = 'an image is not signed by the team'

/** A denial by the policy `signed` itself, as kubectl and events show it. */
export const DENIED = `denied the request: Policy signed failed: ${UNSIGNED}`

/** Constraints that match these operations on resources of the core group. */
export function matching(resources: string[], operations = ['CREATE', 'UPDATE']): object {
  return { resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations, resources }] }
}

/** The attestors of a policy that trusts one key: `{ data }` or `{ kms }`. */
export function trusting(key: object): object[] {
  return [{ name: 'team', cosign: { key, ctlog: { insecureIgnoreTlog: true } } }]
}

/** A policy that wants all images of Pods, and so of their controllers, signed. A name like `shop/signed` makes it a namespaced one. */
export function signedPolicy(key: string, spec: object): object {
  const [name, namespace] = key.split('/').reverse()
  const images = '(images.containers + images.initContainers + images.ephemeralContainers)'
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: `${namespace === undefined ? '' : 'Namespaced'}ImageValidatingPolicy`,
    metadata: { name, namespace },
    spec: {
      matchConstraints: matching(['pods']),
      validations: [
        {
          expression: `${images}.all(image, verifyImageSignatures(image, [attestors.team]) > 0)`,
          message: UNSIGNED,
        },
      ],
      ...spec,
    },
  }
}

/** A policy that admits only what a signer's policy has verified. */
export const DEFAULT_DENY = signedPolicy('default-deny', {
  matchImageReferences: [{ glob: '*' }],
  attestors: [],
  validations: [{ expression: 'true' }],
  validationConfigurations: { required: true, mutateDigest: false, verifyDigest: false },
})

/** An exception from the policy `signed`. */
export function exception(name: string, spec: object): object {
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace: 'default' },
    spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }], ...spec },
  }
}

/** The config's `exceptions` that let the exceptions in the namespace `default` apply everywhere. */
export function listClusterWide(documents: readonly object[]): object | undefined {
  const clusterWide = (
    documents as { kind: string; metadata: { name: string; namespace?: string } }[]
  )
    .filter(({ kind, metadata }) => kind === 'PolicyException' && metadata.namespace === 'default')
    .map(({ metadata }) => `default/${metadata.name}`)
  return clusterWide.length === 0 ? undefined : { clusterWide }
}

/** A match condition that always holds. A policy whose conditions no other has gets webhooks of its own. */
export function ownWebhooks(name: string): object {
  return { matchConditions: [{ name, expression: `request.namespace != 'not-${name}'` }] }
}

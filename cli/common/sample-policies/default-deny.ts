import { VOLUME_IMAGES, WORKLOAD_MATCH } from './signer-policy.ts'

export const DEFAULT_DENY_NAME = 'default-deny'

/**
 * Renders the default-deny policy of `init` and `audit --print-policies`. It has the rules and the
 * match condition of the signers' policies that they write, because a signer counts only in the
 * requests that its policy matches.
 */
export function renderDefaultDeny(name = DEFAULT_DENY_NAME): string {
  return `# Only known signers run: every image must be verified by another policy, which names its signer.
# To allow more images, add a policy for their signer, or a PolicyException that names this policy.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: ${name}
spec:
  # Audit admits other images and reports them. Deny denies them, also if their signer's policy still has Audit.
  validationActions: [Audit]
  failurePolicy: Fail
  # A signer's policy counts only in the requests that it matches. To add a resource here, add it there too.
${WORKLOAD_MATCH}
  matchImageReferences:
    - glob: "*"
${VOLUME_IMAGES}
  # A policy that verifies anything itself is no default-deny policy. Put such checks into another file.
  attestors: []
  validationConfigurations:
    # This is the whole check: an image fails unless another policy has verified it.
    required: true
    # The signers' policies pin their own images to digests. An exempt image stays as it is written.
    mutateDigest: false
    verifyDigest: false
  validations:
    - expression: "true"
`
}

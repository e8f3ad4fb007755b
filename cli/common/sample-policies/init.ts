import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'

/** The KMS key that a project without `--target` tells its user to create. */
export const SIGNING_KEY = 'awskms:///alias/image-signing'

/** The lines of a `spec` that match Pods and workloads whenever something new would run. */
export const WORKLOAD_MATCH = `  matchConstraints:
    # Workloads are listed because Kyverno's autogen skips a policy that names pods/ephemeralcontainers.
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        # kubectl debug adds its container through pods/ephemeralcontainers.
        resources: [pods, pods/ephemeralcontainers, replicationcontrollers]
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [daemonsets, deployments, replicasets, statefulsets]
      - apiGroups: [batch]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [cronjobs, jobs]
  matchConditions:
    # Skip updates that do not change the Pod spec or template. With Deny, the API server evaluates
    # this condition itself, so scaling and removing finalizers work while the webhooks are down.
    # On creation, Kyverno passes an empty oldObject instead of null.
    - name: something-new-runs
      expression: >-
        oldObject == null || !has(oldObject.spec) ||
        object.spec.?template.or(object.spec.?jobTemplate).orValue(object.spec)
        != oldObject.spec.?template.or(oldObject.spec.?jobTemplate).orValue(oldObject.spec)`

/** The lines of a `spec` that add the images of volumes to those of the containers. */
export const VOLUME_IMAGES = `  # Containers of every kind are found automatically. Image volumes must be listed.
  images:
    - name: volumes
      expression: >-
${indent(IMAGE_VOLUMES, 8)}`

export const GITHUB_ISSUER = 'https://token.actions.githubusercontent.com'

type KeylessIdentity = { issuer: string } & ({ subject: string } | { subjectRegExp: string })

/** Whose signatures a policy trusts: a PEM public key, a key in KMS, or a keyless identity. */
export type Signer = { publicKey: string } | { kmsKey: string } | { identity: KeylessIdentity }

interface PolicyOptions {
  /** A PEM public key. Without one, the policy uses `kmsKey`. */
  publicKey?: string | undefined
  kmsKey?: string
  /** A keyless identity, which takes the place of a key. */
  identity?: KeylessIdentity
  /** The globs of the images that must be signed. */
  images?: readonly string[] | undefined
  action?: 'Audit' | 'Deny'
  attestor?: string
  /** How denial messages refer to the key. */
  keyName?: string
  /** Whether a default-deny policy stands beside this one. */
  hasDefaultDeny?: boolean
}

/** Renders the policy that requires a signature on every image. The defaults are those of `init`. */
export function renderPolicy({
  publicKey,
  kmsKey = SIGNING_KEY,
  identity,
  images,
  action = 'Audit',
  attestor = identity ? 'release' : 'project',
  keyName = identity ? nameIdentity(identity) : 'the key of this project',
  hasDefaultDeny = false,
}: PolicyOptions): string {
  const cosign = identity ? renderKeyless(identity) : renderKey(publicKey, kmsKey)
  const globs = (images ?? ['*']).map((glob) => `    - glob: ${JSON.stringify(glob)}`)
  const others = hasDefaultDeny
    ? 'Every other image is left to the default-deny policy.'
    : 'Every other image is admitted without a check.'
  const hint =
    images === undefined ? 'To limit the policy to your registry, use ghcr.io/your-org/*.' : others
  return `# Every ${images === undefined ? '' : 'matching '}image of a Pod or workload, in a container or a volume, must be signed ${identity ? 'by' : 'with'} ${keyName}.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: signed-images
spec:
  # With Deny, unsigned images are denied. Audit admits them and reports them in audit annotations and logs.
  validationActions: [${action}]
  failurePolicy: Fail
${WORKLOAD_MATCH}
  # Only matching images are checked. ${hint}
  matchImageReferences:
${globs.join('\n')}
${VOLUME_IMAGES}
  attestors:
    - name: ${attestor}
      cosign:
${indent(cosign, 8)}
  variables:
    # images has a list for each kind of container, and one for the volumes.
    - name: unsigned
      expression: >-
        images.map(name, images[name]).flatten()
          .filter(image, verifyImageSignatures(image, [attestors.${attestor}]) == 0)
  validations:
    - expression: variables.unsigned.size() == 0
      message: an image is not signed by ${keyName}
      messageExpression: '"not signed by ${keyName}: " + variables.unsigned.distinct().join(", ")'
`
}

function renderKey(publicKey: string | undefined, kmsKey: string): string {
  return `key:
  ${publicKey === undefined ? `kms: ${kmsKey}` : `data: |\n${indent(publicKey, 4)}`}
ctlog:
  # Check the key only, without a transparency log.
  insecureIgnoreTlog: true`
}

function renderKeyless(identity: KeylessIdentity): string {
  const fields = Object.entries(identity).map(
    ([name, value]) => `${name}: '${value.replaceAll("'", "''")}'`,
  )
  return `keyless:
  identities:
    - ${fields.join('\n      ')}`
}

function nameIdentity({ issuer }: KeylessIdentity): string {
  return issuer === GITHUB_ISSUER ? 'a trusted workflow' : 'a trusted identity'
}

function indent(text: string, spaces: number): string {
  return text.trimEnd().replaceAll(/^/gm, ' '.repeat(spaces))
}

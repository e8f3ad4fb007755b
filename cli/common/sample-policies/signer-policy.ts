import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'
import { escapeGlob } from '#shared/policy/analysis/renamed-globs.ts'
import { SOMETHING_NEW_RUNS } from '#shared/policy/compile/block-form.ts'
import type { CredentialNames } from '#shared/registry/types.ts'
import { jsonText, printable } from '#shared/text.ts'
import { oneLineYaml } from '#shared/tools/kubernetes-yaml.ts'

/** The lines of a `spec` that match Pods and workloads whenever something new would run. */
export const WORKLOAD_MATCH = `  matchConstraints:
    # Workloads are listed because Kyverno before 1.20 has no autogen for pods/ephemeralcontainers.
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
${indent(SOMETHING_NEW_RUNS, 8)}`

/** The lines of a `spec` that add the images of volumes to those of the containers. */
export const VOLUME_IMAGES = `  # Countersign finds image volumes by itself. Kyverno 1.19 needs this list.
  images:
    - name: volumes
      expression: >-
${indent(IMAGE_VOLUMES, 8)}`

export const NONE_UNSIGNED = 'variables.unsigned.size() == 0'

/** The fields of a `spec` that decide which requests a policy sees, and what an outage does to them. */
export interface Scope {
  failurePolicy?: unknown
  matchConstraints?: unknown
  matchConditions?: unknown
  autogen?: unknown
  images?: unknown
}

/**
 * A policy that asks for a signer. `attestors`, `conditions` and `signer` are written as they are,
 * so they must hold no text from a cluster, a registry or a certificate. All else is escaped.
 */
export interface SignerPolicy {
  comments: readonly string[]
  name: string
  annotations?: Readonly<Record<string, string>>
  action: 'Audit' | 'Deny'
  /** The requests to match, in place of those that `init` writes. */
  scope?: Scope | undefined
  globs: readonly string[]
  credentials?: CredentialNames | undefined
  /** The lines under `spec.attestors`, such as those of `renderAttestor`. */
  attestors: readonly string[]
  attestations?: readonly object[]
  /** CEL about `image`. An image fails if all conditions are true. */
  conditions: readonly string[]
  /** How denial messages refer to the signer. */
  signer: string
  /** What happens to other images. A policy with a hint is a project's first, and explains its fields. */
  hint?: string
}

/** Renders the signers' policies of `init`, `audit --print-policies` and `verify --print-policy`. */
export function renderSignerPolicy(policy: SignerPolicy): string {
  const { name, annotations = {}, credentials, attestations = [], signer, hint } = policy
  const metadata = { name, ...(Object.keys(annotations).length > 0 && { annotations }) }
  const { images, ...match } = policy.scope ?? {}
  const explain = (lines: string) => (hint === undefined ? dropComments(lines) : lines)
  const lines = [
    ...policy.comments.map((comment) => `# ${printable(comment)}`),
    'apiVersion: policies.kyverno.io/v1',
    'kind: ImageValidatingPolicy',
    toLines({ metadata }, 0),
    explain(`spec:
  # With Deny, unsigned images are denied. Audit admits them and reports them in audit annotations and logs.
  validationActions: [${policy.action}]`),
    policy.scope ? toLines(match, 2) : explain(`  failurePolicy: Fail\n${WORKLOAD_MATCH}`),
    explain(`  # Only matching images are checked. ${hint}\n  matchImageReferences:`),
    ...policy.globs.map((glob) => `    - glob: ${jsonText(glob)}`),
    ...(credentials ? [toLines({ credentials }, 2)] : []),
    images ? toLines({ images }, 2) : explain(VOLUME_IMAGES),
    '  attestors:',
    ...policy.attestors,
    ...(attestations.length > 0 ? [toLines({ attestations }, 2)] : []),
    explain(`  variables:
    # images has a list for each kind of container, and one for the volumes.
    - name: unsigned
      expression: >-
${indent(renderUnsigned(policy.conditions), 8)}
  validations:
    - expression: ${NONE_UNSIGNED}
      message: an image is not signed by ${signer}
      messageExpression: '"not signed by ${signer}: " + variables.unsigned.distinct().join(", ")'`),
  ]
  return `${lines.join('\n')}\n`
}

/** The expression that lists the images for which all conditions are true. */
export function renderUnsigned(conditions: readonly string[]): string {
  return `images.map(name, images[name]).flatten()
  .filter(image, ${conditions.join(' &&\n').replaceAll('\n', '\n    ')})`
}

/** The glob of every image in a repository. A glob would read the brackets of an IPv6 address as a class. */
export function toRepositoryGlob(repository: string): string {
  return `${escapeGlob(repository)}:*`
}

export function dropComments(lines: string): string {
  return lines.replaceAll(/^ *#.*\n/gm, '')
}

export function toLines(value: object, spaces: number): string {
  return indent(oneLineYaml(value), spaces)
}

export function indent(text: string, spaces: number): string {
  return text.trimEnd().replaceAll(/^/gm, ' '.repeat(spaces))
}

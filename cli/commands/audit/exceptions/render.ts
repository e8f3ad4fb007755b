import { joinFirst } from '#shared/listing.ts'
import { compareTexts } from '#shared/policy/types.ts'
import { printable } from '#shared/text.ts'
import { oneLineYaml } from '#shared/tools/kubernetes-yaml.ts'

/** The workloads that one comment names. */
const MAX_NAMED_WORKLOADS = 10

/** This leaves every kind of workload, and so also the ReplicaSets and Jobs that controllers create. */
const NOT_A_POD = { name: 'not-a-pod', expression: 'request.kind.kind != "Pod"' }

const FOR_TEMPLATES =
  '# Only the templates of workloads need these names. This exception lets no Pod run under one of them.'

/** An exception with an empty list does not load. */
const DELETE_WITH_LAST = '  # With the last image, delete the whole exception.'

/** An exception for the workloads of one namespace. */
export interface DraftException {
  metadata: { name: string; namespace: string }
  /** Where it applies. It is a valid name, and so safe in a CEL string. */
  namespace: string
  /** The exception does not match Pods, because only templates have its images. */
  isForTemplates: boolean
  policies: Set<string>
  /** Each entry of `spec.images`, with the workloads that need it. */
  images: Map<string, Set<string>>
}

/**
 * Renders the exceptions as one YAML file. `remarks` has a comment for some of the images. No text
 * can leave its comment.
 */
export function renderExceptions(
  drafts: readonly DraftException[],
  expiresAt: string,
  remarks: ReadonlyMap<string, string> = new Map(),
): string {
  return drafts.map((draft) => renderException(draft, expiresAt, remarks)).join('---\n')
}

function renderException(
  { metadata, namespace, isForTemplates, policies, images }: DraftException,
  expiresAt: string,
  remarks: ReadonlyMap<string, string>,
): string {
  const policyRefs = [...policies].sort().map((name) => ({ kind: 'ImageValidatingPolicy', name }))
  const matchConditions = [
    { name: 'in-namespace', expression: `request.namespace == "${namespace}"` },
    ...(isForTemplates ? [NOT_A_POD] : []),
  ]
  const head = oneLineYaml({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata,
    spec: { policyRefs, matchConditions },
  })
  const entries = [...images]
    .sort(([a], [b]) => compareTexts(a, b))
    .flatMap(([image, workloads]) => [
      ...[remarks.get(image) ?? [], joinFirst([...workloads].sort(), MAX_NAMED_WORKLOADS)]
        .flat()
        .map((comment) => `    # ${printable(comment)}`),
      `    - ${JSON.stringify(image)}`,
    ])
  const lines = [
    head.trimEnd(),
    DELETE_WITH_LAST,
    '  images:',
    ...entries,
    `  expiresAt: "${expiresAt}"`,
    '',
  ]
  return [...(isForTemplates ? [FOR_TEMPLATES] : []), ...lines].join('\n')
}

import { objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'

/** A GitOps tool that applies a stored object. */
export interface GitOpsTool {
  name: 'Flux' | 'Argo CD'
  /** The kind of the tool's own object, which says what to apply. */
  kind: 'Kustomization' | 'HelmRelease' | 'Application'
  /** That object as `namespace/name` or `name`, if the stored object tells. */
  source: string | undefined
  /** The tool's entries in `managedFields`. There are none if the object was read without them. */
  entries: JsonObject[]
}

const FLUX_KUSTOMIZE = 'kustomize.toolkit.fluxcd.io'
const FLUX_HELM = 'helm.toolkit.fluxcd.io'
const ARGO_LABEL = 'app.kubernetes.io/instance'
const ARGO_ANNOTATION = 'argocd.argoproj.io/tracking-id'

/**
 * A patch of `metadata` that removes what the tools know their objects by. A tool then does not
 * prune an object, and sees a difference, so that it applies the object again if Git still has it.
 */
export const REMOVED_MARKS = {
  labels: {
    [`${FLUX_KUSTOMIZE}/name`]: null,
    [`${FLUX_KUSTOMIZE}/namespace`]: null,
    [`${FLUX_HELM}/name`]: null,
    [`${FLUX_HELM}/namespace`]: null,
    [ARGO_LABEL]: null,
  },
  annotations: { [ARGO_ANNOTATION]: null },
}

interface Recognizer extends Pick<GitOpsTool, 'name' | 'kind'> {
  managers: readonly string[]
  readSource: (stored: JsonObject, hasEntries: boolean) => string
}

const RECOGNIZERS: readonly Recognizer[] = [
  {
    name: 'Flux',
    kind: 'Kustomization',
    managers: ['kustomize-controller'],
    readSource: (stored) => readFluxLabels(stored, FLUX_KUSTOMIZE),
  },
  {
    name: 'Flux',
    kind: 'HelmRelease',
    managers: ['helm-controller'],
    readSource: (stored) => readFluxLabels(stored, FLUX_HELM),
  },
  {
    name: 'Argo CD',
    kind: 'Application',
    managers: ['argocd-controller', 'argocd-application-controller'],
    readSource: readApplication,
  },
]

/**
 * Finds the GitOps tool that applies a stored object, by its field manager, labels or annotations.
 * These stay when the tool stops applying the object, so they show only that it once did.
 */
export function findGitOpsTool(stored: JsonObject): GitOpsTool | undefined {
  const all = objectsAt(stored, 'metadata', 'managedFields')
  const found = RECOGNIZERS.flatMap(({ managers, readSource, ...tool }) => {
    const entries = all.filter((entry) => managers.includes(stringAt(entry, 'manager')))
    const source = readSource(stored, entries.length > 0) || undefined
    return source || entries.length > 0 ? [{ ...tool, source, entries }] : []
  })
  // After a move from one tool to another, the object has the marks of both.
  return found.toSorted((a, b) => getLastWrite(b) - getLastWrite(a))[0]
}

/** Finds the tool that applies any of a cluster's objects. */
export function findGitOpsToolOfAny(stored: readonly JsonObject[]): GitOpsTool | undefined {
  return stored.map(findGitOpsTool).find(Boolean)
}

/** Names a tool for a message, such as "Flux's Kustomization flux-system/webhooks". */
export function describeGitOpsTool({ name, kind, source }: GitOpsTool): string {
  return source === undefined ? name : `${name}'s ${kind} ${source}`
}

/** Says, as an imperative, how a cluster gets the webhooks of the project's files through its tool. */
export function adviseCommit(tool: GitOpsTool, cluster: string): string {
  return `generate the webhooks' files again with \`countersign webhooks --cluster ${cluster}\` and the flags that you used before, and commit them for ${describeGitOpsTool(tool)}`
}

function readFluxLabels(stored: JsonObject, group: string): string {
  const read = (key: string) => stringAt(stored, 'metadata', 'labels', `${group}/${key}`)
  return read('name') && [read('namespace'), read('name')].filter(Boolean).join('/')
}

/**
 * Argo CD tracks by an annotation or by a label. Charts set that label too, so it counts only beside
 * Argo CD's field manager. An Application outside Argo CD's namespace is written `namespace_name`.
 */
function readApplication(stored: JsonObject, hasEntries: boolean): string {
  const id = stringAt(stored, 'metadata', 'annotations', ARGO_ANNOTATION)
  const label = stringAt(stored, 'metadata', 'labels', ARGO_LABEL)
  return (id.split(':')[0] || (hasEntries ? label : '')).replace('_', '/')
}

/** In epoch milliseconds, or 0 if it is not recorded. */
function getLastWrite({ entries }: GitOpsTool): number {
  return Math.max(0, ...entries.map((entry) => Date.parse(stringAt(entry, 'time')) || 0))
}

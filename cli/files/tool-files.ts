import path from 'node:path'
import { editDistance } from '#shared/edit-distance.ts'
import { parseGroupVersion } from '#shared/tools/apiserver/api-version.ts'
import { isCustomGroup } from '#shared/tools/scan/cluster/kinds.ts'
import { type Outline, outlineDocuments } from './outline.ts'

const named = (...stems: string[]) => new RegExp(`(^|/)(${stems.join('|')})\\.(ya?ml|json)$`)

export const KUSTOMIZATION = named('kustomization')

/** Settings whose keys are free, so that a `kind` or a `spec` among them means nothing. */
const FREE_FORM = named('([^/]*[-_.])?values([-_.][^/]*)?|kustomization')

/** A hook or a shell's `*.yaml` names these along with the manifests. */
const TOOL_FILE = named(
  'requirements|helmfile|artifacthub-(repo|pkg)|kustomizeconfig|countersign|(countersign|kyverno)-test',
  'package|package-lock|npm-shrinkwrap|pnpm-(lock|workspace)|[jt]sconfig[^/]*|biome|deno|composer',
  '(docker-)?compose([-.][^/]*)?|serverless|cdk(\\.context)?|wrangler|Pulumi[^/]*|Taskfile',
  'action|(azure|bitbucket)-pipelines|buildspec|cloudbuild|codecov|renovate|mkdocs',
  'openapi|swagger|[^/]*\\.schema',
)

/** A hidden file, or any file in a hidden folder. */
const HIDDEN = /(^|\/)\.[^./]/

/** The apiVersions of tools whose settings look like Kubernetes objects. */
const TOOL_VERSION = new RegExp(
  `^(${[
    String.raw`([\w.]+\.config|kubeadm|kops|audit)\.k8s\.io/.*`,
    String.raw`(kind\.x-k8s|k3d|eksctl|backstage|(cli|chainsaw)\.kyverno)\.io/.*`,
    String.raw`(kpt|kuttl|ctlptl)\.dev/.*|skaffold/.*|builtin`,
  ].join('|')})$`,
)

/** istioctl needs no name. With metadata, the same kind may be meant for Istio's operator. */
const NAMELESS_VERSION = /^install\.istio\.io\//

const SETTINGS_KIND = /(Config|Configuration|Settings)$/

/** What is left of a core object that has lost its kind and metadata, or their indentation. */
const OBJECT_KEY =
  /^(data|binaryData|stringData|immutable|items|secrets|imagePullSecrets|subsets|template|containers|status|name|namespace|labels|annotations)$/

/** With fewer keys, the apiVersion included, a document may be a manifest that was cut off. */
const MIN_SETTINGS_KEYS = 3

const REPORT_GROUP = /\b(wgpolicyk8s|openreports)\.io\//

/** How most manifests begin. It spares them a closer look. */
const PLAIN_MANIFEST = /^apiVersion: (apps\/|batch\/)?v1\r?\nkind: \w+\r?\nmetadata:/m

/** Two edits cover a swap of neighbouring letters. */
const MAX_KEY_EDITS = 2

/**
 * True for the settings of a known tool. The name alone does not decide: Flux keeps real objects in
 * kustomization.yaml.
 */
export function isToolFile(name: string, text: string): boolean {
  if (path.posix.basename(name) === 'Chart.yaml') return true
  if (PLAIN_MANIFEST.test(text)) return false
  const outlines = [...outlineDocuments(text)]
  const typed = outlines.filter((each) => each.has('apiVersion'))
  if (!typed.every(isToolDocument)) return false
  const isHidden = HIDDEN.test(name) && !path.isAbsolute(name)
  if (FREE_FORM.test(name) || TOOL_FILE.test(name) || isHidden) return true
  return typed.length > 0 && !outlines.some(resemblesManifest)
}

/** True for a file that was found in a folder, and has nothing of a manifest, even a damaged one. */
export function isStrayFile(name: string, text: string): boolean {
  if (PLAIN_MANIFEST.test(text)) return isToolFile(name, text)
  const outlines = [...outlineDocuments(text)]
  return (outlines.length > 0 && !outlines.some(resemblesManifest)) || isToolFile(name, text)
}

/** False for anything that an earlier scan may have written. */
export function hasManifests(text: string): boolean {
  return [...outlineDocuments(text)].some(
    (each) => each.has('apiVersion') && !REPORT_GROUP.test(each.get('apiVersion') ?? ''),
  )
}

function resemblesManifest(outline: Outline): boolean {
  if (outline.has('apiVersion')) return !isToolDocument(outline)
  return (
    hasKeyLike(outline, 'apiversion') ||
    hasBody(outline) ||
    /^[A-Z]/.test(outline.get('kind') ?? '')
  )
}

function isToolDocument(outline: Outline): boolean {
  const [apiVersion = '', kind = ''] = [outline.get('apiVersion'), outline.get('kind')]
  if (TOOL_VERSION.test(apiVersion)) return true
  if (NAMELESS_VERSION.test(apiVersion)) return !hasKeyLike(outline, 'metadata')
  if (hasBody(outline)) return false
  // What follows has no metadata, so no cluster would take it.
  if (/^(v\d+)?$/.test(apiVersion) && hasOnlyOwnKeys(outline)) return true
  // This is a kubeconfig.
  if (apiVersion === 'v1') return kind === 'Config'
  // Talos and Grafana have versions without a group.
  if (/^(\d+|v\d+(alpha|beta)\d+)$/.test(apiVersion)) return true
  const { group } = parseGroupVersion(apiVersion)
  return SETTINGS_KIND.test(kind) && (isCustomGroup(group) || group.endsWith('.sigs.k8s.io'))
}

/** True if the apiVersion is all that it shares with an object, as in a Helm repository's index. */
function hasOnlyOwnKeys(outline: Outline): boolean {
  if (outline.size < MIN_SETTINGS_KEYS || hasKeyLike(outline, 'kind')) return false
  return ![...outline.keys()].some((key) => OBJECT_KEY.test(key))
}

function hasBody(outline: Outline): boolean {
  return outline.has('spec') || hasKeyLike(outline, 'metadata')
}

function hasKeyLike(outline: Outline, word: string): boolean {
  return [...outline.keys()].some(
    (key) =>
      Math.abs(key.length - word.length) <= MAX_KEY_EDITS &&
      editDistance(key.toLowerCase(), word) <= MAX_KEY_EDITS,
  )
}

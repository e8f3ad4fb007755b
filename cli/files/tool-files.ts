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
  if (hasBody(outline)) return false
  // What follows has no metadata, so no cluster would take it. A kubeconfig comes first.
  if (apiVersion === 'v1') return kind === 'Config'
  // Talos and Grafana have versions without a group.
  if (/^(\d+|v\d+(alpha|beta)\d+)$/.test(apiVersion)) return true
  return /Config(uration)?$/.test(kind) && isCustomGroup(parseGroupVersion(apiVersion).group)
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

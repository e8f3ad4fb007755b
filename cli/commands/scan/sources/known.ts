import { existsSync } from 'node:fs'
import path from 'node:path'

const named = (...stems: string[]) => new RegExp(`(^|/)(${stems.join('|')})\\.(ya?ml|json)$`)

export const KUSTOMIZATION = named('kustomization')

/** Files that usually hold the settings of a tool. */
const TOOL_FILE = named(
  'requirements|([^/]*[-_.])?values([-_.][^/]*)?|helmfile|artifacthub-(repo|pkg)',
  'kustomization|kustomizeconfig|skaffold|kind([-_.][^/]*)?|catalog-info',
  'countersign|(countersign|kyverno|chainsaw)-test',
  'package|package-lock|npm-shrinkwrap|pnpm-(lock|workspace)|[jt]sconfig[^/]*|biome|deno|composer',
  '(docker-)?compose([-.][^/]*)?|serverless|cdk(\\.context)?|wrangler|Pulumi[^/]*|Taskfile',
  'action|(azure|bitbucket)-pipelines|buildspec|cloudbuild|codecov|renovate|mkdocs',
  'openapi|swagger|[^/]*\\.schema',
)

/** A hidden file, or any file in a hidden folder. */
const HIDDEN = /(^|\/)\.[^./]/

/** Tools whose settings look like Kubernetes objects. */
const TOOL_GROUP =
  /^(kustomize\.config\.k8s\.io|skaffold|kind\.x-k8s\.io|backstage\.io|(cli|chainsaw)\.kyverno\.io)\//

const REPORT_GROUP = /\b(wgpolicyk8s|openreports)\.io\//

/** The name alone does not decide: Flux keeps real objects in kustomization.yaml. */
export function isToolFile(name: string, text: string): boolean {
  if (path.posix.basename(name) === 'Chart.yaml') return true
  const isLikely = TOOL_FILE.test(name) || (HIDDEN.test(name) && !path.isAbsolute(name))
  return isLikely && apiVersionsIn(text).every((each) => TOOL_GROUP.test(each))
}

/** False for anything that an earlier scan may have written. */
export function hasManifests(text: string): boolean {
  return apiVersionsIn(text).some((each) => !REPORT_GROUP.test(each))
}

/** Finds the top-level apiVersions without parsing YAML, so that damaged files are included. */
function apiVersionsIn(text: string): string[] {
  if (!text.includes('apiVersion')) return []
  try {
    const values = [JSON.parse(text)].flat()
    return values.flatMap(({ apiVersion }) => (apiVersion ? [String(apiVersion)] : []))
  } catch {
    return text.split(/^---(?: +[!&]\S*)*/m).flatMap(apiVersionOfDocument)
  }
}

function apiVersionOfDocument(document: string): string[] {
  const [, indent = '', first] = /^( *)([^\s#])/m.exec(document) ?? []
  const start = first === '{' ? '' : `^ {${indent.length}}`
  const line = new RegExp(`${start}["']?apiVersion["']? *:[\\s"']*([\\w./-]*)`, 'm')
  return line.exec(document)?.slice(1) ?? []
}

/** The folder of the Helm chart that renders this file, if it is a template. */
export function findChart(absolute: string): string | undefined {
  if (!absolute.includes('templates')) return undefined
  for (const { index } of absolute.matchAll(/[\\/]templates[\\/]/g)) {
    const folder = absolute.slice(0, index)
    if (isChart(folder)) return outermost(folder)
  }
  return undefined
}

function outermost(chart: string): string {
  const { dir, base } = path.parse(path.dirname(chart))
  return base === 'charts' && isChart(dir) ? outermost(dir) : chart
}

function isChart(folder: string): boolean {
  return existsSync(path.join(folder, 'Chart.yaml'))
}

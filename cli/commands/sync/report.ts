import type { Io } from '#cli/common/io.ts'
import { canonicalJson, type JsonObject } from '#shared/json.ts'
import { counted } from '#shared/numbers.ts'
import type { Change } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import type { Transfer } from '#shared/tools/fleet/sync/ownership.ts'
import type { SyncResult } from '#shared/tools/fleet/sync/types.ts'
import { describeEntries, describeList } from '#shared/tools/fleet/verified-list/result.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { formatUnifiedDiff } from '#shared/tools/scan/fix/diff.ts'

interface View {
  showsDiff: boolean
}

/** A cluster's result for JSON and YAML. */
export function toData(result: SyncResult, { showsDiff }: View) {
  const changes = result.changes.map((change) => {
    const { action, kind, name } = change
    return { action, kind, name, ...(showsDiff && { diff: formatDiff(result, change) }) }
  })
  return { ...result, changes }
}

export function formatResult(io: Io, result: SyncResult, { showsDiff }: View): string {
  const { green, yellow, red, bold } = io.colors
  const { cluster, status, changes, tested, error, replacements: list } = result
  const listed = list && describeList(list)
  const warnings = [
    ...result.warnings,
    ...(list ? [...list.warnings, ...describeEntries(list)] : []),
  ]
  const errors = [...(error === undefined ? [] : [error]), ...(list?.errors ?? [])]
  const paint = { unchanged: green, synced: green, drift: yellow, paused: yellow, failed: red }
  const lines = [
    ...(status === 'failed' ? [] : changes).map(
      ({ action, kind, name }) => `${action} ${kind} ${name}`,
    ),
    ...(result.ownership ?? []).map(formatTransfer),
    ...(tested ? ['the functions answered a dry-run Pod'] : []),
    ...(listed === undefined ? [] : [`verified list: ${listed}`]),
    ...(list?.mappedTags === undefined
      ? []
      : [`digest map: ${counted(list.mappedTags, 'tag', 'tags')}`]),
    ...warnings.map((warning) => `${yellow('warning:')} ${warning}`),
    ...errors.map((each) => `${red('error:')} ${each}`),
  ]
  return [
    `${bold(cluster)}: ${paint[status](status)}\n`,
    ...lines.map((line) => `  ${line}\n`),
    ...(showsDiff ? changes.map((change) => formatDiff(result, change)) : []),
  ].join('')
}

function formatTransfer({ action, kind, name, tool }: Transfer): string {
  const [verb, direction] = action === 'hand-over' ? ['hand over', 'to'] : ['take back', 'from']
  return `${verb} ${kind} ${name}${tool === undefined ? '' : ` ${direction} ${tool}`}`
}

export function formatSkipped(names: readonly string[]): string {
  return names.length === 0 ? '' : `the rollout stopped before ${names.join(', ')}\n`
}

function formatDiff({ cluster }: SyncResult, { kind, name, before, after }: Change): string {
  return formatUnifiedDiff(`${cluster}/${kind}/${name}`, toYaml(before), toYaml(after))
}

/** With sorted keys, since the API server and the generator order them differently. */
function toYaml(object: JsonObject | undefined): string {
  return object === undefined ? '' : kubernetesYaml(JSON.parse(canonicalJson(object)))
}

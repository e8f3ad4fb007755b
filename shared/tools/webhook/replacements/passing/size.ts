import type { Node } from '../../../../cel/ast.ts'
import { walk } from '../../../../cel/tree.ts'
import { ITEM_CHARS } from './cost.ts'
import { bind } from './text.ts'

const list = (path: string) => `${path}.orValue([])`
const count = (path: string) => `size(${list(path)})`
const weigh = (path: string, text: string) =>
  `${list(path)}.map(i, 1 + size(${text}) / ${ITEM_CHARS}).sum()`

/** How each list of a container is counted, by the name of its field. */
const IN_CONTAINER: Readonly<Record<string, string>> = {
  args: weigh('c.?args', 'i'),
  command: weigh('c.?command', 'i'),
  env: weigh('c.?env', "i.?value.orValue('')"),
  image: `size(c.?image.orValue('')) / ${ITEM_CHARS}`,
  add: count('c.?securityContext.?capabilities.?add'),
  drop: count('c.?securityContext.?capabilities.?drop'),
  ...Object.fromEntries(
    ['envFrom', 'ports', 'volumeDevices', 'volumeMounts'].map((key) => [key, count(`c.?${key}`)]),
  ),
}

/** A policy that lists workloads itself reads their own metadata, and not that of their template. */
const inMetadata = (measure: (of: string) => string) =>
  `(whole.kind == 'Pod' ? [pod] : [pod, whole]).map(o, ${measure('o.?metadata')}).sum()`

const IN_POD: Readonly<Record<string, string>> = {
  annotations: inMetadata((of) => weigh(`${of}.?annotations`, 'o.metadata.annotations[i]')),
  labels: inMetadata((of) => count(`${of}.?labels`)),
  sysctls: count('pod.spec.?securityContext.?sysctls'),
  ...Object.fromEntries(
    ['hostAliases', 'imagePullSecrets', 'tolerations', 'topologySpreadConstraints', 'volumes'].map(
      (key) => [key, count(`pod.spec.?${key}`)],
    ),
  ),
}

const CONTAINERS = `(pod.spec.containers + ${list('pod.spec.?initContainers')} + ${list('pod.spec.?ephemeralContainers')})`

/** The highest cost of counting one item. */
export const COUNTING_COST = 100

/** The names of the fields that an expression may read. */
export function listFieldNames(ast: Node): string[] {
  const names = new Set<string>()
  walk(ast, (node) => {
    if (node.k === 'select') names.add(node.field)
    if (node.k === 'const' && 'string' in node.value) names.add(node.value.string)
  })
  return [...names]
}

/**
 * CEL that is true if a Pod or template has at most so many items. It counts the containers, and the
 * items of the lists that have one of these names.
 */
export function limitItems(fieldNames: ReadonlySet<string>, maxItems: number): string {
  const select = (table: Readonly<Record<string, string>>) =>
    Object.entries(table).flatMap(([name, text]) => (fieldNames.has(name) ? [text] : []))
  const inContainer = select(IN_CONTAINER)
  const containers =
    inContainer.length === 0
      ? `size(${CONTAINERS})`
      : `${CONTAINERS}.map(c, ${['1', ...inContainer].join(' + ')}).sum()`
  const fits = `size(pod.spec.containers) <= ${maxItems} && ${[containers, ...select(IN_POD)].join(' + ')} <= ${maxItems}`
  return bind('pod', "whole.kind == 'Pod' ? whole : whole.spec.template", fits)
}

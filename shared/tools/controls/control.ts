/** The requests that a control checks. */
export interface ControlTarget {
  /** Resources by API group, all in version v1. */
  resources: Readonly<Record<string, readonly string[]>>
  /** A CEL condition that holds if an update changes what the control is about. */
  isChanged: string
}

export interface ControlCheck {
  expression: string
  /** A CEL list of the names of the containers that fail. */
  containers?: string
}

/** A list that `--param` or the ConfigMap of a scan sets. It is empty by default. */
export interface ControlParam {
  key: string
  description: string
  /** True if the control has nothing to check while the list is empty. */
  isRequired: boolean
}

/** One check of the built-in library. It becomes one ValidatingAdmissionPolicy. */
export interface Control {
  /** Users write ids and names into suppressions and baselines, so neither may change. */
  id: string
  name: string
  severity: 'critical' | 'high' | 'medium' | 'low'
  /** What is required, as a sentence. */
  rule: string
  /** How to comply, as a sentence. */
  remedy: string
  target: ControlTarget
  /** Match conditions by name: the control applies only if all hold. */
  conditions?: Readonly<Record<string, string>>
  /** The check reads its items as `variables.listed`. */
  param?: ControlParam
  check: ControlCheck
}

export function getPolicyName({ name }: Control): string {
  return `countersign-${name}`
}

/** Writes a CEL list of plain strings. */
export function toCelList(items: readonly string[]): string {
  return `[${items.map((item) => `'${item}'`).join(', ')}]`
}

/** The label of each binding that `countersign library` prints. Its value is the library's name. */
export const LIBRARY_LABEL = 'countersign.dev/library'

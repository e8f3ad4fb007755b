import { isRecord } from '#shared/json.ts'

/** The editors. A key is also the file name in the places of errors and steps. */
export const PANE_LABELS = {
  object: 'Object',
  old: 'Old object',
  patch: 'Patch',
  cluster: 'Policies and webhooks',
  answers: 'Webhook answers',
}

export const OPTION_LABELS = {
  operation: 'Operation',
  subresource: 'Subresource',
  namespace: 'Namespace',
  user: 'User',
  groups: 'Groups',
  timeout: 'Timeout',
  patchType: 'Patch type',
  body: 'Request body',
  dryRun: 'Dry run',
  kubernetes: 'Kubernetes',
}

export type PaneName = keyof typeof PANE_LABELS
export type RequestOptionName = keyof typeof OPTION_LABELS
export type PlaygroundField = PaneName | RequestOptionName

/** Everything that was entered, as text; empty fields are left out. Links depend on these keys. */
export type PlaygroundState = Partial<Record<PlaygroundField, string>>

export const FIELD_LABELS = { ...PANE_LABELS, ...OPTION_LABELS }

export const isPane = (name: string): name is PaneName => Object.hasOwn(PANE_LABELS, name)
export const isField = (name: string): name is PlaygroundField => Object.hasOwn(FIELD_LABELS, name)

export const FIELDS = Object.keys(FIELD_LABELS).filter(isField)

export function isState(value: unknown): value is PlaygroundState {
  if (!isRecord(value)) return false
  return Object.entries(value).every(([name, text]) => isField(name) && typeof text === 'string')
}

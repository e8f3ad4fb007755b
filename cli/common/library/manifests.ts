import type { LabelSelector } from '#shared/policy/types.ts'
import {
  type Control,
  type ControlCheck,
  type ControlParam,
  getPolicyName,
  LIBRARY_LABEL,
} from '#shared/tools/controls/control.ts'
import {
  createParams,
  LIST_VARIABLE,
  PARAM_KIND,
  PARAM_REF,
  toParamItems,
  toWrittenItems,
} from '#shared/tools/controls/params.ts'
import { POD_VARIABLES } from '#shared/tools/controls/pods.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { SAFE_NAMESPACES } from '#shared/tools/webhook/selectors.ts'
import type { BuiltinLibrary } from './libraries.ts'

export interface LibrarySettings {
  actions: readonly string[]
  namespaceSelector: LabelSelector | undefined
  /** The lists to write into the policies. Without them, the policies read a ConfigMap. */
  lists: ReadonlyMap<string, string> | undefined
}

/** What `scan --library builtin:NAME` uses. */
export const SCAN_SETTINGS: LibrarySettings = {
  actions: ['Deny'],
  namespaceSelector: SAFE_NAMESPACES,
  lists: undefined,
}

const API_VERSION = 'admissionregistration.k8s.io/v1'

export function listParams(controls: readonly Control[]): ControlParam[] {
  return controls.flatMap(({ param }) => param ?? [])
}

/** Renders params, policies and bindings, in an order in which each finds what it refers to. */
export function renderLibrary(library: BuiltinLibrary, settings: LibrarySettings): string {
  const { controls } = library
  const keys = settings.lists ? [] : listParams(controls).map(({ key }) => key)
  return [
    ...(keys.length > 0 ? [createParams(Object.fromEntries(keys.map((key) => [key, ''])))] : []),
    ...controls.map((control) => createPolicy(control, settings)),
    ...controls.map((control) => createBinding(control, library.name, settings)),
  ]
    .map((manifest) => `---\n${kubernetesYaml(manifest)}`)
    .join('')
}

function createPolicy(control: Control, { lists }: LibrarySettings): object {
  const { id, severity, rule, remedy, target, param, check } = control
  const items =
    param && (lists ? toWrittenItems(lists.get(param.key) ?? '') : toParamItems(param.key))
  const conditions = {
    ...(param?.isRequired && { [`param-${param.key}-is-set`]: `size(${items}) > 0` }),
    // An object that is already in breach can still be scaled, labelled and deleted.
    'object-is-new-or-changed': `oldObject == null || ${target.isChanged}`,
    ...control.conditions,
  }
  const variables = [...listPodVariables(check), ...(items ? [[LIST_VARIABLE, items]] : [])]
  return {
    apiVersion: API_VERSION,
    kind: 'ValidatingAdmissionPolicy',
    metadata: {
      name: getPolicyName(control),
      labels: { controlId: id },
      annotations: {
        'countersign.dev/severity': severity,
        'countersign.dev/description': `${rule} ${remedy}`,
      },
    },
    spec: {
      failurePolicy: 'Fail',
      ...(param && !lists && { paramKind: PARAM_KIND }),
      matchConstraints: {
        resourceRules: Object.entries(target.resources).map(([group, resources]) => ({
          apiGroups: [group],
          apiVersions: ['v1'],
          operations: ['CREATE', 'UPDATE'],
          resources,
        })),
      },
      matchConditions: Object.entries(conditions).map(toNamedExpression),
      ...(variables.length > 0 && { variables: variables.map(toNamedExpression) }),
      validations: [createValidation(check, `${rule} ${remedy}`)],
    },
  }
}

function toNamedExpression([name, expression]: readonly string[]): object {
  return { name, expression }
}

/** Lists the variables that a check reads, directly or through other variables. */
function listPodVariables(check: ControlCheck): [string, string][] {
  const readers = [check.expression]
  const used: [string, string][] = []
  for (const [name, expression] of Object.entries(POD_VARIABLES).toReversed()) {
    if (!readers.some((each) => new RegExp(`variables\\.${name}\\b`).test(each))) continue
    readers.push(expression)
    used.unshift([name, expression])
  }
  return used
}

function createValidation({ expression, containers }: ControlCheck, message: string): object {
  const messageExpression =
    containers && `${JSON.stringify(`${message} Containers: `)} + ${containers}.join(', ')`
  return { expression, message, messageExpression, reason: 'Forbidden' }
}

/** Each library has its own bindings, so a cluster can deny by one and warn by another. */
function createBinding(control: Control, library: string, settings: LibrarySettings): object {
  const { actions, namespaceSelector, lists } = settings
  return {
    apiVersion: API_VERSION,
    kind: 'ValidatingAdmissionPolicyBinding',
    metadata: {
      name: `countersign-${library}-${control.name}`,
      labels: { [LIBRARY_LABEL]: library },
    },
    spec: {
      policyName: getPolicyName(control),
      validationActions: actions,
      ...(control.param && !lists && { paramRef: PARAM_REF }),
      ...(namespaceSelector && { matchResources: { namespaceSelector } }),
    },
  }
}

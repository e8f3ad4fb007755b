import type { LabelSelector } from '#shared/policy/types.ts'
import {
  type Control,
  type ControlCheck,
  type ControlParam,
  LIBRARY_LABEL,
} from '#shared/tools/controls/control.ts'
import { POD_VARIABLES } from '#shared/tools/controls/pods.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { SAFE_NAMESPACES } from '#shared/tools/webhook/selectors.ts'
import type { BuiltinLibrary } from './libraries.ts'

/** How a library is bound. The policies themselves are the same under all settings. */
export interface LibrarySettings {
  actions: readonly string[]
  namespaceSelector: LabelSelector | undefined
  params: ReadonlyMap<string, string>
}

/** What `scan --library builtin:NAME` uses. */
export const SCAN_SETTINGS: LibrarySettings = {
  actions: ['Deny'],
  namespaceSelector: SAFE_NAMESPACES,
  params: new Map(),
}

const API_VERSION = 'admissionregistration.k8s.io/v1'

/** Every cluster has this namespace, and only its administrators can write to it. */
const PARAMS = { name: 'countersign-library', namespace: 'kube-system' }

export function getPolicyName({ name }: Control): string {
  return `countersign-${name}`
}

export function listParams(controls: readonly Control[]): ControlParam[] {
  return controls.flatMap(({ param }) => param ?? [])
}

/** Renders params, policies and bindings, in an order in which each finds what it refers to. */
export function renderLibrary(library: BuiltinLibrary, settings: LibrarySettings): string {
  const { controls } = library
  const data = listParams(controls).map(({ key }) => [key, settings.params.get(key) ?? ''])
  const params = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { ...PARAMS },
    data: Object.fromEntries(data),
  }
  return [
    ...(data.length > 0 ? [params] : []),
    ...controls.map(createPolicy),
    ...controls.map((control) => createBinding(control, library.name, settings)),
  ]
    .map((manifest) => `---\n${kubernetesYaml(manifest)}`)
    .join('')
}

function createPolicy(control: Control): object {
  const { id, severity, rule, remedy, target, param, check } = control
  const conditions = {
    ...(param?.isRequired && { [`param-${param.key}-is-set`]: `size(${readParam(param)}) > 0` }),
    // An object that is already in breach can still be scaled, labelled and deleted.
    'object-is-new-or-changed': `oldObject == null || ${target.isChanged}`,
    ...control.conditions,
  }
  const variables = [...listPodVariables(check), ...(param ? [['listed', readParam(param)]] : [])]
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
      ...(param && { paramKind: { apiVersion: 'v1', kind: 'ConfigMap' } }),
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

/** Items are separated by commas or line breaks. A slash at the end of a registry is dropped. */
function readParam({ key }: ControlParam): string {
  return `params.?data[?'${key}'].orValue('').findAll('[^,\\\\s]([^,\\\\n]*[^,/\\\\s])?')`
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
  const { actions, namespaceSelector } = settings
  // With Deny here, missing params refuse a request even under a binding that only warns.
  const parameterNotFoundAction = actions.includes('Deny') ? 'Deny' : 'Allow'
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
      ...(control.param && { paramRef: { ...PARAMS, parameterNotFoundAction } }),
      ...(namespaceSelector && { matchResources: { namespaceSelector } }),
    },
  }
}

import { fieldAt } from '../../../../json/fields.ts'
import type { JsonValue } from '../../../../json.ts'
import type { RequestAttributes } from '../../context.ts'
import { type FieldError, resourceText } from '../../status.ts'
import { dnsLabelErrors } from './names.ts'
import { relaxedName } from './pod/env.ts'
import { searchErrors } from './pod/spec.ts'

/** A feature gate that makes a refused value valid. Those that drop fields are in `strategy/`. */
interface RelaxingGate {
  name: string
  /** The first minor version that has the gate. */
  from: number
  /** Matches the resource and the path of the error, with a space between them. */
  field: RegExp
  allows(value: JsonValue): boolean
}

const GATES: readonly RelaxingGate[] = [
  {
    name: 'HPAScaleToZero',
    from: 16,
    field: / spec\.minReplicas$/,
    allows: (value) => value === 0,
  },
  {
    name: 'RelaxedEnvironmentVariableValidation',
    from: 30,
    field: /\.(env\[\d+\]\.name|envFrom\[\d+\]\.prefix)$/,
    allows: (value) => value !== '' && relaxedName(String(value)).length === 0,
  },
  {
    name: 'RelaxedDNSSearchValidation',
    from: 32,
    field: /\.dnsConfig\.searches\[\d+\]$/,
    allows: (value) => value === '.' || searchErrors(String(value).replace(/\.$/, '')).length === 0,
  },
  {
    name: 'SELinuxMount',
    from: 32,
    field: /\.seLinuxChangePolicy$/,
    allows: (value) => value === 'MountOption',
  },
  {
    name: 'RelaxedServiceNameValidation',
    from: 34,
    field: /^services metadata\.name$|^ingresses\..*\.service\.name$/,
    allows: (value) => dnsLabelErrors(String(value)).length === 0,
  },
  {
    name: 'RestartAllContainersOnContainerExits',
    from: 35,
    field: /\.restartPolicyRules\[\d+\]\.action$/,
    allows: (value) => value === 'RestartAllContainers',
  },
  {
    name: 'UserNamespacesHostNetworkSupport',
    from: 35,
    field: /spec\.hostNetwork$/,
    allows: (value) => value === true,
  },
  {
    name: 'TaintTolerationComparisonOperators',
    from: 35,
    field: /spec\.tolerations\[\d+\]\.operator$/,
    allows: (value) => value === 'Lt' || value === 'Gt',
  },
  {
    name: 'StatefulSetRecreateStrategy',
    from: 37,
    field: /^statefulsets\.apps spec\.updateStrategy$/,
    allows: (value) => fieldAt(value, 'type') === 'Recreate',
  },
]

/** The feature gate with which the API server would not report this error, if there is one. */
export function findRelaxingGate(
  { path }: FieldError,
  { resource, object }: RequestAttributes,
  minor: number,
): string | undefined {
  if (resource.kind.custom || object === null) return undefined
  const subject = `${resourceText(resource.gvr)} ${path}`
  const gate = GATES.find(({ from, field }) => minor >= from && field.test(subject))
  if (gate === undefined) return undefined
  const steps = path
    .split(/[.[]/)
    .map((step) => (step.endsWith(']') ? Number.parseInt(step, 10) : step))
  const value = fieldAt(object, ...steps)
  return value !== undefined && gate.allows(value) ? gate.name : undefined
}

import { ADMISSION_GROUP } from '../../apiserver/api-version.ts'
import { BREAK_GLASS_LABEL, BREAK_GLASS_POLICY } from '../../webhook/selectors.ts'
import { MANAGED_BY, type Manifest } from './account.ts'
import { LABEL_WRITES, RECORDER_SPECS } from './break-glass-record.ts'

// This file has the admission policy that limits who may put a namespace under break-glass. The API
// server evaluates it by itself, so it also works while the functions are down.

const HAD_LABEL = `oldObject != null && has(oldObject.metadata.labels) && '${BREAK_GLASS_LABEL}' in oldObject.metadata.labels`

/**
 * The permission has an API group of its own, because tenants often have every verb on namespaces.
 * It is asked for outside any namespace, because they may also have every right inside their own.
 */
const HAS_PERMISSION =
  "authorizer.group('countersign.dev').resource('break-glass').name(object.metadata.name).check('use').allowed()"

/**
 * A cloud's own authorizer may not know our permission, and must not lock an administrator out
 * during an outage. Whoever may delete the binding could add the label anyway.
 */
const IS_ADMINISTRATOR = `authorizer.group('${ADMISSION_GROUP}').resource('validatingadmissionpolicybindings').name('${BREAK_GLASS_POLICY}').check('delete').allowed()`

const MESSAGE = `the label ${BREAK_GLASS_LABEL} turns off Countersign's checks in a namespace, so adding it needs the permission to use break-glass in the API group countersign.dev: leave the label out, or ask an administrator of the cluster`

/**
 * That policy and those that record break-glass, each before its binding, as they are created. They
 * are the same for every cluster and deployment. They lack the label with the cluster's name,
 * because `kubectl apply --prune` of the webhooks deletes the admission policies that have it.
 */
export function createBreakGlassPolicies(): [policy: Manifest, binding: Manifest, ...Manifest[]] {
  const expression = `(${HAD_LABEL}) || ${HAS_PERMISSION} || ${IS_ADMINISTRATOR}`
  const validations = [{ expression, message: MESSAGE, reason: 'Forbidden' }]
  const guard = { failurePolicy: 'Fail', matchConstraints: LABEL_WRITES, validations }
  return [
    ...bindPolicy(BREAK_GLASS_POLICY, guard, 'Deny'),
    ...Object.entries(RECORDER_SPECS).flatMap(([name, spec]) => bindPolicy(name, spec, 'Audit')),
  ]
}

function bindPolicy(name: string, spec: object, action: string): [Manifest, Manifest] {
  const apiVersion = `${ADMISSION_GROUP}/v1`
  const metadata = { name, labels: MANAGED_BY }
  return [
    { apiVersion, kind: 'ValidatingAdmissionPolicy', metadata, spec },
    {
      apiVersion,
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata,
      spec: { policyName: name, validationActions: [action] },
    },
  ]
}

import { kubernetesYaml } from '#cli/common/output/kubernetes-yaml.ts'
import { textAt, valueAt } from '#shared/json/fields.ts'
import { isRecord } from '#shared/json.ts'
import { type Origin, toText } from '../../notes.ts'
import { compact, filled, formatHeader } from '../../policy.ts'
import { given } from '../../signers.ts'
import { AUTOGEN } from '../match.ts'
import { NOT_KUBELET, NOT_TERMINATING } from './default-filters.ts'
import type { Named, ValidatingPlan } from './plan.ts'
import { AS_WILDCARDS } from './texts.ts'

const API_VERSION = 'policies.kyverno.io/v1'

/** The engine spares an update by the fields that it changes, unless the policy reads `oldObject`. */
const EVERY_UPDATE = { name: 'everyUpdate', expression: 'oldObject != null' }

/** Comments for the match conditions and variables that the translation adds. */
const COMMENTS: Readonly<Record<string, string>> = {
  [EVERY_UPDATE.name]:
    'Unless a policy reads oldObject, an update passes if it changes no checked field.',
  [NOT_KUBELET.name]: 'By default, Kyverno skips the requests of kubelets.',
  [NOT_TERMINATING.name]: 'A kubelet has to finish a deletion that has begun.',
  existingViolation:
    'As with allowExistingViolations, an object that failed before may be updated.',
  subject: 'A deletion has only the old object.',
  pod: 'The Pod, or the Pod template of a controller.',
}

function getKind({ namespace }: ValidatingPlan): string {
  return `${namespace === undefined ? '' : 'Namespaced'}ValidatingPolicy`
}

export function formatPolicy(plan: ValidatingPlan): string {
  const { name, parent, origin, resourceRules, validations, variables } = plan
  const { spec, namespace } = parent
  const readsObject = /\bobject\b/.test(JSON.stringify([validations, variables]))
  const readsOld = /\boldObject\b/.test(
    JSON.stringify([validations, variables, plan.matchConditions]),
  )
  const everyUpdate = plan.judgesEveryUpdate && readsObject && !readsOld ? [EVERY_UPDATE] : []
  const isOnlyPods =
    JSON.stringify(resourceRules.map((rule) => valueAt(rule, 'resources'))) === '[["pods"]]'
  const disabled = (isEnabled: unknown) => (isEnabled === false ? { enabled: false } : undefined)
  const document = {
    apiVersion: API_VERSION,
    kind: getKind(plan),
    metadata: given({ name, namespace, ...copyMetadata(origin) }),
    spec: given({
      validationActions: plan.actions,
      failurePolicy: plan.failurePolicy,
      webhookConfiguration: given({
        timeoutSeconds: spec.webhookConfiguration?.timeoutSeconds ?? spec.webhookTimeoutSeconds,
      }),
      evaluation: given({
        admission: disabled(spec.admission),
        background: disabled(spec.background),
      }),
      autogen: isOnlyPods ? { podControllers: { controllers: [] } } : undefined,
      matchConstraints: given({
        namespaceSelector: plan.namespaceSelector,
        resourceRules,
        excludeResourceRules: filled(plan.excludeResourceRules),
      }),
      matchConditions: filled(plan.matchConditions),
      variables: filled([...variables, ...everyUpdate]),
      validations: filled(validations),
      auditAnnotations: filled(plan.auditAnnotations),
    }),
  }
  const body = compact(kubernetesYaml(document)).replaceAll(/^ {4}- name: (.+)$/gm, (line, key) =>
    Object.hasOwn(COMMENTS, key) ? `    # ${COMMENTS[key]}\n${line}` : line,
  )
  const remarks = [
    ...(plan.excludeResourceRules.length > 0
      ? ["It excludes the kinds that Kyverno's resourceFilters do by default."]
      : []),
    ...(body.includes(AS_WILDCARDS)
      ? ["As in Kyverno, * and ? in the object's values are wildcards."]
      : []),
  ]
  return `${formatHeader(`rule ${plan.rule} of Kyverno's ${parent.name}`, origin, remarks)}${body}`
}

/** An exception, and the policies for which it has the same conditions. */
export interface ExceptionPlan {
  name: string
  namespace: string
  origin: Origin
  conditions: readonly Named[]
  policies: readonly ValidatingPlan[]
}

export function formatException({ name, namespace, origin, conditions, policies }: ExceptionPlan) {
  const body = kubernetesYaml({
    apiVersion: API_VERSION,
    kind: 'PolicyException',
    metadata: given({ name, namespace, ...copyMetadata(origin) }),
    spec: given({
      policyRefs: policies.map((each) => ({ kind: getKind(each), name: each.name })),
      matchConditions: filled(conditions),
    }),
  })
  const title = `Kyverno's PolicyException ${textAt(origin.object.value, 'metadata', 'name')}`
  return `${formatHeader(title, origin)}${body}`
}

/** Keys that say how the original was applied, or that only it understands. */
const NOT_COPIED = /^(kubectl\.kubernetes\.io|meta\.helm\.sh|argocd\.argoproj\.io)\//

function copyMetadata({ object }: Origin) {
  const copy = (field: string) => {
    const written = valueAt(object.value, 'metadata', field)
    const entries = Object.entries(isRecord(written) ? written : {})
      .filter(([key, value]) => key !== AUTOGEN && !NOT_COPIED.test(key) && value !== null)
      .map(([key, value]) => [key, toText(value)])
    return given(Object.fromEntries(entries))
  }
  return { labels: copy('labels'), annotations: copy('annotations') }
}

import { textAt, valueAt } from '#shared/json/fields.ts'
import { isRecord } from '#shared/json.ts'
import { getsAutogen } from '#shared/policy/compile/autogen.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { type Origin, toText } from '../../notes.ts'
import { compact, filled, formatHeader } from '../../policy.ts'
import { given } from '../../signers.ts'
import { TTL } from '../left-behind.ts'
import { AUTOGEN } from '../match.ts'
import type { Named, ValidatingPlan } from './plan.ts'

const API_VERSION = 'policies.kyverno.io/v1'

function getKind({ namespace }: ValidatingPlan): string {
  return `${namespace === undefined ? '' : 'Namespaced'}ValidatingPolicy`
}

export function formatPolicy(plan: ValidatingPlan): string {
  const { name, parent, origin, resourceRules, matchConditions, variables, validations } = plan
  const { spec, namespace } = parent
  const disabled = (isEnabled: unknown) => (isEnabled === false ? { enabled: false } : undefined)
  const document = {
    apiVersion: API_VERSION,
    kind: getKind(plan),
    metadata: given({ name, namespace, ...copyMetadata(origin) }),
    spec: given({
      validationActions: plan.actions,
      failurePolicy: plan.failurePolicy,
      evaluation: given({
        admission: disabled(spec.admission),
        background: disabled(spec.background),
      }),
      autogen: getsAutogen(resourceRules) ? { podControllers: { controllers: [] } } : undefined,
      matchConstraints: given({
        namespaceSelector: plan.namespaceSelector,
        resourceRules,
      }),
      matchConditions: filled(withoutComments(matchConditions)),
      variables: filled(withoutComments(variables)),
      validations: filled(validations),
      auditAnnotations: filled(plan.auditAnnotations),
    }),
  }
  const body = compact(kubernetesYaml(document)).replaceAll(/^ {4}- name: (.+)$/gm, (line, key) => {
    const { comment } = [...matchConditions, ...variables].find((each) => each.name === key) ?? {}
    return comment === undefined ? line : `${comment.replaceAll(/^/gm, '    # ')}\n${line}`
  })
  return `${formatHeader(`rule ${plan.rule} of Kyverno's ${parent.name}`, origin)}${body}`
}

function withoutComments(list: readonly Named[]): object[] {
  return list.map(({ name, expression }) => ({ name, expression }))
}

/** An exception, and the policies for which it has the same conditions. */
export interface ExceptionPlan {
  name: string
  namespace: string
  origin: Origin
  expiresAt: string | undefined
  conditions: readonly Named[]
  policies: readonly ValidatingPlan[]
}

export function formatException(plan: ExceptionPlan): string {
  const { name, namespace, origin, expiresAt, conditions, policies } = plan
  const body = kubernetesYaml({
    apiVersion: API_VERSION,
    kind: 'PolicyException',
    metadata: given({ name, namespace, ...copyMetadata(origin) }),
    spec: given({
      policyRefs: policies.map((each) => ({ kind: getKind(each), name: each.name })),
      matchConditions: filled(conditions),
      expiresAt,
    }),
  })
  const title = `Kyverno's PolicyException ${textAt(origin.object.value, 'metadata', 'name')}`
  return `${formatHeader(title, origin)}${body}`
}

/** The labels and annotations of the tools that applied the original, which are not copied. */
const NOT_COPIED =
  /^(kubectl\.kubernetes\.io|(meta\.)?helm\.sh|argocd\.argoproj\.io|\w+\.toolkit\.fluxcd\.io)\/|^app\.kubernetes\.io\/managed-by$/

function copyMetadata({ object }: Origin) {
  const copy = (field: string) => {
    const written = valueAt(object.value, 'metadata', field)
    const entries = Object.entries(isRecord(written) ? written : {})
      .filter(
        ([key, value]) => key !== AUTOGEN && key !== TTL && !NOT_COPIED.test(key) && value !== null,
      )
      .map(([key, value]) => [key, toText(value)])
    return given(Object.fromEntries(entries))
  }
  return { labels: copy('labels'), annotations: copy('annotations') }
}

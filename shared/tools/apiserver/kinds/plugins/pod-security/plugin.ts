import { getName, objectAt, stringAt } from '../../../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../../../json.ts'
import {
  type AdmissionPlugin,
  type ChainContext,
  forbiddenRequest,
  type RequestAttributes,
} from '../../../context.ts'
import { NAMESPACES } from '../../../match.ts'
import { fieldErrorText, invalid } from '../../../status.ts'
import { findLaterMinor, STATE_VERSION } from '../../../versions.ts'
import { TEMPLATE_BY_RESOURCE } from '../../strategy/pod-spec.ts'
import { getContainers, getTarget } from '../requests.ts'
import { plural, USER_NAMESPACES_SINCE } from './check.ts'
import {
  findViolations,
  mayBeStricter,
  POD_SECURITY_PREFIX,
  type PodStandard,
  readStandards,
  standardText,
} from './standard.ts'

const PODS = { group: '', resource: 'pods' }

/** The API server's names for the violations that a user namespace can excuse. */
const USER_NAMESPACE_REASONS = ['runAsNonRoot != true', 'runAsUser=0', 'procMount']

/** Holds Pods to the standards in their namespace's labels. Workloads only get warnings. */
export const POD_SECURITY: AdmissionPlugin = {
  name: 'PodSecurity',
  validate(request, context) {
    const { object } = request
    if (object === null) return
    const target = getTarget(request)
    const path = TEMPLATE_BY_RESOURCE[target]
    if (target === 'namespaces') checkNamespace(object, request, context)
    else if (target === 'pods' || target === 'pods/ephemeralcontainers')
      checkPod(object, request, context)
    else if (path) {
      const namespace = context.cluster.get(NAMESPACES, '', request.namespace)
      if (namespace) advise(objectAt(object, ...path), readStandards(namespace), context)
    }
  },
}

/** An update that brings no new image is not checked, so that old Pods can still be managed. */
function checkPod(pod: JsonObject, request: RequestAttributes, context: ChainContext): void {
  const images = (each: JsonObject) =>
    getContainers(each).map((container) => stringAt(container, 'image'))
  if (request.oldObject && isJsonEqual(images(pod), images(request.oldObject))) return
  const standards = readStandards(context.namespace(request.namespace) ?? {})
  const { enforce, audit, warn } = standards
  // The API server annotates these too, but the annotation has no useful information.
  if ([enforce, audit, warn].every(({ level }) => level === 'privileged')) return
  context.annotate(`${POD_SECURITY_PREFIX}enforce-policy`, standardText(enforce))
  const refusal = describeViolations(pod, enforce, context)
  advise(pod, refusal ? { audit } : standards, context)
  if (refusal) throw forbiddenRequest(request, `violates ${refusal}`)
}

function advise(
  pod: JsonObject,
  { audit, warn }: { audit: PodStandard; warn?: PodStandard },
  context: ChainContext,
): void {
  const audited = describeViolations(pod, audit, context)
  if (audited)
    context.annotate(`${POD_SECURITY_PREFIX}audit-violations`, `would violate ${audited}`)
  const warned = warn && describeViolations(pod, warn, context)
  if (warned) context.warn(`would violate ${warned}`)
}

function describeViolations(
  pod: JsonObject,
  standard: PodStandard,
  context: ChainContext,
): string | undefined {
  const violations = findViolations(pod, standard, context.cluster.minor)
  const mayBeRelaxed =
    context.cluster.minor < USER_NAMESPACES_SINCE && objectAt(pod, 'spec').hostUsers === false
  if (mayBeRelaxed && violations.some(([reason]) => USER_NAMESPACE_REASONS.includes(reason)))
    context.assume(
      'hostUsers: false relaxes no Pod Security check, as up to 1.34 without the feature gate UserNamespacesPodSecurityStandards',
    )
  const since = findLaterMinor(
    context.cluster,
    (minor) =>
      violations.length > 0 && findViolations(pod, standard, minor).length < violations.length,
  )
  if (since !== undefined)
    context.assume(
      `the cluster has Kubernetes 1.${context.cluster.minor}, and not 1.${since}, whose Pod Security Standards allow more of this Pod; ${STATE_VERSION}`,
    )
  const texts = violations.map(([reason, detail]) => `${reason} (${detail})`)
  return texts.length > 0
    ? `PodSecurity "${standardText(standard)}": ${texts.join(', ')}`
    : undefined
}

function checkNamespace(
  namespace: JsonObject,
  { oldObject, resource, name }: RequestAttributes,
  context: ChainContext,
): void {
  const { enforce, errors } = readStandards(namespace)
  const before = readStandards(oldObject ?? {})
  if (
    errors.length > 0 &&
    !isJsonEqual(errors.map(fieldErrorText), before.errors.map(fieldErrorText))
  ) {
    throw invalid(resource.kind.gvk, name, errors)
  }
  if (oldObject === null || !mayBeStricter(enforce, before.enforce)) return
  const warnings = existingViolations(name, enforce, context)
  if (warnings.length === 0) return
  context.warn(
    `existing pods in namespace "${name}" violate the new PodSecurity enforce level "${standardText(enforce)}"`,
  )
  for (const warning of warnings) context.warn(warning)
}

/** One line for all Pods that fail for the same reasons. */
function existingViolations(
  namespace: string,
  standard: PodStandard,
  { cluster }: ChainContext,
): string[] {
  const groups = new Map<string, string[]>()
  for (const pod of cluster.list(PODS, namespace)) {
    const reasons = findViolations(pod, standard, cluster.minor)
      .map(([reason]) => reason)
      .join(', ')
    const names = groups.get(reasons) ?? []
    names.push(getName(pod))
    if (reasons !== '') groups.set(reasons, names)
  }
  const lines = [...groups].map(([reasons, [first, ...others]]) => {
    const more = others.length > 0 ? ` (and ${others.length} other ${plural('pod', others)})` : ''
    return `${first}${more}: ${reasons}`
  })
  return lines.sort()
}

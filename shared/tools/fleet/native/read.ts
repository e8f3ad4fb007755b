import { isForbidden } from '../../../cluster/kube-client.ts'
import { toAdmissionError } from '../../../errors.ts'
import { getName, objectsAt, stringAt, stringsAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { ADMISSION_GROUP } from '../../apiserver/api-version.ts'
import { grouped } from '../../grouped.ts'
import type { ApiResource, Discovery } from '../audit/discovery.ts'
import type { UnreadPolicies } from '../audit/report.ts'
import type { ObjectSource } from '../audit/resources.ts'

export const MUTATING_KIND = 'MutatingAdmissionPolicy'
export const VALIDATING_KIND = 'ValidatingAdmissionPolicy'

export const NATIVE_KINDS = [MUTATING_KIND, VALIDATING_KIND] as const

export type NativeKind = (typeof NATIVE_KINDS)[number]

/** A policy that may refuse or change a new Pod or Job, and the bindings through which it may. */
export interface NativePolicy {
  kind: NativeKind
  object: JsonObject
  bindings: readonly JsonObject[]
}

/** Lists the policies of these kinds. It never rejects: what it could not list is in `unread`. */
export async function readPolicies(
  source: ObjectSource,
  kinds: readonly NativeKind[],
): Promise<{ policies: NativePolicy[]; unread: UnreadPolicies[]; servesMutating: boolean }> {
  const discovery = await discoverGroup(source, ADMISSION_GROUP)
  const policies: NativePolicy[] = []
  const unread: UnreadPolicies[] = []
  for (const kind of kinds) {
    const found = await readKind(kind, source, discovery).catch((thrown: unknown) =>
      isForbidden(thrown)
        ? 'this login may not list them and their bindings'
        : toAdmissionError(thrown, 'listing them').message,
    )
    if (typeof found === 'string') unread.push({ kind, message: found })
    else policies.push(...found)
  }
  const servesMutating = discovery.resources.some(
    ({ kind, version }) => kind === MUTATING_KIND && version === 'v1',
  )
  return { policies, unread, servesMutating }
}

/** Like `source.discover`, but an error is returned as a failure of the whole group. */
export async function discoverGroup(source: ObjectSource, group: string): Promise<Discovery> {
  try {
    const { resources, failures } = await source.discover(new Set([group]))
    return { resources: resources.filter((each) => each.group === group), failures }
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'discovery')
    return { resources: [], failures: [{ group, version: '', message }] }
  }
}

/** Returns the policies, or why they are not known. */
async function readKind(
  kind: NativeKind,
  source: ObjectSource,
  { resources, failures }: Discovery,
): Promise<NativePolicy[] | string> {
  const [policyApi, bindingApi] = [kind, `${kind}Binding`].map((wanted) =>
    resources.find((each) => each.kind === wanted),
  )
  if (policyApi === undefined || bindingApi === undefined) {
    if (source.isDump) return 'the dump lacks them or their bindings'
    // Only discovery tells that a kind is not served, because RBAC answers 403 before any 404.
    return failures[0]?.message ?? []
  }
  const list = (api: ApiResource) => source.listResource(api, '', (each) => withType(each, api))
  const bindings = grouped(await list(bindingApi), (each) => stringAt(each, 'spec', 'policyName'))
  if (bindings.size === 0) return []
  return (await list(policyApi)).filter(mayMatchNewPods).flatMap((object) => {
    const own = (bindings.get(getName(object)) ?? []).filter(
      (each) => mayDecide(each) || mayFail(object),
    )
    return own.length > 0 ? { kind, object, bindings: own } : []
  })
}

/** An API server leaves the kind and the apiVersion out of the items of a list. */
export function withType(item: JsonObject, { apiVersion, kind }: ApiResource): JsonObject {
  return { ...item, apiVersion, kind }
}

/** A quick test that keeps the other policies from being compiled. The model does the matching. */
function mayMatchNewPods(policy: JsonObject): boolean {
  return objectsAt(policy, 'spec', 'matchConstraints', 'resourceRules').some(
    (rule) =>
      stringsAt(rule, 'operations').some((each) => each === 'CREATE' || each === '*') &&
      stringsAt(rule, 'resources').some((each) => /^(pods|jobs|\*)(\/\*)?$/.test(each)),
  )
}

/** False for a binding that only warns or audits, whatever the expressions and parameters are. */
export function mayDecide(binding: JsonObject): boolean {
  return (
    binding.kind === `${MUTATING_KIND}Binding` ||
    stringsAt(binding, 'spec', 'validationActions').includes('Deny') ||
    stringAt(binding, 'spec', 'paramRef', 'parameterNotFoundAction') === 'Deny'
  )
}

/**
 * An unknown kind of parameter, or an error in an audit annotation, refuses under any binding, unless
 * the policy fails open.
 */
function mayFail(policy: JsonObject): boolean {
  if (stringAt(policy, 'spec', 'failurePolicy') === 'Ignore') return false
  return (
    stringAt(policy, 'spec', 'paramKind', 'kind') !== '' ||
    objectsAt(policy, 'spec', 'auditAnnotations').length > 0
  )
}

import { BUILT_IN_RESOURCES, type BuiltInResource, builtInType } from '../../../schema/built-in.ts'
import { schemaOfType } from '../../../schema/go/schema.ts'
import { parseGroupVersion } from '../api-version.ts'
import type { ServedKind, ServedResource } from '../catalog.ts'
import { roundTrips } from './convert/internal.ts'
import { defaulter } from './defaults/apply.ts'
import { decodeStruct } from './go/decode.ts'
import { withOwnLabels, withSharedLabels } from './strategy/workloads.ts'

/** Subresources that are younger than their kind, with the first minor version to serve them. */
const LATE_SUBRESOURCES: Readonly<Record<string, number>> = { 'pods/resize': 33 }

/** This group registers no defaults, not even those of the core types that it uses. */
const GROUP_WITHOUT_DEFAULTS = 'node.k8s.io'

const setDefaults = defaulter({})
const setDefaultsAndConvert = defaulter(roundTrips(builtInType))
const kinds = new Map<string, ServedKind>()

/** `typeName` is the kind's Go type, such as `autoscaling/v1.Scale`. */
export function builtInKind(apiVersion: string, typeName: string): ServedKind {
  const key = `${apiVersion} ${typeName}`
  const kind = kinds.get(key) ?? newKind(apiVersion, typeName)
  kinds.set(key, kind)
  return kind
}

function newKind(apiVersion: string, typeName: string): ServedKind {
  const type = builtInType(typeName)
  const kind = typeName.slice(typeName.indexOf('.') + 1)
  const gvk = { ...parseGroupVersion(apiVersion), kind }
  return {
    gvk,
    schema: schemaOfType(type),
    decode: (value, decoded) =>
      decodeStruct(
        type,
        {
          ...(kind === 'Job' ? withOwnLabels(value) : value),
          kind: value.kind || kind,
          apiVersion: value.apiVersion || apiVersion,
        },
        undefined,
        decoded,
      ),
    withDefaults(object, options) {
      if (gvk.group === GROUP_WITHOUT_DEFAULTS) return object
      const rewrite = options?.staysVersioned ? setDefaults : setDefaultsAndConvert
      const defaulted = decodeStruct(type, object, rewrite, object).object
      return kind === 'Job' ? withSharedLabels(defaulted, object) : defaulted
    },
  }
}

function toServed(each: BuiltInResource): { served: ServedResource; since: number } {
  const { group, version, resource, subresource, isNamespaced, verbs } = each
  const kind = builtInKind(each.kindApiVersion, each.typeName)
  const served = { gvr: { group, version, resource }, subresource, kind, isNamespaced, verbs }
  return { served, since: LATE_SUBRESOURCES[`${resource}/${subresource}`] ?? each.since }
}

/** Newer servers have MutatingAdmissionPolicy in v1, with the fields of v1beta1. */
function withStablePolicies(each: BuiltInResource): BuiltInResource[] {
  const isPolicy = each.version === 'v1beta1' && each.resource.startsWith('mutatingadmissionpolic')
  return isPolicy ? [{ ...each, version: 'v1', kindApiVersion: `${each.group}/v1` }, each] : [each]
}

const ALL = BUILT_IN_RESOURCES.flatMap(withStablePolicies).map(toServed)

export function builtInResources(minor: number): ServedResource[] {
  return ALL.filter(({ since }) => since <= minor).map(({ served }) => served)
}

import { BUILT_IN_RESOURCES, type BuiltInResource, builtInType } from '../../../schema/built-in.ts'
import { schemaOfType } from '../../../schema/go/schema.ts'
import { parseGroupVersion } from '../api-version.ts'
import type { ServedKind, ServedResource } from '../catalog.ts'
import { roundTrips } from './convert/internal.ts'
import { defaulter } from './defaults/apply.ts'
import { decodeStruct, type ValueRewrite } from './go/decode.ts'
import { withOwnLabels, withSharedLabels } from './strategy/workloads.ts'

/** Subresources that are younger than their kind, with the first minor version to serve them. */
const LATE_SUBRESOURCES: Readonly<Record<string, number>> = { 'pods/resize': 33 }

/** This group registers no defaults, not even those of the core types that it uses. */
const GROUP_WITHOUT_DEFAULTS = 'node.k8s.io'

// All three are bounded by the supported versions.
const defaulters = new Map<number, Record<'versioned' | 'converted', ValueRewrite>>()
const kinds = new Map<string, ServedKind>()
const resources = new Map<number, readonly ServedResource[]>()

function getDefaulters(minor: number) {
  const both = defaulters.get(minor) ?? {
    versioned: defaulter(minor, {}),
    converted: defaulter(minor, roundTrips(builtInType)),
  }
  defaulters.set(minor, both)
  return both
}

/** `typeName` is the kind's Go type, such as `autoscaling/v1.Scale`. */
export function builtInKind(apiVersion: string, typeName: string, minor: number): ServedKind {
  const key = `${apiVersion} ${typeName} ${minor}`
  const kind = kinds.get(key) ?? newKind(apiVersion, typeName, minor)
  kinds.set(key, kind)
  return kind
}

function newKind(apiVersion: string, typeName: string, minor: number): ServedKind {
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
      const rewrite = getDefaulters(minor)[options?.staysVersioned ? 'versioned' : 'converted']
      const defaulted = decodeStruct(type, object, rewrite, object).object
      return kind === 'Job' ? withSharedLabels(defaulted, object) : defaulted
    },
  }
}

function toServed(each: BuiltInResource, minor: number): ServedResource {
  const { group, version, resource, subresource, isNamespaced, verbs } = each
  const kind = builtInKind(each.kindApiVersion, each.typeName, minor)
  return { gvr: { group, version, resource }, subresource, kind, isNamespaced, verbs }
}

/** Newer servers have MutatingAdmissionPolicy in v1, with the fields of v1beta1. */
function withStablePolicies(each: BuiltInResource): BuiltInResource[] {
  const isPolicy = each.version === 'v1beta1' && each.resource.startsWith('mutatingadmissionpolic')
  return isPolicy ? [{ ...each, version: 'v1', kindApiVersion: `${each.group}/v1` }, each] : [each]
}

const ALL = BUILT_IN_RESOURCES.flatMap(withStablePolicies)

export function builtInResources(minor: number): readonly ServedResource[] {
  const isServed = ({ resource, subresource, since }: BuiltInResource) =>
    (LATE_SUBRESOURCES[`${resource}/${subresource}`] ?? since) <= minor
  const served = resources.get(minor) ?? ALL.filter(isServed).map((each) => toServed(each, minor))
  resources.set(minor, served)
  return served
}

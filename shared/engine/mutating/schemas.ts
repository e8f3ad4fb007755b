import type { AdmissionRequest } from '../../admission/types.ts'
import { toAdmissionError, toPublicError } from '../../errors.ts'
import { objectAt, objectsAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import type { KindSchema } from '../../policy/mutation/apply.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { builtInType, findBuiltInSchema } from '../../schema/built-in.ts'
import { PRESERVE, toMergeSchema } from '../../schema/custom.ts'
import type { TypeSchema } from '../../schema/types.ts'
import type { Resolver } from '../host-calls/resolver.ts'

// This module brings the type table with it, so it is loaded for the first apply configuration.

const ANY_RESOURCE = { [PRESERVE]: true }

const converted = new WeakMap<JsonObject, TypeSchema>()

function convert(openApi: JsonObject): TypeSchema {
  const schema =
    converted.get(openApi) ?? toMergeSchema(openApi, builtInType('meta/v1.ObjectMeta'), true)
  converted.set(openApi, schema)
  return schema
}

/** The schema of a built-in kind or of a CRD in the project, or else one for `metadata` alone. */
export function findSchema({ schemas }: CompiledPolicy, request: AdmissionRequest): KindSchema {
  const { group, version, kind } = request.kind
  const own = schemas?.[`${group}/${version}/${kind}`]
  const schema = own ? convert(own) : findBuiltInSchema(request.kind)
  return schema ? { schema } : describeUnknown(request, 'the project has no such CRD')
}

/** The schema of the cluster's CRD. Never throws. */
export async function fetchSchema(
  request: AdmissionRequest,
  resolver: Resolver,
): Promise<KindSchema> {
  const { resource, group, version } = request.resource
  try {
    const versions = objectsAt(
      await resolver.definition(`${resource}.${group}`),
      'spec',
      'versions',
    )
    const served = versions.find(({ name }) => name === version)
    return served
      ? { schema: convert(objectAt(served, 'schema', 'openAPIV3Schema')) }
      : describeUnknown(request, 'the cluster has no such CRD')
  } catch (thrown) {
    const error = toPublicError(toAdmissionError(thrown, 'reading the CRD'))
    return { ...describeUnknown(request, error.message), error }
  }
}

function describeUnknown({ kind }: AdmissionRequest, why: string): KindSchema {
  const whyPartial = `the schema of ${kind.kind} is not known (${why}); put its CRD beside the policy, or use a JSONPatch`
  return { schema: convert(ANY_RESOURCE), whyPartial }
}

import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { ADMISSION_GROUP } from '../api-version.ts'
import type { ChainContext, RequestAttributes } from '../context.ts'
import { quoted } from '../kinds/validation/printed.ts'
import type { FieldError } from '../status.ts'

const SUFFIX = '.static.k8s.io'
const RESERVED = `names ending with "${SUFFIX}" are reserved for static manifest-based configurations and cannot be managed via the API`

/** This version has the feature gate ManifestBasedAdmissionControlConfig, and warns while it is off. */
const WARNED_SINCE = 36
/** The gate is on from this version. */
export const RESERVED_SINCE = 37

/** The error of a webhook configuration, policy or binding that only a file of the API server may hold. */
export function findStaticNameError(object: JsonObject): FieldError | undefined {
  const name = getName(object)
  return name.endsWith(SUFFIX) && stringAt(object, 'apiVersion').startsWith(`${ADMISSION_GROUP}/`)
    ? { path: 'metadata.name', type: 'Invalid value', value: quoted(name), detail: RESERVED }
    : undefined
}

/** An object that was stored under such a name earlier can still be updated. */
export function checkStaticName(request: RequestAttributes, context: ChainContext): FieldError[] {
  const { minor } = context.cluster
  const error = findStaticNameError(request.object ?? {})
  if (error === undefined || minor < WARNED_SINCE || request.resource.subresource !== '') return []
  if (minor >= RESERVED_SINCE && request.oldObject === null) return [error]
  context.warn(`${error.path}: ${RESERVED}`)
  return []
}

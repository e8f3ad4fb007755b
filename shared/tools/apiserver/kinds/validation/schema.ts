import type { TypeSchema } from '../../../../schema/types.ts'
import type { ObjectField } from './field.ts'

/**
 * The API server does not validate by its OpenAPI document, and admits what the document forbids in
 * these fields and below them. Most are dropped while their feature gate is off.
 */
const UNENFORCED = [
  /^CSINode\.spec\.drivers$/,
  /^Node\.spec\.configSource$/,
  /^ResourceClaim(Template)?\..*\.tolerations$/,
  /^ResourceSlice\.spec\.sharedCounters$/,
  /^ResourceSlice\.spec\.devices\.(capacity\.requestPolicy|consumesCounters|nodeSelector|taints)$/,
  /^VolumeAttachment\.spec\.source\.inlineVolumeSpec$/,
]

/** Checks what the API server's OpenAPI document says of a kind: required fields and enums. */
export function checkBySchema(object: ObjectField, kind: string, schema: TypeSchema): void {
  for (const [name, member] of schema.fields ?? []) {
    // Metadata has checks of its own, and most kinds drop their status.
    if (name !== 'metadata' && name !== 'status')
      checkField(object.at(name), member, `${kind}.${name}`)
  }
}

function checkField(field: ObjectField, schema: TypeSchema, path: string): void {
  if (UNENFORCED.some((pattern) => pattern.test(path))) return
  // Go cannot tell a missing number, boolean or struct from its zero value.
  const isEmpty = !field.isSet || field.value === '' || (schema.type === 'list' && !field.isFilled)
  if (schema.isRequired && isEmpty) field.missing()
  else if (schema.values && field.value !== schema.default) field.ifSet?.oneOf(...schema.values)
  if (!field.isSet) return
  for (const [name, member] of schema.fields ?? [])
    checkField(field.at(name), member, `${path}.${name}`)
  if (schema.items === undefined) return
  const items = schema.type === 'list' ? field.items : field.entries.map(([, value]) => value)
  for (const item of items) checkField(item, schema.items, path)
}

import { utf8Length } from '../../../../../cel/code-points.ts'
import { dns1035Label } from '../../../../../cel/library/named-formats.ts'
import { objectAt } from '../../../../../json/fields.ts'
import type { ObjectField } from '../field.ts'
import { joined, messagesIf } from '../values.ts'
import { followPath } from './node.ts'

const MAX_WARNING_BYTES = 256
const MAX_SELECTABLE_FIELDS = 8
const COLUMN_TYPES = 'boolean,date,integer,number,string'
const COLUMN_FORMATS = 'byte,date,date-time,double,float,int32,int64,password'

/** The keywords that a root may have beside a status subresource, as the message lists them. */
const WITH_STATUS =
  'Description Type Format Title Maximum ExclusiveMaximum Minimum ExclusiveMinimum MaxLength MinLength Pattern MaxItems MinItems UniqueItems MultipleOf Required Items Properties ExternalDocs Example XPreserveUnknownFields XValidations'

/** The API server prints whole versions in its internal form; their names stand for them here. */
export function checkVersions(versions: ObjectField): void {
  const { items } = versions
  const names = items.map((version) => version.at('name').text)
  for (const version of items) {
    const schema = version.at('schema').at('openAPIV3Schema')
    if (!schema.isSet) schema.missing()
  }
  for (const version of items) {
    version.at('name').satisfies(joined(dns1035Label))
    const warning = version.at('deprecationWarning').ifSet
    if (version.has('deprecated')) warning?.satisfies(warningErrors)
    else warning?.invalid('can only be set for deprecated versions')
  }
  if (new Set(names).size < names.length)
    versions.invalid('must contain unique version names', names)
  if (items.filter((version) => version.at('storage').isFilled).length !== 1) {
    versions.invalid('must have exactly one version marked as storage version', names)
  }
}

function warningErrors(text: string): string[] {
  const at = text.search(/(?! )[\p{C}\p{Z}]/u)
  return messagesIf(
    [utf8Length(text) > MAX_WARNING_BYTES, `must be <= ${MAX_WARNING_BYTES} characters long`],
    [text === '', 'must not be an empty string'],
    [
      at >= 0,
      `must only contain printable UTF-8 characters; non-printable character found at index ${utf8Length(text.slice(0, at))}`,
    ],
  )
}

/**
 * Checks one member of each version. What all versions share is checked once, and is reported
 * below `spec`, where v1beta1 had it.
 */
export function checkEach(
  versions: readonly ObjectField[],
  name: string,
  check: (member: ObjectField, owners: readonly ObjectField[]) => void,
): void {
  const first = versions[0]?.at(name)
  if (first && versions.every((version) => version.at(name).equals(first)))
    check(first.movedTo(`spec.${name === 'schema' ? 'validation' : name}`), versions)
  else for (const version of versions) check(version.at(name), [version])
}

export function checkRootForStatus(root: ObjectField): void {
  const allowed = WITH_STATUS.toLowerCase().split(' ')
  const isAllowed = (key: string) =>
    allowed.includes(key.replace(/-kubernetes|-/g, '').toLowerCase())
  const type = root.at('type')
  const condition = 'at the root of the schema if the status subresource is enabled'
  if (type.isFilled && type.text !== 'object')
    type.invalid(`only "object" is allowed as the type ${condition}`)
  else if (!root.keys.every(isAllowed))
    // The API server prints the whole schema in its internal form.
    root.invalid(`only [${WITH_STATUS}] fields are allowed ${condition}`, root.keys)
}

export function checkScale(scale: ObjectField): void {
  if (!scale.isSet) return
  checkPath(scale.at('specReplicasPath').require(), /^\.spec\./, '.spec')
  checkPath(scale.at('statusReplicasPath').require(), /^\.status\./, '.status')
  checkPath(scale.at('labelSelectorPath').ifFilled, /^\.(spec|status)\./, 'either .spec or .status')
}

function checkPath(path: ObjectField | undefined, start = /^/, under = ''): void {
  if (!path?.text.startsWith('.')) path?.invalid('must be a simple json path starting with .')
  else if (!start.test(path.text)) path.invalid(`should be a json path under ${under}`)
}

export function checkColumn(column: ObjectField): void {
  const among = (field: ObjectField | undefined, choices: string) => {
    if (field && !choices.split(',').includes(field.text))
      field.invalid(`must be one of ${choices}`)
  }
  column.requireAll('name')
  among(column.at('type').require(`must be one of ${COLUMN_TYPES}`), COLUMN_TYPES)
  among(column.at('format').ifFilled, COLUMN_FORMATS)
  checkPath(column.at('jsonPath', 'JSONPath').require())
}

/** `owners` are the versions that have these fields. */
export function checkSelectable(fields: ObjectField, owners: readonly ObjectField[]): void {
  const [schema, ...others] = fields.isFilled ? owners.map((owner) => owner.at('schema')) : []
  if (schema === undefined) return
  // The API server looks for the schema where it has put the fields: in the version or above it.
  if (others.some((other) => !other.equals(schema))) {
    fields.invalid('may only be set when validations.schema is included', '')
    return
  }
  const seen = new Set<string>()
  for (const path of fields.items.flatMap((field) => field.at('jsonPath').require() ?? [])) {
    const found = path.text.includes('[')
      ? 'array notation is not allowed'
      : followPath(objectAt(schema.value, 'openAPIV3Schema'), path.text)
    if (typeof found === 'string') {
      path.invalid(`is an invalid path: ${found}`)
      continue
    }
    if (/^\.metadata(\.|$)/.test(path.text)) path.invalid('must not point to fields in metadata')
    if (!['string', 'boolean', 'integer'].includes(`${found.type}`))
      path.invalid(
        'must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed.',
      )
    path.uniqueIn(seen)
  }
  fields.holding([...seen]).atMost(MAX_SELECTABLE_FIELDS)
}

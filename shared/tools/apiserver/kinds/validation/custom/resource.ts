import { objectAt, stringAt } from '../../../../../json/fields.ts'
import { isJsonObject, type JsonObject } from '../../../../../json.ts'
import { getTypeMeta } from '../../../api-version.ts'
import type { ServedResource } from '../../../catalog.ts'
import type { FieldError } from '../../../status.ts'
import { valueAt } from '../../strategy/edit.ts'
import type { KindCheck, ObjectField } from '../field.ts'
import { checkObjectMeta, pathSegmentErrors } from '../metadata.ts'
import { kindErrors } from '../names.ts'
import { checkGroupVersion } from '../values.ts'
import {
  childNodes,
  EMBEDDED,
  getIdentity,
  itemKey,
  LIST_TYPE,
  RULES,
  type SchemaNode,
  visitNodes,
} from './node.ts'
import { checkOpenApi, checkOpenApiAlone } from './openapi.ts'
import { RuleRun } from './rules.ts'
import { isFormatModelled } from './strings.ts'

const UNCHECKED =
  'some validation rules were not checked because the object was invalid; correct the existing errors to complete validation'

export function customCheck({ kind, subresource }: ServedResource): KindCheck {
  const schema = objectAt(kind.custom?.version, 'schema', 'openAPIV3Schema')
  return (object, old, context) => {
    const wrong = Object.entries(getTypeMeta(kind.gvk)).filter(
      ([key, text]) => object.at(key).text !== text,
    )
    for (const [key, text] of wrong) object.at(key).invalid(`must be ${text}`, object.at(key).text)
    if (wrong.length > 0) return
    const root = { field: object, schema, old: old.value ?? undefined }
    if (subresource === 'status') checkStatus(root, context.cluster.minor)
    else checkOpenApi(root, context.cluster.minor)
    checkReplicas(object, objectAt(kind.custom?.version, 'subresources', 'scale'))
    visitNodes(root, (node) => {
      checkEmbedded(node)
      if (node.schema.format && !isFormatModelled(node.schema, node.field.text))
        context.assumeValid(
          `texts of the format ${node.schema.format} are valid: it is not checked`,
        )
    })
    // If the stored object already has a duplicate, all duplicates are accepted.
    if (old.passes(() => visitNodes({ field: old, schema }, checkDistinct)))
      visitNodes(root, checkDistinct)
    if (!object.errors.some(isBlocking)) new RuleRun(context).check(root)
    else if (hasRules(schema)) object.invalid(UNCHECKED, null)
  }
}

function checkStatus(root: SchemaNode, minor: number): void {
  const status = childNodes(root).find(({ field }) => field.path === 'status')
  if (status) checkOpenApiAlone(status, minor)
}

/** Rules rely on types and sizes, so they do not run if those are wrong. */
function isBlocking({ type, isWrongType }: FieldError): boolean {
  return (
    ['Required value', 'Unsupported value', 'Too long', 'Too many'].includes(type) ||
    isWrongType === true
  )
}

function hasRules(schema: JsonObject): boolean {
  const children = [
    schema.items,
    schema.additionalProperties,
    ...Object.values(objectAt(schema, 'properties')),
  ]
  return RULES in schema || children.filter(isJsonObject).some(hasRules)
}

function checkReplicas(object: ObjectField, scale: JsonObject): void {
  for (const path of [stringAt(scale, 'specReplicasPath'), stringAt(scale, 'statusReplicasPath')]) {
    const replicas = object.movedTo(path).holding(valueAt(objectAt(object.value), path.slice(1)))
    if (path && replicas.number < 0) replicas.invalid('should be a non-negative integer')
  }
}

export function checkEmbedded({ field, schema }: SchemaNode): void {
  if (!schema[EMBEDDED] || !isJsonObject(field.value)) return
  for (const member of [field.at('apiVersion'), field.at('kind')]) {
    if (!member.isSet) member.missing()
    else if (member.value === '') member.invalid('must not be empty')
  }
  checkGroupVersion(field.at('apiVersion'))
  field.at('kind').ifFilled?.satisfies(kindErrors)
  // An embedded object needs no name.
  checkObjectMeta(
    field.at('metadata').holding({ name: 'any', ...objectAt(field.value, 'metadata') }),
    pathSegmentErrors,
  )
  for (const entry of field.at('metadata').at('managedFields').items) {
    const operation = entry.at('operation')
    if (!['Apply', 'Update'].includes(operation.text))
      operation.invalid('must be `Apply` or `Update`', operation.text)
  }
}

function checkDistinct({ field, schema }: SchemaNode): void {
  if (schema[LIST_TYPE] !== 'set' && schema[LIST_TYPE] !== 'map') return
  const counts = new Map<string, number>()
  for (const item of field.items) {
    const key = itemKey(item.value, schema)
    const earlier = counts.get(key) ?? 0
    if (earlier === 1) item.duplicate(getIdentity(item.value, schema))
    counts.set(key, earlier + 1)
  }
}

// Compares two JSON schemas.
import { isDeepStrictEqual } from 'node:util'

/** Each bound, with 1 if a higher value accepts less, and -1 if a lower one does. */
const BOUNDS = {
  minimum: 1,
  exclusiveMinimum: 1,
  minItems: 1,
  minLength: 1,
  minProperties: 1,
  maximum: -1,
  exclusiveMaximum: -1,
  maxItems: -1,
  maxLength: -1,
  maxProperties: -1,
}

/** Parses a schema without its descriptions, which are no promise. */
export function parseSchema(text) {
  return JSON.parse(text, (key, value) =>
    /^(description|title|markdownDescription)$/.test(key) && typeof value === 'string'
      ? undefined
      : value,
  )
}

/** Lines that say where `after` accepts less than `before`, or has another default. */
export function findNarrower(before, after, where = '$') {
  if (after === undefined || after === false) return [`${where}: is not known any more`]
  // A plain value may have become one of several forms.
  const hasBecomeForm = () =>
    getForms(after).some((form) => findNarrower(before, form).length === 0)
  if (getForms(before).length === 0 && after.type === undefined && hasBecomeForm()) return []
  const below = (name) =>
    Object.entries(before[name] ?? {}).flatMap(([key, value]) =>
      findNarrower(value, after[name]?.[key], `${where}.${key}`),
    )
  return [
    ...findNarrowerKeywords(before, after).map((line) => `${where}: ${line}`),
    ...(after.required ?? [])
      .filter((name) => !before.required?.includes(name))
      .map((name) => `${where}.${name}: has become required`),
    ...['properties', 'definitions', '$defs'].flatMap(below),
    ...['items', 'additionalProperties', 'propertyNames']
      .filter((name) => before[name] !== false && after[name] !== undefined)
      .flatMap((name) => findNarrower(before[name] ?? {}, after[name], `${where}.${name}`)),
    ...getForms(before).flatMap((form) => {
      const others = getForms(after).length > 0 ? getForms(after) : [after]
      const tries = others.map((other) => findNarrower(form, other, where))
      return tries.sort((a, b) => a.length - b.length)[0]
    }),
  ]
}

function findNarrowerKeywords(before, after) {
  const listTypes = (schema) => schema.type && [schema.type].flat()
  const listValues = (schema) => schema.enum ?? ('const' in schema ? [schema.const] : undefined)
  const findLost = (list, all) => {
    if (list(after) === undefined || getForms(before).length > 0) return []
    return (list(before) ?? [all]).filter((each) => !list(after).includes(each))
  }
  const isTighter = ([name, sign]) =>
    name in after && (!(name in before) || (after[name] - before[name]) * sign > 0)
  return [
    ...findLost(listTypes, 'every type').map((type) => `does not take ${type} any more`),
    ...findLost(listValues, 'every value').map((value) => `does not take ${value} any more`),
    ...Object.entries(BOUNDS)
      .filter(isTighter)
      .map(([name]) => `${name} is narrower`),
    ...(getForms(before).length === 0 && getForms(after).length > 0 && !fitsOneForm(before, after)
      ? ['fits none of its forms']
      : []),
    // Two patterns cannot be compared by their text. The stored configs try them with values.
    ...('pattern' in after && !('pattern' in before) ? ['has a pattern now'] : []),
    ...(after.$ref === before.$ref ? [] : [`$ref was ${before.$ref}, is ${after.$ref}`]),
    ...('default' in before && !isDeepStrictEqual(before.default, after.default)
      ? [`the default was ${JSON.stringify(before.default)}, is ${JSON.stringify(after.default)}`]
      : []),
  ]
}

/** A required key may have become one of several: every old object has it, and can have none of the others. */
function fitsOneForm({ required = [], properties = {}, additionalProperties }, after) {
  const [form, ...more] = getForms(after).filter(
    (each) =>
      additionalProperties !== false || (each.required ?? []).every((key) => key in properties),
  )
  return (
    more.length === 0 &&
    Object.keys(form ?? {}).join() === 'required' &&
    form.required.every((key) => required.includes(key))
  )
}

function getForms(schema) {
  return schema.anyOf ?? schema.oneOf ?? []
}

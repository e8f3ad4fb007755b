import { spellField } from '../../../../cel/compile/parse/lexer.ts'
import { IS_POD } from './requests.ts'
import { quote } from './text.ts'

/** A CEL subexpression, with the guards that must be true for it not to end in an error. */
export interface Value {
  text: string
  /** CEL tests in order. Each guard may assume that the earlier ones are true. */
  guards: readonly string[]
  type?: 'string' | 'bool' | 'int' | 'double' | 'list' | 'map' | 'optional' | undefined
  /** The variable and the fields that lead to it. */
  path?: readonly string[]
  /**
   * True if the functions merge the Pod template into this value before they evaluate an exception.
   * The copy can then read single fields of the value, but not the value as a whole.
   */
  isOverlaid?: boolean
}

/** What an exception's condition is evaluated on. */
export interface Place {
  /**
   * `written` is the object as it is. As in `matchException`, `spec` adds the fields of the Pod
   * template's spec to a workload, and `pod` also uses the template's labels and annotations. `each`
   * stands for whichever of them the variable `view` holds, out of those that `formatViews` lists.
   */
  view: 'written' | 'spec' | 'pod' | 'each'
  /** Put before the names of the condition's loop variables, so that they hide none of ours. */
  loopPrefix: string
  /** The request may be a deletion, which has no `object`. */
  mayDelete: boolean
}

const OBJECTS = ['object', 'oldObject']

/** The fields that every request about a Pod, a ReplicaSet or a Job has. */
const ALWAYS: ReadonlyMap<string, Value['type']> = new Map([
  ...OBJECTS.flatMap((root): [string, Value['type']][] => [
    [`${root} metadata`, 'map'],
    [`${root} metadata name`, 'string'],
    [`${root} metadata namespace`, 'string'],
    [`${root} kind`, 'string'],
    [`${root} spec`, 'map'],
  ]),
  ['request namespace', 'string'],
  ['request operation', 'string'],
  ['request kind', undefined],
  ['request kind group', 'string'],
  ['request kind kind', 'string'],
  ['request userInfo', undefined],
  ['request userInfo username', 'string'],
])

/** Returns `object`, `oldObject` or `request` as a value. Undefined for any other variable. */
export function readRoot(name: string, { view }: Place): Value | undefined {
  if (name !== 'request' && !OBJECTS.includes(name)) return undefined
  return { text: name, guards: [], path: [name], isOverlaid: view !== 'written' }
}

/**
 * Writes `operand.field`, `operand.?field` or `has(operand.field)`. Undefined if the result could
 * differ from what the functions find.
 */
export function selectField(
  written: Value,
  field: string,
  how: 'plain' | 'maybe' | 'test',
  place: Place,
): Value | undefined {
  if (written.path?.join() === 'request' && OBJECTS.includes(field))
    return how === 'plain' ? readRoot(field, place) : undefined
  const operand = written.isOverlaid ? overlay(written, field, place) : written
  if (operand === undefined) return undefined
  const { text } = operand
  const name = spellField(field) === field ? field : undefined
  const member = (mark: string) =>
    name ? `${text}.${mark}${name}` : `${text}[${mark}${quote(field)}]`
  const isThere = name ? `has(${member('')})` : `${member('?')}.hasValue()`
  const before = [...operand.guards, ...excludeList(operand)]
  if (how === 'test') return { text: isThere, guards: before, type: 'bool' }
  const path = operand.path && [...operand.path, field]
  const isOverlaid =
    operand.isOverlaid === true && path?.length === 2 && ['spec', 'metadata'].includes(field)
  const selected = { guards: before, ...(path && { path }), isOverlaid }
  if (how === 'maybe' || operand.type === 'optional')
    return { ...selected, text: member('?'), type: 'optional' }
  const key = path?.join(' ') ?? ''
  const mayBeNull = path?.length === 2 && isNullable(path, place)
  const guards = ALWAYS.has(key) ? (mayBeNull ? [`(${text} != null)`] : []) : [isThere]
  return {
    ...selected,
    text: member(''),
    type: ALWAYS.get(key),
    guards: [...before, ...guards],
  }
}

/**
 * Returns the guard that the value is not a list. `has()` is false on a string, a number or null,
 * but it is an error on a list.
 */
function excludeList({ text, type, path = [] }: Value): string[] {
  const isMap = /^(request( .*)?|\w+( spec| metadata( labels| annotations)?)?)$/.test(
    path.join(' '),
  )
  if (isMap || type === 'map') return []
  return type === 'optional'
    ? [`(!${text}.hasValue() || type(dyn(${text}.value())) != list)`]
    : [`(type(dyn(${text})) != list)`]
}

function isNullable([root]: readonly string[], { mayDelete }: Place): boolean {
  return root === 'oldObject' || (root === 'object' && mayDelete)
}

/**
 * Returns the map from which the functions would read this field of a workload's `spec` or
 * `metadata`: the workload's own, or its Pod template's.
 */
function overlay(operand: Value, field: string, place: Place): Value | undefined {
  const [root, part] = operand.path ?? []
  const template = `${root}.spec.template`
  const inMap = (value: string) => `{${quote(field)}: dyn(${value})}`
  let text: string | undefined
  const isViewed = place.view === 'each' && part === 'metadata' && OF_PODS.includes(field)
  if (part === 'spec') {
    const isOwn = `${place.view === 'each' ? `${IS_POD} || ` : ''}${quote(field)} in ${root}.spec`
    text = `(${isOwn} ? ${root}.spec : ${template}.spec)`
  } else if (isViewed) text = `${VIEW}.${root}Metadata`
  else if (part === 'metadata' && place.view === 'pod') {
    if (field === 'generateName') text = inMap(`${root}.metadata.name + '-'`)
    if (field === 'labels' || field === 'annotations')
      text = inMap(`${template}.?metadata.?${field}.orValue({})`)
  }
  if (text === undefined) return operand
  const { guards, path = [] } = operand
  const overlaid = { guards, ...(isViewed && { path }) }
  if (operand.type !== 'optional') return { ...overlaid, text, type: 'map' }
  if (isNullable(path, place)) return undefined
  return { ...overlaid, text: `optional.of(${text})`, type: 'optional' }
}

/** The variable that holds one of the views of `formatViews`. */
export const VIEW = 'view'

/** The fields of a workload's metadata that differ in the view `pod`. */
const OF_PODS = ['labels', 'annotations', 'generateName']

/**
 * Returns CEL for the views of a request: the object's own metadata, and for a workload also that of
 * its Pods. They have only what `conditions` mentions, and never end in an error.
 */
export function formatViews(conditions: string): string {
  const toMap = (keys: readonly string[], getValue: (key: string) => string) => {
    const mentioned = keys.filter((key) => conditions.includes(key))
    return `{${mentioned.map((key) => `${quote(key)}: dyn(${getValue(key)})`).join(', ')}}`
  }
  const toView = (getMetadata: (root: string) => string) =>
    toMap(
      OBJECTS.map((root) => `${root}Metadata`),
      (key) => getMetadata(key.replace('Metadata', '')),
    )
  const own = toView((root) => `${root}.?metadata.orValue({})`)
  const ofPods = toView((root) =>
    toMap(OF_PODS, (field) =>
      field === 'generateName'
        ? `${root}.?metadata.?name.orValue('') + '-'`
        : `${root}.?spec.?template.?metadata.?${field}.orValue({})`,
    ),
  )
  return `${IS_POD} ? [${own}] : [${own}, ${ofPods}]`
}

import type { OverloadDeclaration } from '#shared/cel/compile/declare/declaration.ts'
import { policyEnvironment, REFUSED_CALLS } from '#shared/policy/compile/environment.ts'
import { ARGUMENTS, sampleOf } from './cel-samples.ts'

/** A call of one overload. */
export interface Call {
  id: string
  /** The function or operator. */
  name: string
  expression: string
}

/** How what has no name of its own is written: operators, and what macros expand to. */
const SYNTAX: Readonly<Record<string, (args: readonly string[]) => string>> = {
  '_?._': () => 'object.?kind',
  '@in': (args) => args.join(' in '),
  '@not_strictly_false': () => '[true].all(each, each)',
  '@sortByAssociatedKeys': ([, keys]) => `${keys}.sortBy(each, each)`,
  'cel.@mapInsert': ([map, ...entry]) =>
    entry.length === 2 ? `${map}.transformMap(k, v, v)` : `${map}.transformMapEntry(k, v, {k: v})`,
  'math.@min': (args) => `math.least(${args})`,
  'math.@max': (args) => `math.greatest(${args})`,
}

/** A call of every overload that a policy can call, made from the declarations: a new function is among them by itself. */
export function everyCall(isNamespaced: boolean): Call[] {
  return [...policyEnvironment(new Map(), isNamespaced).declarations()].flatMap(
    ({ name, overloads }) =>
      overloads
        .filter(isCallable)
        .map((each) => ({ id: each.id, name, expression: callOf(name, each) })),
  )
}

/** Some are refused when a policy loads, and an image policy has no `authorizer` to call the methods of. */
function isCallable({ id, args }: OverloadDeclaration): boolean {
  const isRefused = [...REFUSED_CALLS.keys()].some((start) => id.startsWith(start))
  return !isRefused && !args[0]?.startsWith('kubernetes.authorization.')
}

function callOf(name: string, { id, args: types, member }: OverloadDeclaration): string {
  const texts = [...(ARGUMENTS.find(([about]) => about.test(`${name} ${id}`))?.[1] ?? [])]
  const args = types.map((type) => (isOpen(type) ? texts.shift() : undefined) ?? sampleOf(type))
  const written = SYNTAX[name]?.(args)
  if (written !== undefined) return written
  if (!/^[A-Za-z]/.test(name)) return name.replaceAll('_', () => `(${args.shift()})`)
  // The macros of bits make a list of three arguments or more.
  if (/@bit.*_list_/.test(id)) return `${name.replace('@', '')}(${args[0]?.slice(1, -1)})`
  return member ? `${args[0]}.${name}(${args.slice(1)})` : `${name.replace('@', '')}(${args})`
}

/** True for types of which a function may take only some values. */
function isOpen(type: string): boolean {
  return ['string', 'bytes', 'dyn', 'list', 'list(dyn)'].includes(type)
}

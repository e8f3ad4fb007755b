import { AdmissionError } from '../../errors.ts'
import type { Profile, RegexEngine, TypeName } from '../types.ts'
import { type ObjectTypes, PATCH_OBJECT, PATCH_TYPES } from './declare/admission.ts'
import type { FunctionDeclaration } from './declare/declaration.ts'
import { JSON_PATCH_FUNCTIONS } from './declare/kubernetes.ts'
import { restrictToRelease } from './declare/release.ts'
import type { Macro } from './parse/macros.ts'
import type { MacroTable } from './parse/parse.ts'
import {
  BASELINE_MINOR,
  getDeclarations,
  NEWEST_MINOR,
  OLDEST_MINOR,
  type ProfileDeclarations,
  type Validator,
} from './profiles.ts'
import { type CheckedFunction, FunctionTable } from './signatures.ts'
import {
  BOOL,
  BYTES,
  DOUBLE,
  DURATION,
  DYN,
  INT,
  NULL,
  parseType,
  STRING,
  TIMESTAMP,
  TYPE,
  type Type,
  toListType,
  toMapType,
  toOpaqueType,
  toOptionalType,
  toStructType,
  toTypeType,
  UINT,
} from './type.ts'

/** Name → type; a name may have dots. */
export type VariableTypes = Readonly<Record<string, TypeName>>

export interface EnvironmentOptions {
  profile: Profile
  /**
   * The Kubernetes minor version to emulate, 30 to 38, for the `kubernetes` profile only. Defaults
   * to the libraries of `BASELINE_MINOR`, as image policies have them.
   */
  minor?: number
  /**
   * The expression is being written rather than read from storage. The API server then allows only
   * the libraries of the previous minor version, so that a rollback is safe.
   */
  isNew?: boolean
  /** The namespace names are looked up in first, such as `com.example`. */
  container?: string
  variables: VariableTypes
  /** Additional object types. */
  objectTypes?: ObjectTypes
  /** Additional functions, or additional overloads of existing ones. */
  declare?: readonly FunctionDeclaration[]
  /** With this, invalid constant patterns fail the check; without it, they fail planning. */
  regex?: RegexEngine
  /** With `Object`, `JSONPatch` and `jsonpatch.escapeKey`, as in mutating admission policies. */
  patchTypes?: boolean
}

/**
 * Creates the macros, functions, variables and types that expressions may use; reusable for any
 * number of them. Throws `CEL_CHECK` for an unsupported Kubernetes version and a TypeError for a
 * malformed type name.
 */
export function createEnvironment(options: EnvironmentOptions): Environment {
  const minor = options.minor ?? BASELINE_MINOR
  if (!Number.isInteger(minor) || minor < OLDEST_MINOR || minor > NEWEST_MINOR) {
    const range = `1.${OLDEST_MINOR} to 1.${NEWEST_MINOR}`
    throw new AdmissionError('CEL_CHECK', `Kubernetes 1.${minor} is not one of ${range}`)
  }
  const declarations = getDeclarations(options.profile, options.isNew ? minor - 1 : minor)
  const isRelease = options.profile === 'kubernetes' && options.minor !== undefined
  return new Environment(
    getParts(isRelease ? restrictToRelease(minor, declarations) : declarations, options),
  )
}

/** The state of an environment. `extend` copies the identifiers and types and shares the rest. */
interface Parts {
  profile: Profile
  container: string
  macros: MacroTable
  validators: ReadonlySet<Validator>
  regex: RegexEngine | undefined
  functions: FunctionTable
  idents: ReadonlyMap<string, Type>
  objectTypes: ObjectTypes
  structs: ReadonlySet<string>
  patchTypes: boolean
}

/** Made by `createEnvironment`. */
export class Environment {
  readonly #parts: Parts
  readonly #containers: readonly string[]
  /** The first segments of all qualified names: no other identifier can start one. */
  readonly #roots: ReadonlySet<string>
  readonly #fields = new Map<string, Type>()

  constructor(parts: Parts) {
    this.#parts = parts
    this.#containers = listContainers(parts.container)
    this.#roots = getRoots(parts)
  }

  get profile(): Profile {
    return this.#parts.profile
  }

  /** The namespace names are looked up in first; empty when there is none. */
  get container(): string {
    return this.#parts.container
  }

  get macros(): MacroTable {
    return this.#parts.macros
  }

  get validators(): ReadonlySet<Validator> {
    return this.#parts.validators
  }

  /** The engine that validates constant patterns. */
  get regex(): RegexEngine | undefined {
    return this.#parts.regex
  }

  /** This environment with more variables and more declared types. */
  extend(variables: VariableTypes, objectTypes: ObjectTypes = {}): Environment {
    const parts = this.#parts
    const structs = new Set([...parts.structs, ...Object.keys(objectTypes)])
    const idents = new Map(parts.idents)
    declareIdents(idents, variables, objectTypes, structs)
    return new Environment({
      ...parts,
      idents,
      structs,
      objectTypes: { ...parts.objectTypes, ...objectTypes },
    })
  }

  /** The names `name` may stand for, most specific first: within the container, then without it. */
  candidates(name: string): readonly string[] {
    if (name.startsWith('.')) return [name.slice(1)]
    if (this.#containers.length === 0) return [name]
    return [...this.#containers.map((prefix) => `${prefix}.${name}`), name]
  }

  /** False when this identifier cannot start a qualified name. */
  mayQualify(root: string): boolean {
    return this.#containers.length > 0 || root.startsWith('.') || this.#roots.has(root)
  }

  /** The type of a variable, or `type(T)` for the name of a type T. */
  ident(name: string): Type | undefined {
    const declared = this.#parts.idents.get(name)
    if (declared !== undefined) return declared
    return this.#isPatchObject(name) ? toTypeType(toStructType(name)) : undefined
  }

  /** The function of that exact name. */
  function(name: string): CheckedFunction | undefined {
    return this.#parts.functions.get(name)
  }

  /** The `needs` of a call to these overloads of a function, or to any if none are given. */
  hostsOf(name: string, overloads?: readonly string[]): readonly string[] {
    return this.#parts.functions.hostsOf(name, overloads)
  }

  /** Every declared function with all its overloads. */
  declarations(): Iterable<FunctionDeclaration> {
    return this.#parts.functions.declarations()
  }

  /** True for a type whose fields are known. */
  hasFields(typeName: string): boolean {
    return this.#fieldsOf(typeName) !== undefined
  }

  /** The type of a field; undefined when the type has no such field. */
  field(typeName: string, field: string): Type | undefined {
    const key = `${typeName} ${field}`
    const known = this.#fields.get(key)
    if (known !== undefined) return known
    const fields = this.#fieldsOf(typeName)
    if (fields === undefined) return undefined
    const declared = Object.hasOwn(fields, field) ? fields[field] : fields['*']
    if (declared === undefined) return undefined
    const type = this.type(declared)
    this.#fields.set(key, type)
    return type
  }

  /** The type a TypeName spells in this environment. */
  type(name: TypeName): Type {
    return readType(name, this.#parts.structs)
  }

  #fieldsOf(typeName: string): Readonly<Record<string, TypeName>> | undefined {
    const { objectTypes } = this.#parts
    if (Object.hasOwn(objectTypes, typeName)) return objectTypes[typeName]
    return this.#isPatchObject(typeName) ? PATCH_TYPES[PATCH_OBJECT] : undefined
  }

  #isPatchObject(name: string): boolean {
    return this.#parts.patchTypes && (name === PATCH_OBJECT || name.startsWith(`${PATCH_OBJECT}.`))
  }
}

function getParts(declarations: ProfileDeclarations, options: EnvironmentOptions): Parts {
  const patchTypes = options.patchTypes ?? false
  const objectTypes = {
    ...declarations.objectTypes,
    ...(patchTypes ? PATCH_TYPES : {}),
    ...options.objectTypes,
  }
  const structs = new Set([...declarations.structTypes, ...Object.keys(objectTypes)])
  const idents = new Map(STANDARD_TYPES)
  for (const name of declarations.opaqueTypes) idents.set(name, toTypeType(toOpaqueType(name)))
  declareIdents(idents, options.variables, objectTypes, structs)
  const functions = [
    ...declarations.functions,
    ...(patchTypes ? JSON_PATCH_FUNCTIONS : []),
    ...(options.declare ?? []),
  ]
  return {
    profile: options.profile,
    container: options.container ?? '',
    macros: buildTable(declarations.macros),
    validators: new Set(declarations.validators),
    regex: options.regex,
    functions: new FunctionTable(functions, (name) => structs.has(name)),
    idents,
    objectTypes,
    structs,
    patchTypes,
  }
}

const STANDARD_TYPES: ReadonlyMap<string, Type> = new Map(
  [
    BOOL,
    BYTES,
    DOUBLE,
    DURATION,
    INT,
    toListType(DYN),
    toMapType(DYN, DYN),
    NULL,
    STRING,
    TIMESTAMP,
    TYPE,
    UINT,
    toOptionalType(DYN),
  ].map((type) => [type.name, toTypeType(type)]),
)

function declareIdents(
  idents: Map<string, Type>,
  variables: VariableTypes,
  objectTypes: ObjectTypes,
  structs: ReadonlySet<string>,
): void {
  for (const name of Object.keys(objectTypes)) idents.set(name, toTypeType(toStructType(name)))
  for (const [name, type] of Object.entries(variables)) idents.set(name, readType(type, structs))
}

function readType(name: TypeName, structs: ReadonlySet<string>): Type {
  return parseType(name, { isStruct: (struct) => structs.has(struct) })
}

function getRoots({ functions, idents, patchTypes }: Parts): ReadonlySet<string> {
  const roots = new Set<string>(patchTypes ? [PATCH_OBJECT] : [])
  const add = (name: string) => {
    const dot = name.indexOf('.')
    if (dot > 0) roots.add(name.slice(0, dot))
  }
  for (const name of idents.keys()) add(name)
  for (const { name } of functions.declarations()) add(name)
  return roots
}

function buildTable(macros: readonly Macro[]): MacroTable {
  const table = new Map<string, Macro[]>()
  for (const macro of macros) {
    const named = table.get(macro.name)
    if (named === undefined) table.set(macro.name, [macro])
    else named.push(macro)
  }
  return table
}

/** `a.b.c` → `a.b.c`, `a.b`, `a`. */
function listContainers(container: string): string[] {
  if (container === '') return []
  const parts = container.split('.')
  return parts.map((_, i) => parts.slice(0, parts.length - i).join('.'))
}

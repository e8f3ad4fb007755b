import { fromBase64, toBase64, utf8 } from '../../../bytes.ts'
import { fieldAt, withFields } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import type { TypeSchema } from '../../../schema/types.ts'
import type { ServedKind } from '../../apiserver/catalog.ts'
import type { UnknownValues } from '../input.ts'
import { formatField } from '../names.ts'
import type { FieldSteps } from '../report.ts'
import {
  type FluxSubstitution,
  hasUnclosedVariable,
  isShellScript,
  isSubstituted,
  listVariables,
} from './flux.ts'

const ENCRYPTED = 'ENC[AES256_GCM,'

/** The fields of built-in kinds that take any text. */
const FREE_TEXT =
  /^(data|stringData)\b|\b(annotations[.[].*|env\[\d+\]\.value|(command|args)\[\d+\]|description)$/

/** Where charts add passwords and their checksums. No admission plugin decides by these. */
const UNVALIDATED = /^(data|stringData|annotations|env|envFrom|command|args|caBundle)$/

/** The fields of a custom resource that are read whatever its schema says. */
const ALWAYS_READ = /^metadata\.(?!annotations)|\bimage$/

/** A value that SOPS has encrypted, or that has a Flux variable. */
export interface Placeholder {
  path: FieldSteps
  /** The names of its variables. An encrypted value has none. */
  variables: readonly string[]
  /** True if the text would not decode, so that another value stands in for it. */
  isReplaced: boolean
  /** True if the API server's validation depends on the value. */
  isValidated: boolean
  /** True if the path is that of a map, and the placeholder one of its keys. */
  isKey: boolean
  /** The message of an unknown check, if the value is one of a release. */
  reason?: string | undefined
}

interface Settings {
  flux: FluxSubstitution | undefined
  unknownValues?: UnknownValues | undefined
  /** Without it, only the data of a Secret is replaced. */
  kind?: ServedKind
  /** True for an object that the API server has decoded, whose `stringData` is now in base64. */
  isStored?: boolean
}

/** Finds the values that are only known when the object is applied, and makes it decodable. */
export function fillPlaceholders(
  written: JsonObject,
  { flux: given, unknownValues, kind, isStored = false }: Settings,
): { object: JsonObject; placeholders: Placeholder[] } {
  const placeholders = (unknownValues?.fields ?? []).map(toPlaceholder)
  const hasSops = typeof fieldAt(written, 'sops', 'mac') === 'string'
  const isSecret = written.kind === 'Secret' && written.apiVersion === 'v1'
  const flux = given && !unknownValues && isSubstituted(written) ? given : undefined
  const reasons = unknownValues?.variables
  if (!hasSops && !isSecret && !flux && !reasons?.size && !isStored)
    return { object: written, placeholders }
  const isCustom = kind?.custom !== undefined
  const path: (string | number)[] = []

  function listNames(text: string): string[] {
    return listVariables(text).filter((name) => flux || reasons?.has(name))
  }

  function add(found: Omit<Placeholder, 'path'>): void {
    placeholders.push({ ...found, path: [...path], reason: reasons?.get(found.variables[0] ?? '') })
  }

  function findVariables(text: string, owner: JsonObject): string[] {
    const names = listNames(text)
    if (
      !flux ||
      names.length === 0 ||
      hasUnclosedVariable(text) ||
      !isShellScript(text, path, owner)
    )
      return names
    return names.filter((name) => flux.defined.has(name))
  }

  function visitText(text: string, type: TypeSchema | undefined, owner: JsonObject): JsonValue {
    const isBytes = path.length === 2 && path[0] === (isSecret ? 'data' : 'binaryData')
    // A secretGenerator encodes the encrypted lines of its file.
    const decoded = isBytes ? new TextDecoder().decode(fromBase64(text) ?? undefined) : ''
    const variables = findVariables(isStored ? decoded || text : text, owner)
    const isEncrypted =
      ((hasSops || isStored) && text.startsWith(ENCRYPTED)) || decoded.includes(ENCRYPTED)
    if (variables.length === 0 && !isEncrypted) return text
    const value = isBytes ? (decoded ? text : toBase64(utf8(text))) : getStandIn(text, type)
    const isReplaced = value !== text && !(isBytes && isEncrypted)
    const field = formatField(path)
    const isValidated =
      isReplaced ||
      hasUnclosedVariable(text) ||
      (isCustom ? ALWAYS_READ.test(field) : !FREE_TEXT.test(field))
    add({ variables, isReplaced, isValidated, isKey: false })
    return value
  }

  function visit(value: JsonValue, type: TypeSchema | undefined, owner: JsonObject): JsonValue {
    if (typeof value === 'string') return visitText(value, type, owner)
    if (Array.isArray(value))
      return value.map((item, index) => visitAt(index, item, type?.items, owner))
    if (!isJsonObject(value)) return value
    const variables = flux || reasons ? Object.keys(value).flatMap(listNames) : []
    if (variables.length > 0)
      add({
        variables,
        isReplaced: false,
        isValidated: !isCustom || path[0] === 'metadata',
        isKey: true,
      })
    return Object.fromEntries(
      Object.entries(value).map(([key, each]) => [
        key,
        visitAt(key, each, type?.fields?.get(key) ?? type?.items, value),
      ]),
    )
  }

  function visitAt(step: string | number, ...rest: Parameters<typeof visit>): JsonValue {
    path.push(step)
    const result = visit(...rest)
    path.pop()
    return result
  }

  const plain = hasSops ? withFields(written, { sops: undefined }) : written
  const filled = visit(plain, kind?.schema, plain)
  return { object: placeholders.length > 0 && isJsonObject(filled) ? filled : plain, placeholders }
}

/** A field that a chart prints or leaves out, depending on an unknown value. */
function toPlaceholder({ path, reason }: { path: FieldSteps; reason: string }): Placeholder {
  const isValidated = !path.some((step) => UNVALIDATED.test(String(step)))
  return { path, reason, variables: [], isReplaced: true, isValidated, isKey: false }
}

/** A workload keeps its Pod with these: it has a replica, and is neither paused nor suspended. */
function getStandIn(text: string, type: TypeSchema | undefined): JsonValue {
  if (type === undefined || type.type === 'any' || type.scalar === 'string') return text
  if (type.type === 'scalar') return type.scalar === 'boolean' ? false : 1
  return type.type === 'list' ? [] : {}
}

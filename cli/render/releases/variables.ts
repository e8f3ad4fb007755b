import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import type { ScanManifest } from '#shared/tools/scan/input.ts'
import { describeVariable, isSubstituted } from '#shared/tools/scan/read/flux.ts'

/** An escaped dollar sign, or a variable with at most one other in its default. */
const VARIABLE = /\$\$|\$\{#?([A-Za-z_]\w*)\b(?:[^{}\n]|\{[^{}\n]*\})*\}/g
const ENCRYPTED = /ENC\[AES256_GCM,[^[\]]*\]/g

/** It is a valid name, label and host, and plain YAML wherever a template prints it. */
const STAND_IN = /xcsv(\d+)x/gi

/** A word that is long enough to give away a password. */
const WORD = /[\p{L}\d_]{4,}/gu

/** The values of one release that only the cluster has. Tools get a stand-in for each. */
export class ReleaseVariables {
  /** Why a check is unknown that reads the variable of this name. */
  readonly reasons = new Map<string, string>()
  /** The values that `valuesFrom` takes from Secrets. */
  readonly secrets = new Set<string>()
  readonly #names: string[] = []
  readonly #secretWords = new Set<string>()
  readonly #hasFlux: boolean

  /** `hasFlux` is true if a Flux Kustomization substitutes variables in the scanned files. */
  constructor(hasFlux: boolean) {
    this.#hasFlux = hasFlux
  }

  /** Returns the stand-in. */
  add(label: string, reason: string): string {
    const name = label.replaceAll(/\W/g, '_')
    if (!this.reasons.has(name)) this.#names.push(name)
    this.reasons.set(name, reason)
    return `xcsv${this.#names.indexOf(name)}x`
  }

  /** Returns the object of a manifest, with stand-ins for its variables and encrypted values. */
  mask({ object, unknownValues }: ScanManifest): JsonObject {
    const hasFlux = !unknownValues && this.#hasFlux && isSubstituted(object)
    return editTexts(object, (text) =>
      this.maskEncrypted(text).replaceAll(VARIABLE, (found, name: string) => {
        if (found === '$$') return hasFlux ? '$' : found
        const reason = hasFlux ? describeVariable(name) : unknownValues?.variables.get(name)
        return reason === undefined ? found : this.add(name, reason)
      }),
    )
  }

  maskEncrypted(text: string): string {
    const reason = 'it depends on a value that SOPS has encrypted; decrypt it before the scan'
    return text.replaceAll(ENCRYPTED, () => this.add(`SOPS_${this.#names.length}`, reason))
  }

  /** Writes each stand-in as a variable, which is how the scan knows an unknown value. */
  unmask(object: JsonObject): JsonObject {
    return this.#names.length === 0 ? object : editTexts(object, (text) => this.unmaskText(text))
  }

  unmaskText(text: string): string {
    return text.replaceAll(STAND_IN, (found, at) =>
      this.#names[at] ? `\${${this.#names[at]}}` : found,
    )
  }

  /** Remembers the values in a text from a Secret, but not their keys. */
  addSecret(text: string): void {
    const values = this.unmaskText(text).replaceAll(/^[ -]*\w[\w.-]*:(?!\S)|\$\{\w+\}/gm, '')
    for (const word of values.match(WORD) ?? []) this.#secretWords.add(word)
  }

  /** Helm's errors quote values, or the part of one that it could not parse. */
  hideSecrets(text: string): string {
    return text.replaceAll(WORD, (word) => (this.#secretWords.has(word) ? '***' : word))
  }

  /** The reason of the first stand-in within a text. */
  findReason(text: string): string | undefined {
    const [first] = text.matchAll(STAND_IN)
    return first && this.reasons.get(this.#names[Number(first[1])] ?? '')
  }

  isStandIn(text: string): boolean {
    return /^xcsv\d+x$/.test(text) && this.findReason(text) !== undefined
  }
}

/** Copies an object with its keys and strings edited. */
export function editTexts(object: JsonObject, edit: (text: string) => string): JsonObject {
  const visit = (value: JsonValue): JsonValue => {
    if (typeof value === 'string') return edit(value)
    if (Array.isArray(value)) return value.map(visit)
    return isJsonObject(value) ? editTexts(value, edit) : value
  }
  return Object.fromEntries(Object.entries(object).map(([key, each]) => [edit(key), visit(each)]))
}

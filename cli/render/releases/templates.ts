import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fieldAt, listAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, stringifyJson } from '#shared/json.ts'
import { ChartRefusal } from '../helm/files.ts'
import { runHelm } from '../helm/template.ts'
import { parseDocuments, Refusal, toYaml } from '../kustomize/files.ts'
import type { ToolRunner } from '../tools.ts'
import { editTexts } from './variables.ts'

const TAG = /\{\{([^{}]*)\}\}/g

/** Argo CD adds this function to those that it shares with Helm. */
const NORMALIZE =
  '{{ define "normalize" }}{{ regexReplaceAll "[^-a-z0-9.]" (lower .) "-" | trunc 253 | trimAll "-." }}{{ end }}'

/** Fills in `{{name}}`, as an ApplicationSet without `goTemplate` does. Other tags stay. */
export function fillTags(template: JsonObject, params: JsonObject): JsonObject {
  const flat = flatten(params)
  return editTexts(template, (text) =>
    text.replaceAll(TAG, (tag, name: string) => flat.get(name.trim()) ?? tag),
  )
}

/** Joins the keys of nested params with dots. */
export function flatten(params: JsonObject): Map<string, string> {
  const flat = new Map<string, string>()
  const pending = Object.entries(params)
  for (const [name, value] of pending) {
    if (Array.isArray(value) || isJsonObject(value))
      for (const [key, each] of Object.entries(value)) pending.push([`${name}.${key}`, each])
    else flat.set(name, typeof value === 'string' ? value : stringifyJson(value))
  }
  return flat
}

/** Runs the Go templates of ApplicationSets. Helm has the same language and functions. */
export class GoTemplates {
  readonly #tools: ToolRunner
  readonly #runs = new Map<string, Promise<unknown[]>>()

  constructor(tools: ToolRunner) {
    this.#tools = tools
  }

  /** Returns one object for each set of params. Throws `Refusal`. */
  async fill(template: JsonObject, all: readonly JsonObject[]): Promise<JsonObject[]> {
    const complex = new Map<string, number>()
    editTexts(template, (text) => {
      const needsHelm = all.some((params) => fillFields(text, params).includes('{{'))
      if (needsHelm && !complex.has(text)) complex.set(text, complex.size)
      return text
    })
    const printed = complex.size > 0 ? await this.#runOnce([...complex.keys()], all) : []
    return all.map((params, row) =>
      editTexts(template, (text) => {
        const at = complex.get(text)
        return at === undefined ? fillFields(text, params) : `${printed[row * complex.size + at]}`
      }),
    )
  }

  #runOnce(texts: readonly string[], all: readonly JsonObject[]): Promise<unknown[]> {
    const defined = texts.map((text, at) => {
      const body = text.replaceAll(/(?<=(?:\{\{-?|[|(]) {0,8})normalize\b/g, 'include "normalize"')
      return `{{ define "${at}" }}${body}{{ end }}`
    })
    const rows = `{{ range $params := .Values.all }}{{ range until ${texts.length} }}\n- {{ include (toString .) $params | toJson }}{{ end }}{{ end }}`
    const files = {
      'Chart.yaml': 'apiVersion: v2\nname: template\nversion: 1.0.0',
      'values.yaml': toYaml({ all: [...all] }),
      'templates/texts.yaml': `${NORMALIZE}${defined.join('')}\napiVersion: v1\nkind: Texts\ntexts:${rows}`,
    }
    const key = JSON.stringify(files)
    return this.#runs.getOrInsertComputed(key, () =>
      this.#tools.inFolder((folder) => this.#run(files, folder)),
    )
  }

  async #run(files: Record<string, string>, folder: string): Promise<unknown[]> {
    mkdirSync(path.join(folder, 'templates'))
    for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), text)
    const result = await runHelm(this.#tools, folder, ['.']).catch((thrown: unknown) => {
      if (thrown instanceof ChartRefusal) return { failure: thrown.message }
      throw thrown
    })
    if ('failure' in result)
      throw new Refusal(`has a Go template that needs Helm: ${result.failure}`)
    return listAt(parseDocuments('its template', result.output).find(isJsonObject), 'texts')
  }
}

/** Fills in the actions that only print a field, such as `{{ .path.basename }}`. */
function fillFields(text: string, params: JsonObject): string {
  return text.replaceAll(TAG, (tag, action: string) => {
    const [start, ...steps] = action.trim().split('.')
    const value = start === '' ? fieldAt(params, ...steps) : undefined
    return typeof value === 'string' ? value : tag
  })
}

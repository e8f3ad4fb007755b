import { fieldAt, objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import { type JsonObject, mapStrings } from '#shared/json.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'
import type { Parameter, ValuesFile } from '../helm/release.ts'
import { Refusal, toYaml } from '../kustomize/files.ts'
import type { ReleaseContext } from './context.ts'
import type { MissingValues } from './install.ts'

type Found = { text: string } | { reason: string }

/** Puts `valuesFrom` and `values` after the chart's files, as Flux does. Throws `Refusal`. */
export function readValues(
  spec: JsonObject,
  files: readonly ValuesFile[],
  context: ReleaseContext,
) {
  const inline = objectAt(spec, 'values')
  const values = [...files]
  let parameters: Parameter[] = []
  let missingValues: MissingValues | undefined
  for (const reference of objectsAt(spec, 'valuesFrom')) {
    const name = `${stringAt(reference, 'kind')} ${stringAt(reference, 'name')}`
    const found = readReference(reference, name, context)
    const path = stringAt(reference, 'targetPath')
    if (found === undefined) continue
    if ('text' in found && reference.kind === 'Secret') {
      context.variables.addSecret(found.text)
      for (const each of path ? [found.text.trim()] : listTexts(found.text))
        context.variables.secrets.add(each)
    }
    if (path !== '') parameters.push(toParameter(path, found, inline, context))
    else if ('text' in found) {
      values.push({ name, text: found.text })
      parameters = parameters.filter((each) => !setsPath(found.text, each.path))
    } else missingValues = { reason: found.reason, after: values.length }
  }
  values.push({ name: 'spec.values', text: toYaml(inline) })
  return { values, parameters, missingValues }
}

function listTexts(yaml: string): string[] {
  const texts: string[] = []
  mapStrings(objectAt(readInputDocuments('values.yaml', yaml).documents[0]?.value), (text) => {
    texts.push(text)
    return text
  })
  return texts
}

/** In Flux, a file overrides an earlier `targetPath`. It replaces a list as a whole. */
function setsPath(text: string, path: string): boolean {
  const steps = path.replace(/\[.*/s, '').split(/(?<!\\)\./)
  const value = readInputDocuments('values.yaml', text).documents[0]?.value
  return fieldAt(value, ...steps.map((each) => each.replaceAll('\\', ''))) !== undefined
}

/** Undefined for an optional reference that certainly has nothing. */
function readReference(
  reference: JsonObject,
  name: string,
  { objects, variables, namespace, manifest, isComplete }: ReleaseContext,
): Found | undefined {
  const kind = stringAt(reference, 'kind')
  if (kind !== 'Secret' && kind !== 'ConfigMap')
    throw new Refusal(`takes values from ${name}, which is neither a ConfigMap nor a Secret`)
  const found = objects.find(kind, namespace, stringAt(reference, 'name'), manifest)
  const unknown = (why: string) => ({ reason: `it depends on values from ${name}, ${why}` })
  if (found === 'ambiguous')
    return unknown('which has several versions; scan each cluster by itself')
  if (found === 'missing') {
    if (isComplete && reference.optional === true) return undefined
    return unknown('which is not among the files; give it with --policies')
  }
  const key = stringAt(reference, 'valuesKey') || 'values.yaml'
  const object = variables.mask(found)
  const plain = fieldAt(object, kind === 'Secret' ? 'stringData' : 'data', key)
  const stored = plain ?? fieldAt(object, 'data', key)
  if (typeof stored !== 'string') {
    if (reference.optional === true) return undefined
    throw new Refusal(`takes values from ${name}, which has no key ${key}`)
  }
  const isUnreadable = plain === undefined || variables.isStandIn(stored.trim())
  const reason = isUnreadable ? variables.findReason(stored) : undefined
  if (reason !== undefined) return { reason }
  if (plain !== undefined) return { text: stored }
  // A secretGenerator encodes a file whose values SOPS has encrypted one by one.
  return { text: variables.maskEncrypted(Buffer.from(stored, 'base64').toString()) }
}

function toParameter(
  path: string,
  found: Found,
  inline: JsonObject,
  { variables }: ReleaseContext,
): Parameter {
  // Which of the two wins in Flux depends on the depth of the path and on the other references.
  const isSetTwice = fieldAt(inline, ...path.split('.')) !== undefined
  if ('reason' in found || isSetTwice) {
    const twice = `it depends on ${path}, which both values and valuesFrom set; remove one of them`
    const value = variables.add(`values_${path}`, 'reason' in found ? found.reason : twice)
    return { path, value, isString: true }
  }
  const [, quote, quoted = found.text] = /^(["'])(.*)\1$/s.exec(found.text) ?? []
  return { path, value: quoted, isString: quote !== undefined }
}

import { isJsonEqual } from '../../json.ts'
import { type Catalog, DecodeError } from '../catalog.ts'
import { nameOf, stringAt, withMetadata } from '../fields.ts'
import type { InputError, InputObject, InputPlace } from '../source.ts'
import { resourceText } from '../status.ts'
import { type ClusterEntry, storageKeyOf } from './cluster.ts'

interface Entries {
  entries: ClusterEntry[]
  errors: InputError[]
  /** Unknown fields. The API server drops them, but a misspelled selector changes every verdict. */
  dropped: string[]
}

/** Decodes the objects of a cluster. An object may be given twice only if both copies are equal. */
export function readEntries(inputs: readonly InputObject[], catalog: Catalog): Entries {
  const entries = new Map<string, ClusterEntry>()
  const errors: InputError[] = []
  const dropped: string[] = []
  for (const input of inputs) {
    const { object, locate } = input
    const subject = `${stringAt(object, 'kind') || 'object'} ${JSON.stringify(nameOf(object))}`
    try {
      const entry = decodeEntry(input, catalog)
      const key = `${resourceText(entry.resource.gvr)}/${storageKeyOf(entry.object)}`
      const earlier = entries.get(key) ?? entry
      if (!isJsonEqual(earlier.object, entry.object)) {
        const other = at(earlier.locate?.('metadata.name'))
        throw new DecodeError(`differs from another of the same name${other}`, 'metadata.name')
      }
      entries.set(key, earlier)
      for (const path of entry.unknownFields) {
        dropped.push(`the unknown field "${path}" of ${subject}${at(locate?.(path))} has no effect`)
      }
    } catch (thrown) {
      if (!(thrown instanceof DecodeError)) throw thrown
      errors.push({ message: `${subject}: ${thrown.message}`, place: locate?.(thrown.path) })
    }
  }
  return { entries: [...entries.values()], errors, dropped }
}

function at(place: InputPlace | undefined): string {
  return place === undefined ? '' : ` at ${place.file}:${place.line}`
}

function decodeEntry({ object: written, locate }: InputObject, catalog: Catalog) {
  const [apiVersion, kind] = [stringAt(written, 'apiVersion'), stringAt(written, 'kind')]
  const resource = catalog.resourceOf(apiVersion, kind)
  if (resource === undefined) {
    const message = `no matches for kind "${kind}" in version "${apiVersion}"`
    throw new DecodeError(
      `${message}; a custom resource needs its CustomResourceDefinition`,
      'kind',
    )
  }
  const { object: decoded, unknownFields } = resource.kind.decode(written)
  if (nameOf(decoded) === '') throw new DecodeError('metadata.name: Required value', 'metadata')
  const namespace = stringAt(decoded, 'metadata', 'namespace') || 'default'
  const object = withMetadata(resource.kind.withDefaults(decoded), {
    namespace: resource.isNamespaced ? namespace : undefined,
  })
  return { object, locate, resource, unknownFields }
}

import { stat } from 'node:fs/promises'
import { readInput, refuseStdinTwice } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { readPolicyFolder } from '#cli/config/policy-files.ts'
import type { TextFile } from '#cli/files/read.ts'
import { isRecord } from '#shared/json.ts'
import { listObjects, readDocuments, type SourceObject } from '#shared/policy/document/read.ts'
import { Diagnostics } from '#shared/policy/document/shape.ts'
import { type MigrationNote, Origin } from '#shared/tools/migrate/notes.ts'

/** Reads files, folders and standard input. Parse errors are reported: they may hide a policy. */
export async function readSources(io: Io, paths: readonly string[]) {
  refuseStdinTwice(paths)
  const files = new Map<string, TextFile>()
  const notes: MigrationNote[] = []
  for (const name of paths) {
    const isFolder = name !== '-' && (await stat(name).catch(() => undefined))?.isDirectory()
    const read = isFolder
      ? await readPolicyFolder(name)
      : { files: [await readInput(io, name)], notes: [] }
    for (const each of read.files) files.set(each.file, each)
    for (const { code: _, ...note } of read.notes) notes.push({ level: 'omitted', ...note })
  }
  const origins: Origin[] = []
  for (const { file, text } of files.values()) {
    const { documents, errors } = readDocuments(text)
    for (const { place, message } of errors) {
      notes.push({ level: 'omitted', file, ...place, path: '', message })
    }
    for (const document of documents) {
      const found = new Diagnostics()
      const objects = listObjects(document, found).flatMap(getItems)
      origins.push(...objects.map((object) => new Origin(file, object)))
      for (const { path, message } of found.found) {
        notes.push({ level: 'omitted', file, ...document.place(path), path: '', message })
      }
    }
  }
  return { files: [...files.keys()], origins, notes }
}

/** The items of a typed list such as `ClusterPolicyList`, which may leave out their own kind. */
function getItems(object: SourceObject): SourceObject[] {
  const { apiVersion, kind, items } = object.value
  if (typeof kind !== 'string' || !kind.endsWith('List') || !Array.isArray(items)) return [object]
  return items.map((item, index) => ({
    document: object.document,
    path: [...object.path, 'items', index],
    value: { apiVersion, kind: kind.slice(0, -'List'.length), ...(isRecord(item) && item) },
  }))
}

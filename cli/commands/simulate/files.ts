import { badInput, throwIfErrors } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { PathReader } from '#cli/common/path-reader.ts'
import type { TextFile } from '#cli/files/read.ts'
import { getName, stringAt } from '#shared/json/fields.ts'
import { joinShown } from '#shared/listing.ts'
import { CONFIGURING_GROUPS } from '#shared/tools/apiserver/api-version.ts'
import { isKyvernoDocument, readObjects } from '#shared/tools/apiserver/input/objects.ts'
import type { InputError, InputObject } from '#shared/tools/apiserver/source.ts'
import { HIDDEN } from '#shared/url-credentials.ts'
import type { SimulateOptions } from './options.ts'

const MAX_NAMED = 3

export type GivenObjects = Record<'manifests' | 'old' | 'cluster', InputObject[]>

/** Reads the objects that the command line names. Throws `CONFIG_INVALID` with the errors of all files. */
export async function readGiven(
  io: Io,
  options: SimulateOptions,
  notes: Set<string>,
): Promise<{ given: GivenObjects; inputs: string[]; unsubmitted: number }> {
  const { filename, old = [], paths, existing = [], answers, patch, body, ca } = options
  const named = [...filename, ...old, ...paths, ...existing, answers, patch, body, ca]
  const reader = new PathReader(io, named)
  const errors: InputError[] = []
  const read = (names: readonly string[]) => getObjects(reader.read(names), errors)
  const [manifests, stored, ofPaths] = [await read(filename), await read(old), await read(paths)]
  const given = { manifests, old: stored, cluster: [...ofPaths, ...(await read(existing))] }
  throwIfErrors(errors)
  if (given.manifests.length === 0) throw badInput(`-f ${filename.join(', ')}: no objects`)
  if (old.length > 0 && given.old.length === 0)
    throw badInput(`--old ${old.join(', ')}: no objects`)
  for (const note of reader.notes) notes.add(note)
  if (endsWithConfiguration(given.manifests))
    notes.add(
      'webhooks and policies in -f do not apply to the objects before them: pass them with --existing',
    )
  const unsubmitted = findUnsubmitted(ofPaths)
  if (unsubmitted.length > 0) notes.add(describeUnsubmitted(unsubmitted))
  return { given, inputs: [...reader.inputs], unsubmitted: unsubmitted.length }
}

/** True for `-f pod.yaml -f webhooks.yaml`, where the second `-f` is probably a mistake. */
function endsWithConfiguration(manifests: readonly InputObject[]): boolean {
  const configures = manifests.map(({ object }) =>
    stringAt(object, 'apiVersion').startsWith('admissionregistration.k8s.io/'),
  )
  return configures.at(-1) === true && configures.includes(false)
}

async function getObjects(
  files: AsyncIterable<TextFile>,
  errors: InputError[],
): Promise<InputObject[]> {
  const found: InputObject[][] = []
  for await (const { file, text } of files) {
    // A failed kubectl prints nothing, and an empty cluster would admit everything.
    if (text.trim() === '') throw badInput(`${file} is empty`)
    const read = readObjects(file, text)
    errors.push(...(/kind\W+Secret\b/.test(text) ? read.errors.map(withoutQuote) : read.errors))
    found.push(read.objects)
  }
  return found.flat()
}

/** The parser quotes what it cannot read, such as an unquoted password that starts with `*` or `!`. */
function withoutQuote({ message, place }: InputError): InputError {
  return { message: message.replace(/[*!&|>]\S+|(?<=: )".*/g, HIDDEN), place }
}

/**
 * Finds the objects in path arguments that may have been meant for `-f`, as in `-f *.yaml`. They
 * are recognized by having no uid, which objects from a cluster always have.
 */
function findUnsubmitted(objects: readonly InputObject[]): InputObject[] {
  return objects.filter(
    (each) => !stringAt(each.object, 'metadata', 'uid') && !configuresAdmission(each),
  )
}

function configuresAdmission(input: InputObject): boolean {
  const [group = ''] = stringAt(input.object, 'apiVersion').split('/')
  return (
    CONFIGURING_GROUPS.includes(group) ||
    input.object.kind === 'Namespace' ||
    isKyvernoDocument(input)
  )
}

function describeUnsubmitted(objects: readonly InputObject[]): string {
  const named = objects
    .slice(0, MAX_NAMED)
    .map(({ object, locate }) => `${object.kind} ${getName(object)} (${locate?.('').file})`)
  return `not submitted, but assumed to exist in the cluster: ${joinShown(named, objects.length)}. -f takes one path, so repeat it or give a folder; use --existing if the cluster already has them`
}

import path from 'node:path'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { isWithin, resolveRealPath, statIfThere, toDiskPath } from '#cli/files/paths.ts'
import { objectsAt, stringAt, stringsAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject } from '#shared/json.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'
import { chartNamesPolicy } from './charts.ts'
import { findKustomizationFiles } from './kustomizations.ts'
import { HELM_FIELDS, listChangingFields } from './kustomize-fields.ts'
import { HAS_POLICY, NAMES_POLICY, readTextOrEmpty } from './mentions.ts'
import { listTargets } from './patch-targets.ts'

/** What kustomize would make of a folder, as far as the files tell. All paths are real ones. */
export interface Build {
  file: string
  /** The folders of the kustomizations that it includes, at any depth. */
  included: Set<string>
  /** Its kustomization files, resources and patches. */
  files: Set<string>
  /** Those of its files that are patches. */
  patches: Set<string>
  /** The resources that have a policy or an exception. */
  policies: Set<string>
  /** For each file that a kustomization changes or uses as a patch, which field does that. */
  changed: Map<string, string>
  /** The folders of the charts that it inflates. */
  charts: Set<string>
  namesPolicy: boolean
  /** Why its policies differ from its files. */
  changes: string[]
  /** What it takes from elsewhere, such as a remote base. That may have policies too. */
  unseen: string[]
  /** The targets of its patches. */
  targets: Set<unknown>
  /** The options that `kustomize build` needs for it. */
  flags: Set<string>
  /** True for a Component that only patches, which cannot be built by itself. */
  isOnlyPatches: boolean
}

/** Follows kustomizations to what they include. Each folder is read once. */
export class BuildReader {
  readonly #builds = new Map<string, Build>()

  read(file: string): Build {
    const folder = resolveRealPath(path.dirname(file))
    const known = this.#builds.get(folder)
    if (known) return known
    const text = readTextOrEmpty(file)
    const { documents, errors } = readInputDocuments(file, text)
    const written = documents[0]?.value ?? {}
    const fields = isJsonObject(written) ? withLowerCaseKeys(written) : {}
    const resources = [...stringsAt(fields, 'resources'), ...stringsAt(fields, 'bases')]
    const build: Build = {
      file: path.join(folder, path.basename(file)),
      included: new Set(),
      files: new Set([resolveRealPath(file)]),
      patches: new Set(),
      policies: new Set(),
      changed: new Map(),
      charts: new Set(),
      namesPolicy: NAMES_POLICY.test(text),
      changes: [],
      unseen: [],
      targets: new Set(listTargets([fields.patches, fields.patchesjson6902])),
      flags: new Set(),
      isOnlyPatches: fields.kind === 'Component' && resources.length === 0,
    }
    // It is registered before it is complete, so that a cycle ends here.
    this.#builds.set(folder, build)
    for (const entry of [...resources, ...stringsAt(fields, 'components')]) this.#add(build, entry)
    for (const entry of listPatchFiles(fields)) {
      addFile(build, entry)
      build.patches.add(resolve(build, entry))
    }
    addCharts(build, fields)

    const shown = toDiskPath(build.file).name
    const changing = isJsonObject(written) ? listChangingFields(written) : []
    if (changing.includes('generators')) build.unseen.push(`${shown} has generators`)
    const isBroken = errors.length > 0 || !isJsonObject(written)
    if (!isBroken && changing.length === 0) return build
    const reason = `${shown} ${isBroken ? 'cannot be read' : `has ${changing.join(', ')}`}`
    for (const each of build.files) if (!build.changed.has(each)) build.changed.set(each, reason)
    if (build.namesPolicy) build.changes.push(reason)
    else if (isBroken) build.unseen.push(reason)
    return build
  }

  #add(build: Build, entry: string): void {
    const real = resolve(build, entry)
    const [file] = findKustomizationFiles(real)
    if (file !== undefined) {
      build.included.add(real)
      merge(build, this.read(file))
    } else if (!statIfThere(real)?.isFile()) {
      build.unseen.push(`${toDiskPath(build.file).name} lists ${withoutLogin(entry)}`)
    } else if (HAS_POLICY.test(addFile(build, entry))) build.policies.add(real)
  }
}

/** The command that prints the objects of a build. */
export function formatBuildCommand({ file, flags }: Build): string {
  return ['kustomize build', ...flags, quoteForShell(toDiskPath(path.dirname(file)).name)].join(' ')
}

/** Kustomize ignores the case of keys. */
function withLowerCaseKeys(written: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(written).map(([key, each]) => [key.toLowerCase(), each]))
}

function resolve({ file }: Build, entry: string): string {
  return resolveRealPath(path.resolve(path.dirname(file), entry))
}

/** The URL of a remote base may have a token. */
function withoutLogin(entry: string): string {
  return entry.replace(/(?<=\/\/)[^/]*@/, '').replace(/\?.*/s, '')
}

/** Lists the files of patches. An entry with a newline is an inline patch, and is left out. */
function listPatchFiles(fields: JsonObject): string[] {
  return ['patches', 'patchesjson6902', 'patchesstrategicmerge', 'replacements', 'transformers']
    .flatMap((field) => [
      ...stringsAt(fields, field),
      ...objectsAt(fields, field).map((each) => stringAt(each, 'path')),
    ])
    .filter((entry) => entry !== '' && !entry.includes('\n'))
}

/** Adds the file to the build, and returns its text, which is empty if there is no such file. */
function addFile(build: Build, entry: string): string {
  const real = resolve(build, entry)
  if (!statIfThere(real)?.isFile()) return ''
  const text = readTextOrEmpty(real)
  build.files.add(real)
  build.namesPolicy ||= NAMES_POLICY.test(text)
  // Flux allows files outside the kustomization's folder, but `kustomize build` needs a flag.
  if (!isWithin(real, path.dirname(build.file)))
    build.flags.add('--load-restrictor LoadRestrictionsNone')
  return text
}

function addCharts(build: Build, fields: JsonObject): void {
  const home = stringAt(fields, 'helmglobals', 'chartHome') || 'charts'
  for (const chart of HELM_FIELDS.flatMap((field) => objectsAt(fields, field))) {
    const name = stringAt(chart, 'name') || stringAt(chart, 'chartName')
    const folder = resolve(build, path.join(home, name))
    build.charts.add(folder)
    build.flags.add('--enable-helm')
    build.namesPolicy ||= chartNamesPolicy(folder)
    build.unseen.push(`${toDiskPath(build.file).name} has the chart ${name}`)
  }
}

function merge(build: Build, part: Build): void {
  if (part === build) return
  for (const field of ['included', 'files', 'patches', 'policies', 'charts', 'flags'] as const)
    for (const each of part[field]) build[field].add(each)
  for (const target of part.targets) build.targets.add(target)
  for (const [file, reason] of part.changed) build.changed.set(file, reason)
  build.namesPolicy ||= part.namesPolicy
  build.changes = [...new Set([...build.changes, ...part.changes])]
  build.unseen = [...new Set([...build.unseen, ...part.unseen])]
}

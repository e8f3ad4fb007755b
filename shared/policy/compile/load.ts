import type { JsonObject } from '../../json.ts'
import {
  chooseCentral,
  findOnlyIn,
  findWideScope,
  fitsCentral,
  isAllowedNamespace,
  isListedAsWide,
  listLimits,
  type NamedPolicy,
} from '../analysis/exception-scope.ts'
import { describeSkipped, readKind } from '../document/kinds.ts'
import { nameOf } from '../document/metadata.ts'
import type { LoadOptions, PolicyFile } from '../document/options.ts'
import {
  type FileError,
  listObjects,
  placeOf,
  readDocuments,
  readLookalikes,
  type SourceDocument,
  type SourceObject,
} from '../document/read.ts'
import {
  addNote,
  Diagnostics,
  type DocumentError,
  formatPath,
  type Path,
} from '../document/shape.ts'
import {
  type CompiledPolicy,
  compareTexts,
  type ExceptionOptions,
  isImagePolicy,
  isNamespacedKind,
  type LoadedPolicies,
  type PolicyError,
  type PolicyKind,
  policyId,
  policyKey,
  type SkippedPolicy,
  type WideException,
} from '../types.ts'
import { addContainerNotes } from './container-notes.ts'
import { isDefinition, needsDefinition, withSchemas } from './definitions.ts'
import { describeWideScope, type ExceptionProject } from './exception-advice.ts'
import { checkExpiry, type ExceptionLimit } from './exception-limit.ts'
import {
  addExceptionFieldNotes,
  addTargetNotes,
  confine,
  listLeftOut,
  withExceptions,
} from './exception-targets.ts'
import { type LoadedException, loadException } from './exceptions.ts'
import { checkLabelSelector } from './label-selectors.ts'
import { addPodNotes } from './pod-notes.ts'
import { compilePolicy } from './policy.ts'
import { addWriteNotes } from './write-notes.ts'

/**
 * Compiles the policies in a set of files, attaches their exceptions, and reports every error and
 * warning with its position. Invalid policies are omitted; the caller decides whether to deploy the
 * rest. Unsupported features are `POLICY_UNSUPPORTED` errors and are never ignored. File contents
 * never cause a throw.
 */
export async function loadPolicies(
  files: readonly PolicyFile[],
  options: LoadOptions & ExceptionLimit = {},
): Promise<LoadedPolicies> {
  const loader = new Loader(options)
  for (const file of files) await loader.file(file)
  return loader.result()
}

/** An exception with its source location. */
interface FoundException {
  exception: LoadedException
  file: string
  object: SourceObject
}

class Loader {
  readonly #options: LoadOptions & ExceptionLimit
  readonly #policies: CompiledPolicy[] = []
  readonly #exceptions: FoundException[] = []
  /** The exceptions that `exceptions.namespaces` leaves out. */
  readonly #ignored: LoadedException[] = []
  readonly #wide: WideException[] = []
  readonly #definitions: { value: JsonObject; file: string; object: SourceObject }[] = []
  readonly #errors: PolicyError[] = []
  readonly #warnings: PolicyError[] = []
  readonly #skipped: SkippedPolicy[] = []
  /** The document of each valid policy, by identifier. */
  readonly #sources = new Map<string, { file: string; object: SourceObject }>()
  /** Where each name was first used. */
  readonly #names = new Map<string, string>()
  /** Every policy of every document, also those with errors. */
  readonly #named: NamedPolicy[] = []
  /** True after an error that hides a document's kind and name. It may be any policy. */
  #hasUnreadDocument = false
  #hasInvalidPolicy = false

  constructor(options: LoadOptions & ExceptionLimit) {
    this.#options = options
  }

  async result(): Promise<LoadedPolicies> {
    const { exceptions = {} } = this.#options
    const current = this.#exceptions.filter(({ exception }) => !exception.hasExpired)
    for (const found of current) this.#addExceptionNotes(found, exceptions)
    const project = this.#describeProject()
    const loaded = this.#exceptions.flatMap((found) => this.#checkScope(found, project) ?? [])
    const definitions = await this.#takeDefinitions()
    const all = await Promise.all(
      this.#policies
        .sort(comparePolicies)
        .map(async (policy) =>
          withExceptions(await withSchemas(policy, definitions), loaded, exceptions),
        ),
    )
    const policies = this.#selectDecidable(all.filter(({ admission }) => admission !== false))
    // A policy that failed to load may close the gap that a warning would name.
    const isComplete = !this.#hasUnreadDocument && !this.#hasInvalidPolicy
    if (isComplete) for (const policy of policies) this.#addCoverageNotes(policy, policies)
    const found = [...loaded, ...this.#ignored]
    const leftOut = all.flatMap((policy) => listLeftOut(policy, found, exceptions))
    return {
      policies,
      background: all.filter(({ admission }) => admission === false),
      errors: this.#errors,
      warnings: this.#warnings,
      ...(this.#skipped.length > 0 && { skipped: this.#skipped }),
      ...(this.#wide.length > 0 && { wideExceptions: this.#wide }),
      ...(project.ignored.length > 0 && { ignoredExceptions: project.ignored }),
      ...(leftOut.length > 0 && { leftOut }),
    }
  }

  /**
   * A no-break space or its kin is named in place of the errors that follow from it. In a file that
   * loads it is a warning: a glob in typographic quotes is valid, and matches no image.
   */
  async file({ name, text }: PolicyFile): Promise<void> {
    const before = this.#errors.length
    await this.#documents(name, text)
    const { errors, meant } = readLookalikes(text)
    const lookalikes = errors.map((error) => fileError(name, error))
    if (lookalikes.length === 0) return
    if (this.#errors.length === before) {
      this.#warnings.push(...lookalikes.map((each) => ({ ...each, code: 'POLICY_NOTE' as const })))
      return
    }
    const fixed = new Loader(this.#options)
    await fixed.#documents(name, meant)
    this.#errors.length = before
    for (const error of [...lookalikes, ...fixed.#errors]) this.#errors.push(error)
  }

  async #documents(name: string, text: string): Promise<void> {
    const { documents, errors } = readDocuments(text)
    for (const error of errors) this.#errors.push(fileError(name, error))
    this.#hasUnreadDocument ||= errors.length > 0
    for (const document of documents) {
      const found = new Diagnostics()
      for (const object of listObjects(document, found)) {
        const { value } = object
        if (isDefinition(value)) this.#definitions.push({ value, file: name, object })
        else await this.#object(name, object)
      }
      this.#report(name, document, found.found)
    }
  }

  /** A CRD that no MutatingPolicy needs is an object of another kind, and is reported as one. */
  async #takeDefinitions(): Promise<JsonObject[]> {
    for (const { value, file, object } of this.#definitions) {
      if (!this.#policies.some((policy) => needsDefinition(policy, value)))
        await this.#object(file, object)
    }
    return [...(this.#options.definitions ?? []), ...this.#definitions.map(({ value }) => value)]
  }

  async #object(file: string, object: SourceObject): Promise<void> {
    const { document, path, value } = object
    const found = { errors: new Diagnostics(), notes: new Diagnostics() }
    const kind = readKind(value, path, this.#options, found)
    const source = `${file}:${document.place(path).line}`
    if (kind === 'PolicyException') await this.#exception(file, object, source, found)
    else if (kind !== undefined) await this.#policy(kind, { file, object }, source, found)
    else if (found.errors.count === 0) {
      const skipped = describeSkipped(value)
      if (skipped !== undefined) this.#skipped.push(skipped)
    } else this.#hasUnreadDocument = true
    this.#report(file, document, found.errors.found)
    this.#report(file, document, found.notes.found, this.#warnings)
  }

  async #policy(
    kind: PolicyKind,
    { file, object }: { file: string; object: SourceObject },
    source: string,
    found: { errors: Diagnostics; notes: Diagnostics },
  ): Promise<void> {
    const named = nameOf(object.value, isNamespacedKind(kind), this.#options)
    if (named !== undefined) {
      this.#named.push({ kind, ...named })
      this.#claimName(
        isImagePolicy({ kind }) ? 'policy' : kind,
        named,
        object.path,
        source,
        found.errors,
      )
    }
    const policies = await compilePolicy(object, kind, source, this.#options, found)
    this.#hasInvalidPolicy ||= found.errors.count > 0
    if (found.errors.count > 0) return
    this.#policies.push(...policies)
    for (const policy of policies) this.#sources.set(policyId(policy), { file, object })
  }

  async #exception(
    file: string,
    object: SourceObject,
    source: string,
    found: { errors: Diagnostics; notes: Diagnostics },
  ): Promise<void> {
    const named = nameOf(object.value, true, this.#options)
    if (named !== undefined) {
      this.#claimName('exception', named, object.path, source, found.errors)
    }
    const exception = await loadException(object, source, this.#options, found)
    if (found.errors.count > 0 || exception === undefined) return
    if (isAllowedNamespace(exception.namespace, this.#options.exceptions ?? {})) {
      checkExpiry(exception.exception, this.#options, object.path, found.errors)
      this.#exceptions.push({ exception, file, object })
      return
    }
    this.#ignored.push(exception)
    if (exception.hasExpired) return
    const message = `exceptions of namespace ${exception.namespace} are ignored: it is not in exceptions.namespaces of the config`
    addNote(found.notes, [...object.path, 'metadata'], message)
  }

  /** Rejects a duplicate name: webhook paths identify the policies of a kind by name alone. */
  #claimName(
    what: 'policy' | 'exception' | PolicyKind,
    named: { name: string; namespace?: string },
    path: Path,
    place: string,
    errors: Diagnostics,
  ): void {
    const key = policyKey(named)
    const first = this.#names.get(`${what} ${key}`)
    if (first === undefined) this.#names.set(`${what} ${key}`, place)
    else {
      errors.add(
        [...path, 'metadata', 'name'],
        `Duplicate value: ${JSON.stringify(key)}: ${place} and ${first} define the same ${what}`,
      )
    }
  }

  /** Runs after all files are read, because an exception may refer to a policy in a later file. */
  #addExceptionNotes({ exception, file, object }: FoundException, options: ExceptionOptions): void {
    const { path, document } = object
    const notes = new Diagnostics()
    if (!this.#hasUnreadDocument) addTargetNotes(exception, this.#named, options, path, notes)
    addExceptionFieldNotes(exception, this.#policies, path, notes)
    this.#report(file, document, notes.found, this.#warnings)
  }

  #describeProject(): ExceptionProject {
    const toKey = ({ exception }: LoadedException) => exception.name
    const { exceptions = {} } = this.#options
    const holders = this.#exceptions.flatMap(({ exception }) => {
      // An exception that also names its own namespace is in a team's, which must not become central.
      if (exception.hasExpired || listLimits(exception)?.includes(exception.namespace)) return []
      const scope = findWideScope(exception, this.#policies, exceptions)
      return scope && fitsCentral(exception, scope) ? exception.namespace : []
    })
    return {
      ...this.#options,
      central: exceptions.central ?? chooseCentral(holders),
      taken: new Set(
        [...this.#exceptions.map((each) => each.exception), ...this.#ignored].map(toKey),
      ),
      ignored: this.#ignored.filter(({ hasExpired }) => !hasExpired).map(toKey),
    }
  }

  /** Returns the exception to attach, or undefined if it is refused for leaving its namespace. */
  #checkScope(
    { exception, file, object }: FoundException,
    project: ExceptionProject,
  ): LoadedException | undefined {
    const { exceptions = {} } = this.#options
    const { hasAnyReach } = exceptions
    const { namespace } = exception
    const scope = findWideScope(exception, this.#policies, exceptions)
    const onlyIn = hasAnyReach && !scope ? undefined : findOnlyIn(exception, scope, exceptions)
    if (onlyIn !== undefined) return confine(exception, onlyIn)
    if (scope === undefined || exception.hasExpired) return exception
    const isCentral = namespace === project.central && fitsCentral(exception, scope)
    const key = exception.exception.name
    if (isListedAsWide(exception, exceptions)) {
      this.#wide.push({ key })
      return exception
    }
    const finding = locate(file, object.document, {
      code: hasAnyReach ? 'POLICY_NOTE' : 'POLICY_INVALID',
      path: [...object.path, 'spec', 'matchConditions'],
      message: describeWideScope(exception, scope, project),
    })
    if (hasAnyReach)
      this.#wide.push({ key, note: finding, ...(isCentral && { central: namespace }) })
    else this.#errors.push(finding)
    return hasAnyReach ? exception : undefined
  }

  /** Runs after all files are read, because a selector is refused only beside certain other policies. */
  #selectDecidable(policies: readonly CompiledPolicy[]): CompiledPolicy[] {
    const written = policies.filter(({ autogen }) => autogen === undefined)
    const refused = new Set<string>()
    for (const policy of written) {
      const source = this.#sources.get(policyId(policy))
      if (source === undefined) continue
      const { file, object } = source
      const found = { errors: new Diagnostics(), notes: new Diagnostics() }
      checkLabelSelector(policy, written, this.#options, [...object.path, 'spec'], found)
      this.#report(file, object.document, found.errors.found)
      this.#report(file, object.document, found.notes.found, this.#warnings)
      if (found.errors.count > 0) refused.add(policyId(policy))
    }
    this.#hasInvalidPolicy ||= refused.size > 0
    return policies.filter((each) => !refused.has(policyId(each)))
  }

  /** Runs after all files are read, because one policy may match what another leaves out. */
  #addCoverageNotes(policy: CompiledPolicy, all: readonly CompiledPolicy[]): void {
    const source = this.#sources.get(policyId(policy))
    if (source === undefined) return
    const notes = new Diagnostics()
    addWriteNotes(policy, all, source.object, notes)
    const specPath = [...source.object.path, 'spec']
    addPodNotes(policy, all, this.#options, specPath, notes)
    addContainerNotes(policy, all, specPath, notes)
    this.#report(source.file, source.object.document, notes.found, this.#warnings)
  }

  #report(
    file: string,
    document: SourceDocument,
    found: readonly DocumentError[],
    into: PolicyError[] = this.#errors,
  ): void {
    const errors = found.map((error) => locate(file, document, error))
    into.push(...errors.sort((a, b) => a.line - b.line || a.column - b.column))
  }
}

function locate(file: string, document: SourceDocument, error: DocumentError): PolicyError {
  const { code, message, path } = error
  return { code, file, ...placeOf(document, error), path: formatPath(path), message }
}

function fileError(file: string, { message, place }: FileError): PolicyError {
  return { code: 'POLICY_INVALID', file, ...place, path: '', message }
}

const VARIANTS: readonly CompiledPolicy['autogen'][] = [
  undefined,
  'defaults',
  'cronjobs',
  'extract',
]

/** By identifier, then variant. */
function comparePolicies(a: CompiledPolicy, b: CompiledPolicy): number {
  return (
    compareTexts(policyId(a), policyId(b)) ||
    VARIANTS.indexOf(a.autogen) - VARIANTS.indexOf(b.autogen)
  )
}

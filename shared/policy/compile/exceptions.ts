import type { CheckedExpression } from '../../cel/types.ts'
import { canonicalJson, isRecord, type JsonValue } from '../../json.ts'
import type { PlacedException, PolicyRef } from '../analysis/exception-scope.ts'
import { type ExceptionSpec, exceptionDocument } from '../document/exception.ts'
import { isPolicyKind } from '../document/kinds.ts'
import type { LoadOptions } from '../document/options.ts'
import type { SourceObject } from '../document/read.ts'
import { JSON_MODE } from '../document/schema.ts'
import { addNote, type Diagnostics, formatPath, own, type Path } from '../document/shape.ts'
import { isExpired } from '../exemption.ts'
import { type CompiledException, isImagePolicy } from '../types.ts'
import { compileExpressions } from './expressions.ts'
import { addExceptionImageNotes } from './match-notes.ts'

/** A compiled exception and its policy references, before it is attached to policies. */
export interface LoadedException extends PlacedException {
  /** The same for ValidatingPolicies and MutatingPolicies, whose CEL differs; absent if it names none. */
  forValidating?: CompiledException
  /** Canonical JSON of name and spec. Part of the hash of each policy it is attached to. */
  content: string
  /** An expired exception gets no other notes. It stays attached, so that a denial can name it. */
  hasExpired: boolean
}

/**
 * Compiles a PolicyException. Undefined if it is invalid. Its expressions use the
 * request environment and are not rewritten for Pod controllers. `source` is `file.yaml:12`.
 */
export async function loadException(
  { value, path }: SourceObject,
  source: string,
  options: LoadOptions,
  { errors, notes }: { errors: Diagnostics; notes: Diagnostics },
): Promise<LoadedException | undefined> {
  const read = exceptionDocument(options.defaultNamespace)(value, path, errors)
  const specPath = [...path, 'spec']
  const written = own(value, 'spec')
  const refs = read?.spec.policyRefs ?? []
  const namesValidating = refs.some(isValidatingRef)
  const isValidating = namesValidating && refs.every(isValidatingRef)
  const compiled = await compileExpressions(written, specPath, errors, {
    isValidating,
    isException: true,
  })
  if (read?.spec.evaluationMode === 'JSON' && options.jsonMode !== true) {
    errors.add([...specPath, 'evaluationMode'], JSON_MODE, 'POLICY_UNSUPPORTED')
  }
  const [emptied] = read ? listEmptied(read.spec, written) : []
  if (emptied !== undefined) errors.add([...specPath, emptied], EMPTIED)
  if (read === undefined || errors.count > 0) return undefined
  const { spec } = read
  const { name, namespace } = read.metadata
  const hasExpired = options.now !== undefined && isExpired(spec, options.now)
  if (hasExpired)
    addNote(notes, [...specPath, 'expiresAt'], 'the exception has expired, so it exempts nothing')
  else addScopeNote(spec, specPath, notes)
  if (!hasExpired) addExceptionImageNotes(spec, !refs.every(isValidatingRef), specPath, notes)
  const conditions = (checked: ReadonlyMap<string, CheckedExpression>) =>
    spec.matchConditions.map((condition, index) => {
      const at = formatPath([...specPath, 'matchConditions', index, 'expression'])
      const expression = checked.get(at)
      if (expression === undefined) throw new TypeError(`no checked expression at ${at}`)
      return { name: condition.name, expression }
    })
  const { images, allowedValues, reportResult, expiresAt } = spec
  const exception: CompiledException = {
    name: `${namespace}/${name}`,
    source,
    matchConditions: conditions(compiled),
    ...(images.length === 0 ? {} : { images }),
    ...(allowedValues.length === 0 ? {} : { allowedValues }),
    reportResult,
    ...(expiresAt === undefined ? {} : { expiresAt }),
  }
  // The cast holds: the input is JSON, and so are the defaults.
  const content = canonicalJson({ name: exception.name, spec: spec as unknown as JsonValue })
  const loaded = { exception, namespace, refs, content, hasExpired }
  if (!namesValidating) return loaded
  const again = isValidating
    ? compiled
    : await compileExpressions(written, specPath, errors, { isValidating: true, isException: true })
  if (errors.count > 0) return undefined
  const label = read.metadata.labels?.[PRIORITY_LABEL] ?? ''
  const priority = /^\d{1,15}$/.test(label) && { priority: Number(label) }
  return {
    ...loaded,
    forValidating: { ...exception, matchConditions: conditions(again), ...priority },
  }
}

const PRIORITY_LABEL = 'polex.kyverno.io/priority'

function isValidatingRef({ kind }: PolicyRef): boolean {
  return isPolicyKind(kind) && !isImagePolicy({ kind })
}

const EMPTIED =
  'the list is empty, so the exception would exempt everything in the requests that it matches: delete the exception'

/** The lists that are written, if none has an item. Deleting the last item of a list leaves null. */
function listEmptied({ images, allowedValues }: ExceptionSpec, written: unknown): string[] {
  if (images.length + allowedValues.length > 0 || !isRecord(written)) return []
  return ['images', 'allowedValues'].filter((key) => Object.hasOwn(written, key))
}

function addScopeNote(spec: ExceptionSpec, path: Path, notes: Diagnostics): void {
  const { matchConditions, images, allowedValues } = spec
  if (matchConditions.length + images.length + allowedValues.length > 0) return
  const message =
    'without matchConditions, images and allowedValues it exempts every request from the policies it names'
  addNote(notes, path, message)
}

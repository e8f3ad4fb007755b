import { toDiagnostic } from '#cli/config/policy-files.ts'
import type { TextFile } from '#cli/files/read.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { valueAt } from '#shared/json/fields.ts'
import { listExpressions } from '#shared/policy/document/expressions.ts'
import {
  listObjects,
  placeOf,
  readDocuments,
  type SourceObject,
} from '#shared/policy/document/read.ts'
import { Diagnostics, formatPath, own } from '#shared/policy/document/shape.ts'
import { type CompiledPolicy, type LoadedPolicies, policyId } from '#shared/policy/types.ts'
import { findAbsentNames } from './absent-names.ts'
import { findIdentityMistakes, findLoneRoots } from './attestors.ts'
import { findBlockLists } from './block-lists.ts'
import { findLookupMistakes } from './lookups.ts'
import type { Mistake } from './mistake.ts'
import { findPayloadMistakes } from './payloads.ts'

/** Finds the mistakes that the loader does not report, and that therefore only `lint` shows. */
export async function findMistakes(
  { policies, background }: LoadedPolicies,
  files: readonly TextFile[],
  config: Config | undefined,
): Promise<Diagnostic[]> {
  const sealsAll = config?.outcomes.onMissing === 'deny'
  const all = [...policies, ...background]
  const variants = new Map(
    all
      .filter(({ autogen }) => autogen && autogen !== 'extract')
      .map((each) => [policyId(each), each]),
  )
  const locate = createLocator(files)
  const found = all
    .filter(({ autogen }) => autogen === undefined)
    .map(async (policy) =>
      [
        ...findAbsentNames(policy, variants.get(policyId(policy)), sealsAll),
        ...findPayloadMistakes(policy),
        ...findLookupMistakes(policy),
        ...(await findIdentityMistakes(policy)),
        ...(await findLoneRoots(policy)),
      ].flatMap((mistake) => locate(policy, mistake)),
    )
  const diagnostics = (await Promise.all(found)).flat()
  return [...new Map(diagnostics.map((each) => [JSON.stringify(each), each])).values()]
}

/** Finds the block lists that cannot work. They are only notes, so that a released config still passes `--strict`. */
export function findBlockListNotes(
  { policies }: LoadedPolicies,
  files: readonly TextFile[],
  config: Config | undefined,
): Diagnostic[] {
  if (config?.outcomes.onMissing !== 'deny') return []
  const locate = createLocator(files)
  return policies
    .filter(({ autogen }) => autogen === undefined)
    .flatMap((policy) => findBlockLists(policy).flatMap((mistake) => locate(policy, mistake)))
}

/** A compiled policy knows only its first line, so a file with a mistake is parsed again. */
function createLocator(files: readonly TextFile[]) {
  const parsed = new Map<string, SourceObject[]>()
  function readObjects(file: string): SourceObject[] {
    const objects =
      parsed.get(file) ??
      readDocuments(files.find((each) => each.file === file)?.text ?? '').documents.flatMap(
        (document) => listObjects(document, new Diagnostics()),
      )
    parsed.set(file, objects)
    return objects
  }

  return (policy: CompiledPolicy, mistake: Mistake): Diagnostic[] => {
    const { at } = mistake
    const isOwner = ({ matchConditions }: Pick<CompiledPolicy, 'matchConditions'>) =>
      'expression' in at && matchConditions.some(({ expression }) => expression === at.expression)
    // Exceptions with the same condition share its expression.
    const owners = policy.exceptions.filter(isOwner)
    return (owners.length > 0 ? owners : [policy]).flatMap((owner) => locateIn(owner, mistake))
  }

  function locateIn(
    { source, name }: Pick<CompiledPolicy, 'source' | 'name'>,
    { at, message }: Mistake,
  ): Diagnostic[] {
    const file = source.replace(/:\d+$/, '')
    // The items of a list in JSON may share a line.
    const objects = readObjects(file).filter(
      ({ document, path, value }) =>
        `${file}:${document.place(path).line}` === source &&
        valueAt(value, 'metadata', 'name') === name.split('/').at(-1),
    )
    const found = objects.flatMap(({ document, path, value }) => {
      const places =
        'path' in at
          ? [{ path: [...path, 'spec', ...at.path] }]
          : listExpressions(own(value, 'spec'), [...path, 'spec'])
              .filter((each) => each.source === at.expression.source)
              .map((each) => ({ path: each.path, offset: at.offset }))
      return places.map((place) => {
        const note = { code: 'POLICY_NOTE', message, ...place } as const
        return toDiagnostic({
          ...note,
          ...placeOf(document, note),
          file,
          path: formatPath(place.path),
        })
      })
    })
    return found.length > 0 ? found : [{ path: `${source}:1`, message }]
  }
}

import type { ExceptionSnapshot, PolicySnapshot } from '#shared/deployment/snapshot/policy.ts'
import { toPlainGlob } from '#shared/image/spelling.ts'
import { listWiderAsWritten } from '#shared/policy/analysis/glob-coverage.ts'
import { isImagePolicy } from '#shared/policy/types.ts'
import type { ListedChange } from '#shared/tools/fleet/audit/lets-in.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import {
  type Difference,
  loosening,
  nameImages,
  namePolicy,
  tightening,
  toOneLine,
  unclassified,
  without,
} from './difference.ts'

type Exception = ExceptionSnapshot

/** A policy of the new version, and the same one in the old version. */
export interface PolicyPair {
  before: PolicySnapshot | undefined
  after: PolicySnapshot
}

const findNamed = (policy: PolicySnapshot | undefined, { name }: Exception) =>
  policy?.exceptions.find((each) => each.name === name)

/** One line for each exception that is new, or may exempt more, with all of its policies. */
export function listWiderExceptions(pairs: readonly PolicyPair[]): ListedChange[] {
  const found = pairs.flatMap(({ before, after }) =>
    after.exceptions.flatMap((next) => {
      const old = findNamed(before, next)
      if (old !== undefined && covers(old, next)) return []
      return { next, policy: namePolicy(after), ...describeChange(old, next, after) }
    }),
  )
  return groupsOf(found, ({ next, how, what }) => `${next.name} ${how} ${what}`).map((same) => {
    const [{ next, how, what }] = same
    const policies = same.map(({ policy }) => policy).join(', ')
    const message = `${how} exception ${next.name} to ${policies}: ${what}`
    return {
      ...(how === 'changed' ? unclassified(message) : loosening(message)),
      ...((isForEverything(next) || next.expiresAt === undefined) && { isUnlimited: true }),
    }
  })
}

/** Finds the exceptions of a policy that are gone, or may exempt less. */
export function findNarrowerExceptions(
  before: PolicySnapshot,
  after: PolicySnapshot,
): Difference[] {
  return before.exceptions.flatMap((old) => {
    const next = findNamed(after, old)
    if (next !== undefined && covers(next, old)) return []
    if (isImagePolicy(after) || old.conditions.length === 0) return tightening('exception')
    return unclassified(
      `exception ${old.name} to ${namePolicy(after)} is ${next ? 'edited' : 'gone'}, and an error in its conditions may have denied requests`,
    )
  })
}

const skipsPolicy = ({ images, allowedValues }: Exception) =>
  images.length + allowedValues.length === 0

const isForEverything = (exception: Exception) =>
  skipsPolicy(exception) || exception.images.some((glob) => /^\*+$/.test(glob))

/** True if `wide` plainly exempts all that `narrow` does. */
function covers(wide: Exception, narrow: Exception): boolean {
  const { namespaces, expiresAt = Number.POSITIVE_INFINITY } = narrow
  return (
    without(wide.conditions, narrow.conditions).length === 0 &&
    (!wide.namespaces || (!!namespaces && without(namespaces, wide.namespaces).length === 0)) &&
    (wide.expiresAt ?? Number.POSITIVE_INFINITY) >= expiresAt &&
    JSON.stringify(wide.settings) === JSON.stringify(narrow.settings) &&
    (skipsPolicy(wide) ||
      (!skipsPolicy(narrow) &&
        listFurtherImages(narrow, wide).length === 0 &&
        without(narrow.allowedValues, wide.allowedValues).length === 0))
  )
}

/** A tag is exempt only with the digest that it points to, so no other glob covers one with a digest. */
function listFurtherImages({ images }: Exception, other: Exception): string[] {
  const known = other.images.filter((glob) => !glob.includes('@')).map(toPlainGlob)
  return without(images, other.images).filter(
    (glob) => glob.includes('@') || listWiderAsWritten([toPlainGlob(glob)], known).length > 0,
  )
}

function describeChange(old: Exception | undefined, next: Exception, policy: PolicySnapshot) {
  if (old === undefined) return { how: 'new', what: describe(next, policy) }
  const images = skipsPolicy(old) ? [] : listFurtherImages(next, old)
  if (images.length > 0 && covers(old, { ...next, images: old.images }))
    return { how: 'wider', what: `also ${describe({ ...next, images }, policy)}` }
  // Nothing tells which of two conditions holds more often.
  const isEdited =
    without(next.conditions, old.conditions).length > 0 && covers({ ...old, conditions: [] }, next)
  return {
    how: isEdited ? 'changed' : 'wider',
    what: `${describe(next, policy)} (before: ${describe(old, policy).replace(LIMITLESS, lower)})`,
  }
}

const LIMITLESS = /EVERY IMAGE|EVERYTHING|EVERY NAMESPACE|WITHOUT AN END/g
const lower = (text: string) => text.toLowerCase()

/** What has no limit is in capitals, so that it stands out without colours too. */
function describe(exception: Exception, policy: PolicySnapshot): string {
  const { images, allowedValues, namespaces, conditions, expiresAt } = exception
  const everything = isImagePolicy(policy) ? 'EVERY IMAGE' : 'EVERYTHING'
  const what = [
    isForEverything(exception) ? everything : images.length > 0 && nameImages(images),
    allowedValues.length > 0 && `the values ${allowedValues.join(', ')}`,
  ]
  const names = namespaces?.map((each) => each || '(cluster-scoped objects)').join(', ')
  const noun = namespaces?.length === 1 ? 'namespace' : 'namespaces'
  const where = names === undefined ? 'EVERY NAMESPACE' : `${noun} ${names || '(none)'}`
  const end = expiresAt !== undefined && new Date(expiresAt).toISOString().replace('.000Z', 'Z')
  return [
    `${what.filter(Boolean).join(' and ')} in ${where}`,
    end ? `until ${end}` : 'WITHOUT AN END',
    ...(conditions.length > 0 ? [`if ${conditions.map(toOneLine).join(' and ')}`] : []),
  ].join(', ')
}

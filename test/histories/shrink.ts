import { checkHistory } from './check.ts'
import type { History } from './history.ts'
import type { Stage } from './play/play.ts'
import { printFiles, printHistory } from './print.ts'

/** A history makes no sense without these members. */
const REQUIRED = new Set(
  'files steps config documents do kind name by claim hours of host containers checks signedBy notSignedBy maybeSignedBy passed build repositories policies has startsWith add'.split(
    ' ',
  ),
)

/** These lists may become empty. */
const MAY_BE_EMPTY = new Set(['steps', 'put', 'remove', 'repositories'])

type Path = (string | number)[]

/** The places of all that can be left out: the items of lists, and the members that are not required. */
function listRemovable(value: unknown, path: Path = []): Path[] {
  if (typeof value !== 'object' || value === null) return []
  const own = Array.isArray(value)
    ? value.length > 1 || MAY_BE_EMPTY.has(String(path.at(-1)))
      ? [...value.keys()]
      : []
    : Object.keys(value).filter((key) => !isRequired(key, value))
  const deeper = Object.entries(value).flatMap(([key, each]) =>
    listRemovable(each, [...path, Array.isArray(value) ? Number(key) : key]),
  )
  return [...own.map((key) => [...path, key]), ...deeper]
}

function isRequired(key: string, within: object): boolean {
  if (key === 'images') return !('policies' in within)
  if (key === 'image') return Object(within).do !== 'forge'
  if (key === 'config') return !('do' in within)
  return REQUIRED.has(key) || (key === 'list' && 'of' in within)
}

function without(history: History, path: Path): History {
  const copy = structuredClone(history)
  const parent = path.slice(0, -1).reduce((value, key) => value[key], Object(copy))
  if (Array.isArray(parent)) parent.splice(Number(path.at(-1)), 1)
  else delete parent[path.at(-1)!]
  return copy
}

/** Leaves out steps, documents and settings, one at a time, for as long as the history still fails. */
export async function shrink(
  history: History,
  fails: (smaller: History) => Promise<boolean>,
): Promise<History> {
  let smallest = history
  for (let before: History | undefined; before !== smallest;) {
    before = smallest
    // Whole steps and documents come first, and the last ones first, so that the other places stay.
    for (let depth = 1; depth < 8; depth++)
      for (const path of listRemovable(smallest)
        .filter(({ length }) => length === depth)
        .reverse()) {
        if (!listRemovable(smallest).some((each) => String(each) === String(path))) continue
        const smaller = without(smallest, path)
        if (await fails(smaller)) smallest = smaller
      }
  }
  return smallest
}

/** Prints the smallest history that still breaks this promise. */
export async function reportFailure(
  stage: Stage,
  history: History,
  promise: string,
): Promise<string> {
  const findFailure = async (tried: History) =>
    (await checkHistory(stage, tried)).failures.find((each) => each.promise === promise)
  const small = await shrink(history, async (tried) => (await findFailure(tried)) !== undefined)
  return [
    `The project's first files:\n\n${printFiles(small)}`,
    `The history, to keep in test/histories/cases/ once it passes:\n\n${printHistory(small)}`,
    (await findFailure(small))?.text ?? `Broken, but not every time: ${promise}`,
  ].join('\n')
}

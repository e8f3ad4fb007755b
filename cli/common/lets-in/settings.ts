import { HIDDEN, type Setting, type Settings } from '#shared/deployment/snapshot/settings.ts'
import { type Difference, loosening, tightening, unclassified, without } from './difference.ts'

/**
 * What a setting means, by its path and its new value as in `mode "audit"`. A text says what it lets
 * in, and `TIGHTER` that it lets in nothing. For a list, `gains` and `loses` stand for the value.
 */
export type Rules = Readonly<Record<string, string | typeof TIGHTER>>

export const TIGHTER = Symbol('tighter')

/** Lists each setting that differs. One that no rule knows is unclassified. */
export function compareSettings(
  subject: string,
  before: Settings,
  after: Settings,
  rules: Rules,
): Difference[] {
  const [old, next] = [new Map(Object.entries(before)), new Map(Object.entries(after))]
  const paths = [...new Set([...old.keys(), ...next.keys()])]
  return paths.flatMap((path): Difference[] => {
    const [was, is] = [old.get(path), next.get(path)]
    if (JSON.stringify(was) === JSON.stringify(is)) return []
    // The members that an empty section gains or loses have lines of their own.
    if ((was ?? is) === '{}' && paths.some((each) => each.startsWith(`${path}.`))) return []
    return listEdits(was, is).map(([value, text]) => {
      const rule = rules[`${path} ${value}`]
      if (rule === TIGHTER) return tightening('other')
      const message = `${subject && `${subject}: `}${path} ${text}`
      return rule === undefined ? unclassified(message) : loosening(`${message}, so ${rule}`)
    })
  })
}

const isShown = (value: string) => !value.startsWith(HIDDEN)

function listEdits(was?: Setting, is?: Setting): [value: string, text: string][] {
  if (typeof was !== 'string' && typeof is !== 'string') {
    const lists = { gains: without(is ?? [], was ?? []), loses: without(was ?? [], is ?? []) }
    const edits = Object.entries(lists)
      .filter(([, items]) => items.length > 0)
      .map(([verb, items]): [string, string] => {
        const named = items.map((each) => (isShown(each) ? each : 'an entry'))
        return [verb, `${verb} ${named.join(', ')}`]
      })
    if (edits.length > 0) return edits
  }
  const [from, to] = [was, is].map((each) =>
    typeof each === 'string' && isShown(each) ? each : undefined,
  )
  if (is === undefined) return [['', from ? `is removed (it was ${from})` : 'is removed']]
  if (was === undefined) return [[to ?? '', to ? `is set to ${to}` : 'is added']]
  return [[to ?? '', from && to ? `changes from ${from} to ${to}` : 'is edited']]
}

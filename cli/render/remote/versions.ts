import Range from 'semver/classes/range.js'
import type SemVer from 'semver/classes/semver.js'
import parse from 'semver/functions/parse.js'
import { badInput } from '#cli/common/errors.ts'
import { quote } from '#shared/truncate.ts'

/** A range, characters. Each of its terms is tried on every version. */
const MAX_RANGE_CHARS = 256

const VERSION = /^v?(\d+)(\.\d+)?(\.\d+)?((?:-[\da-zA-Z.-]+)?(?:\+[\da-zA-Z.-]+)?)$/
const TERM =
  /^(!=|[<>]=?|=[<>]?|~>?|\^)?v?((?:\d+|[xX*])(?:\.(?:\d+|[xX*])){0,2})(-[\da-zA-Z.-]+)?(?:\+[\da-zA-Z.-]+)?$/
const OPERATORS: Readonly<Record<string, string>> = { '=>': '>=', '=<': '<=', '~>': '~', '!=': '' }

type Test = (version: SemVer) => boolean

/** True for a version with all three numbers. To Helm, `1.2` is a range. */
export function isExact(text: string): boolean {
  return VERSION.exec(text)?.[3] !== undefined
}

/** As Helm chooses: the version that is written just so, or else the highest in the range. */
export function chooseVersion(versions: readonly string[], range: string): string | undefined {
  if (versions.includes(range)) return range
  const isInRange = parseRange(range)
  let best: { text: string; version: SemVer } | undefined
  for (const text of versions) {
    const version = parseVersion(text)
    if (version === null || (best && version.compare(best.version) <= 0)) continue
    if (isInRange(version)) best = { text, version }
  }
  return best?.text
}

function parseVersion(text: string): SemVer | null {
  const [, major, minor = '.0', patch = '.0', rest] = VERSION.exec(text) ?? []
  return major === undefined ? null : parse(`${major}${minor}${patch}${rest}`, OPTIONS)
}

/** Dates as versions have leading zeros. Whether prereleases count is decided in `parseRange`. */
const OPTIONS = { loose: true, includePrerelease: true }

/**
 * Reads a range of https://github.com/Masterminds/semver. Unlike npm's, it has commas and `!=`, and
 * one term with a prerelease lets in the prereleases of every version.
 */
function parseRange(range: string): Test {
  const invalid = () => badInput(`${quote(range, 100)} is neither a version nor a range`)
  if (range.length > MAX_RANGE_CHARS) throw invalid()
  const alternatives = range.split('||').map((alternative): Test => {
    const terms = alternative
      .replace(/([^\s,]+)\s+-\s+([^\s,]+)/g, '>=$1 <=$2')
      .replace(/([<>=~^])\s+/g, '$1')
      .trim()
      .split(/[\s,]+/)
      .map(parseTerm)
    if (!terms.every((term) => term !== undefined)) throw invalid()
    const takesPrereleases = terms.some(({ isPrerelease }) => isPrerelease)
    return (version) =>
      (takesPrereleases || version.prerelease.length === 0) &&
      terms.every(({ test }) => test(version))
  })
  return (version) => alternatives.some((test) => test(version))
}

function parseTerm(text: string): { test: Test; isPrerelease: boolean } | undefined {
  const [, operator = '', numbers, prerelease = ''] = TERM.exec(text) ?? []
  if (numbers === undefined) return undefined
  try {
    const range = new Range(
      toNpmRange(OPERATORS[operator] ?? operator, numbers, prerelease),
      OPTIONS,
    )
    const test: Test = (version) => range.test(version) !== (operator === '!=')
    return { test, isPrerelease: prerelease !== '' }
  } catch {
    // A number is too large, or the prerelease has an empty part.
    return undefined
  }
}

/** Where numbers are left out, npm starts below the first prerelease, and Helm fills in zeros. */
function toNpmRange(operator: string, numbers: string, prerelease: string): string {
  const given = numbers
    .replace(/\.?[xX*].*/, '')
    .split('.')
    .filter(Boolean)
  const floor = [...given, 0, 0, 0].slice(0, 3).join('.') + prerelease
  if (operator === '~' && numbers === '0.0.0') return `>=${floor}`
  if (given.length === 3 || operator === '<' || operator === '>=') return operator + floor
  if (given.length === 0 && (operator === '>' || operator === '^')) return operator + floor
  const partial = operator + (given.join('.') || '*')
  return operator === '<=' ? partial : `${partial} >=${floor}`
}

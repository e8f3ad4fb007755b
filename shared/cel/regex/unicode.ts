import { WORD } from './assertion.ts'
import { includes, MAX_RUNE, negate, normalise, type Ranges, without } from './ranges.ts'

/**
 * The code points that Unicode 15.1 to 17 added to Go's 15.0. Subtracting them makes every runtime
 * agree with Go. Each range is `gap[.more]` in base 36: the gap from the previous range, and the
 * number of code points after the first.
 */
const ADDED =
  '1ov 8 qt 3k 2r7.e 3.b 2r.1 1c 7e.1 tz o6.2 1gt va.3 dh.1 a na4.4 3 2 6.2 l gk2.f ce.1 1j.6 1ki.1f nh.p rr.11 4.s 9.1 8j.5 9.8 y.2 w4.9 2 3 2.11 2.9 2 3 2.3 2.9 2.1 9.1 ku.j vx.7 2h.x f.9 c7.17 5.9 a9 45i.32y 5qe.1l 2dj.1l 87.o 3.o 7z.4 4qq.7 zk a.l 2q.36 c9a.70 4.c3 7.m g.g 4io.16 5 5d.u 2.l 9.1 34p 4f.3 8o.9 5.1 f.8 ak.3 1e.1 4.1 1b 8 2 5 f 3 a.1 5 64.10 b 10zk.5 4mb.b 5s3.h9 aj7.3bd'

/**
 * Ranges with uniform properties, encoded like `ADDED`: ideographs, syllables, surrogates, private
 * use and unassigned code points.
 */
const UNIFORM =
  'a9s.533 1t.g73 2dd.8mb 2l.1kv 1.4xr 7pd.pl bv.217 35.tr 1d.333 g8.6ns 1kx.4qf 102.6w6 lp.1s3 dfl.wyn x.37d 6f.4g1 f.5rk 2ta.15t 1.3t6 6.38f 3bl.f5vk e8.1e67 1.1ekd 3.1ekd'

/** Runes whose category has changed since Unicode 15.0. */
const RECATEGORISED: readonly [rune: number, was: readonly string[], became: string][] = [
  [0x295, ['Ll', 'LC'], 'Lo'],
  [0x1171e, ['Mn'], 'Mc'],
]

/** The general categories with their aliases. */
const CATEGORIES =
  'C=Other Cc=Control=cntrl Cf=Format Cn=Unassigned Co=PrivateUse Cs=Surrogate L=Letter LC=CasedLetter Ll=LowercaseLetter Lm=ModifierLetter Lo=OtherLetter Lt=TitlecaseLetter Lu=UppercaseLetter M=Mark=CombiningMark Mc=SpacingMark Me=EnclosingMark Mn=NonspacingMark N=Number Nd=DecimalNumber=digit Nl=LetterNumber No=OtherNumber P=Punctuation=punct Pc=ConnectorPunctuation Pd=DashPunctuation Pe=ClosePunctuation Pf=FinalPunctuation Pi=InitialPunctuation Po=OtherPunctuation Ps=OpenPunctuation S=Symbol Sc=CurrencySymbol Sk=ModifierSymbol Sm=MathSymbol So=OtherSymbol Z=Separator Zl=LineSeparator Zp=ParagraphSeparator Zs=SpaceSeparator'

/** Scripts with four-letter names. Any other four-letter name is a script code and is rejected. */
const SHORT_SCRIPTS = 'Ahom Cham Kawi Lisu Miao Modi Newa Thai Toto'

function unpack(runs: string): Ranges {
  const out: number[] = []
  for (const run of runs.split(' ')) {
    const [gap = '', more = '0'] = run.split('.')
    const first = (out.at(-1) ?? 0) + Number.parseInt(gap, 36)
    out.push(first, first + Number.parseInt(more, 36))
  }
  return out
}

/** The cache of `property`, because each lookup scans all of Unicode. */
const known = new Map<string, Ranges>()

/** Looks up the runes of `\p{name}`, ignoring case and separators; undefined if unknown. */
export function property(name: string): Ranges | undefined {
  const found = known.get(name)
  if (found !== undefined) return found
  const ranges = special(canonical(name)) ?? category(canonical(name)) ?? script(name)
  if (ranges !== undefined && known.size < 256) known.set(name, ranges)
  return ranges
}

function special(name: string): Ranges | undefined {
  if (name === 'any') return [0, MAX_RUNE]
  if (name === 'ascii') return [0, 127]
  if (name === 'assigned') return negate(property('Cn') ?? [])
  return undefined
}

/** Lower-cases a name and strips its separators. */
function canonical(name: string): string {
  let out = ''
  for (const char of name) {
    if (!'_- '.includes(char)) out += char >= 'A' && char <= 'Z' ? char.toLowerCase() : char
  }
  return out
}

function category(name: string): Ranges | undefined {
  const names = CATEGORIES.split(' ').map((entry) => entry.split('='))
  const code = names.find((others) => others.some((other) => canonical(other) === name))?.[0]
  if (code === undefined) return undefined
  const now = native(`gc=${code}`)
  let then =
    code === 'C' || code === 'Cn'
      ? normalise([...now, ...unpack(ADDED)])
      : without(now, unpack(ADDED))
  for (const [rune, was, became] of RECATEGORISED) {
    if (was.includes(code)) then = normalise([...then, rune, rune])
    if (code === became) then = without(then, [rune, rune])
  }
  return then
}

/**
 * A script by name: case-insensitive for one word, and in Unicode's spelling for several
 * (`Old_Italic`). Go 1.25 lost the latter, a regression that is not reproduced here.
 */
function script(name: string): Ranges | undefined {
  const one = canonical(name)
  for (const each of [one.slice(0, 1).toUpperCase() + one.slice(1), name]) {
    if (!isName(each) || each === 'Unknown' || (each.length === 4 && !SHORT_SCRIPTS.includes(each)))
      continue
    const ranges = without(native(`sc=${each}`), unpack(ADDED))
    // A script newer than Unicode 15.0 is empty by now, and so is unknown.
    if (ranges.length > 0) return ranges
  }
  return undefined
}

/** True when the name has only word characters, so it is safe to interpolate into a RegExp. */
function isName(name: string): boolean {
  return [...name].every((char) => includes(WORD, char.codePointAt(0) ?? 0))
}

let everyRune: string | undefined

/** A string of all runes in order, with each `UNIFORM` range represented by its last rune. */
function allRunes(): string {
  if (everyRune !== undefined) return everyRune
  everyRune = ''
  const chunk: number[] = []
  const uniform = unpack(UNIFORM)
  let next = 0
  for (let rune = 0; rune <= MAX_RUNE; rune++) {
    if (rune === uniform[next]) {
      rune = uniform[next + 1] ?? rune
      next += 2
    }
    // Convert in chunks to stay below the limit on call arguments.
    if (chunk.push(rune) < 4096 && rune < MAX_RUNE) continue
    everyRune += String.fromCodePoint(...chunk)
    chunk.length = 0
  }
  return everyRune
}

/**
 * The runes with a property according to the runtime's RegExp; empty for an unknown property. The
 * RegExp never runs on user input.
 */
function native(name: string): Ranges {
  let runs: RegExp
  try {
    runs = new RegExp(`\\p{${name}}+`, 'gu')
  } catch {
    return []
  }
  const uniform = unpack(UNIFORM)
  const out: number[] = []
  for (const [run] of allRunes().matchAll(runs)) {
    const first = run.codePointAt(0) ?? 0
    const end = run.codePointAt(run.length - 2) ?? 0
    const stretch = uniform.indexOf(first)
    out.push(
      stretch < 0 ? first : (uniform[stretch - 1] ?? 0),
      end > 0xffff ? end : run.charCodeAt(run.length - 1),
    )
  }
  return out
}

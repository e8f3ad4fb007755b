import { skipsPolicy } from '../../../../policy/exemption.ts'
import type { CompiledException, CompiledPolicy } from '../../../../policy/types.ts'
import { keepExcuses, splitOffExcuses } from '../../../migrated-excuses.ts'
import { hasComplexException, isTooLarge, NotCopied } from './causes.ts'
import { compileFor } from './compile.ts'
import { IS_EXCUSED } from './condition.ts'
import { prepareGuard } from './exceptions.ts'
import type { Place } from './fields.ts'
import { type CopiedForm, copyForm } from './forms.ts'
import { type Costly, fitsCost, formatFits, MAX_ITEMS } from './items.ts'
import { pack } from './pack.ts'
import { listReads } from './reads.ts'
import { ACTION, listActions, matchActions } from './requests.ts'
import { and, bind, FALSE, not, or, quote, TRUE } from './text.ts'
import { IS_NEVER_EXCUSED, listExcuses } from './updates.ts'

// A list's hash covers a group of policies, and a refresh keeps only the hashes that it computes
// itself. So the groups are a stored format: with other groups, a refresh between a deployment and
// its sync would end the entries of the stored webhooks. They go by the length and the cost of each
// policy's copy, written out in full for each form and exception. That text is only measured.

/** A policy with the copies of its forms. They are undefined if it cannot be copied. */
export interface Grouped {
  forms: readonly CompiledPolicy[]
  copies: readonly CopiedForm[] | undefined
}

interface Measure extends Costly {
  fixed: readonly string[]
  verdicts: readonly string[]
}

const MAX_CHARS = 90_000
const SHARED_ITEMS = 200
const MIN_ITEMS = 25

/** Exceptions may add this fraction to the length and the cost of a group. */
const ROOM = 0.25

/**
 * Splits one webhook's policies into the groups that share a hash. They are first split without
 * their exceptions, leaving room for them. So a new exception seldom moves a policy to another
 * group, which would change the hashes and invalidate their entries.
 */
export function groupForHashes<Policy extends Grouped>(
  policies: readonly Policy[],
  minor: number,
): Policy[][] {
  if (policies.length < 2) return policies.map((policy) => [policy])
  const measured = policies.map((policy) => {
    const placeholder = measurePlaceholder(policy.forms)
    const plain = policy.copies && measure(policy.copies, minor, ({ passes }) => passes)
    const hasExceptions = policy.forms.some(({ exceptions }) => exceptions.length > 0)
    const whole =
      plain && hasExceptions ? measure(policy.copies ?? [], minor, addExceptions) : plain
    return { policy, plain: plain ?? placeholder, whole: whole ?? placeholder }
  })
  const canShare = (part: readonly Measure[], stretch: number) =>
    fitsChars(part, (MAX_CHARS * stretch) / (1 + ROOM)) && fitsCost(part, SHARED_ITEMS / stretch)
  const fitsPlain = (part: typeof measured) =>
    canShare(
      part.map(({ plain }) => plain),
      1,
    )
  const fitsWhole = (part: typeof measured) =>
    canShare(
      part.map(({ whole }) => whole),
      1 + ROOM,
    )
  return pack(measured, fitsPlain)
    .flatMap((part) => pack(part, fitsWhole))
    .map((group) => group.map(({ policy }) => policy))
}

function fitsChars(policies: readonly Measure[], maxChars: number): boolean {
  const fixed = policies.flatMap((policy) => policy.fixed)
  const verdicts = policies.flatMap((policy) => policy.verdicts)
  const count = (fits: string) =>
    or(IS_EXCUSED, bind('action', ACTION, and(...fixed, fits, ...verdicts))).length
  return count(TRUE) <= maxChars && count(formatFits(policies, MAX_ITEMS)) <= maxChars
}

function measurePlaceholder(forms: readonly CompiledPolicy[]): Measure {
  const fixed = forms.map((form) => not(matchActions(form, listActions(form))))
  return { fixed, verdicts: [], steps: [], reads: [] }
}

/** Undefined for a policy whose full copy is too long or too costly. */
function measure(
  copies: readonly CopiedForm[],
  minor: number,
  formatPasses: (copy: CopiedForm) => string,
): Measure | undefined {
  const index = (path: readonly string[]) => path.map((key) => `[?${quote(key)}]`).join('')
  const listUpdates = ({ form, updates }: CopiedForm) =>
    updates.map((each) => ({
      matches: matchActions(form, each.actions),
      isExcused: and(...listExcuses(each, index)),
      isExact: each.isExact,
    }))
  const fixed = copies
    .flatMap(listUpdates)
    .map((each) => or(not(each.matches), each.isExcused, each.isExact ? IS_NEVER_EXCUSED : FALSE))
  try {
    const verdicts = copies.map((copy) => {
      const exact = listUpdates(copy).filter(({ isExact }) => isExact)
      const excused = exact.map(({ matches, isExcused }) => and(matches, isExcused))
      return or(
        not(matchActions(copy.form, copy.evaluated)),
        ...excused,
        formatPasses(repeatExcuses(copy, minor)),
      )
    })
    if (verdicts.some(({ length }) => length > MAX_CHARS)) throw isTooLarge()
    const asts = verdicts.map((text) => compileFor(minor, text))
    const found = { fixed, verdicts, steps: [asts], reads: asts.flatMap(listReads) }
    return fitsChars([found], MAX_CHARS) && fitsCost([found], MIN_ITEMS) ? found : undefined
  } catch (thrown) {
    if (thrown instanceof NotCopied) return undefined
    throw thrown
  }
}

/** The full copy has the excuses of a migrated rule in each validation. Throws `NotCopied`. */
function repeatExcuses(copy: CopiedForm, minor: number): CopiedForm {
  const isSplit = splitOffExcuses(copy.form).some(({ excuses }) => excuses.length > 0)
  return isSplit ? copyForm(copy.form, minor, keepExcuses) : copy
}

function addExceptions({ form, passes, mayDelete }: CopiedForm): string {
  const copies = form.exceptions.map((exception) => {
    const guard = prepareGuard(exception)
    const inView = (view: Place['view']) => {
      const outcomes = guard({ view, mayDelete, loopPrefix: '' })
      if (outcomes === undefined) throw hasComplexException(exception.name)
      return outcomes
    }
    const written = form.autogen === undefined ? inView('written') : undefined
    const isTrue = written?.isTrue ?? or(inView('spec').isTrue, inView('pod').isTrue)
    const { isValid, hasEnded } = compareTime(exception)
    return {
      exempts: skipsPolicy(exception) ? and(isValid, isTrue) : FALSE,
      isClear: or(
        hasEnded,
        written?.isFalse ?? not(isTrue),
        skipsPolicy(exception) ? FALSE : isTrue,
      ),
    }
  })
  return or(
    ...copies.map(({ exempts }) => exempts),
    and(...copies.map(({ isClear }) => isClear), passes),
  )
}

function compareTime({ expiresAt }: CompiledException): { isValid: string; hasEnded: string } {
  if (expiresAt === undefined) return { isValid: TRUE, hasEnded: FALSE }
  const compare = (operator: string) =>
    `(request.operation == 'CREATE' && int(timestamp(object.metadata.creationTimestamp)) ${operator} ${Math.floor(expiresAt / 1000)})`
  return { isValid: compare('<'), hasEnded: compare('>') }
}

import { parse } from '#shared/cel/regex/parse.ts'
import { listOutlines, OPEN } from '#shared/tools/pattern-outlines.ts'

// An identity names its account in the first part of its path, or in its mail domain. These
// functions tell whether a pattern spells that account out, or leaves it open to strangers.

/** Stands for a dot without a backslash. With it, `shop.io` also matches the account `shop-io`. */
const ANY = '\x01'

const WILD = new RegExp(`[${OPEN}${ANY}]`)
const ACCOUNT = `[^/${OPEN}${ANY}]+`

/** A host is the issuer's choice, so a dot between its labels needs no backslash. */
const SITE = String.raw`[a-z][a-z\d+-]*://[\w-]+([.${ANY}][\w-]+)*(:\d+)?`
const URL_WITH_ACCOUNT = new RegExp(`^${SITE}(/${ACCOUNT}/|/?$|/${ACCOUNT}$)`, 'i')
const NAME_WITH_ACCOUNT = new RegExp(`^${ACCOUNT}(/|$)`)
/** Open text at the start may hold the `@` itself. */
const ADDRESS = new RegExp(String.raw`^([^/:@]+@[^/:@]+|${OPEN}[^/:@]*)\.[^/:@]+$`)
const AFTER_SITE = new RegExp(String.raw`^(${ACCOUNT}/|(${ACCOUNT})?\$$)`)

/** The best-known domains in or below which anybody can get an address. */
const SHARED_DOMAINS = [
  /^((iam|developer|appspot|cloudbuild|gcp-sa-[\w-]+\.iam)\.)?gserviceaccount\.com$/,
  /^((gmail|googlemail|outlook|hotmail|live|yahoo|icloud|protonmail)\.com|proton\.me)$/,
  /^(onmicrosoft\.com|gmx\.(com|de|net)|web\.de|(qq|163|aol)\.com|(mail|yandex)\.ru)$/,
  /^(users\.)?noreply\.github\.com$/,
  /^(ac|co|com|ne|net|or|org)\.\w\w$/,
]

/** The outlines of a valid pattern, in the form that the functions below take. */
export function listChoices(pattern: string): string[] {
  return listOutlines(parse(pattern).node, ANY).map((each) =>
    each.replace(/^\^+/, '^').replace(/\$+$/, '$'),
  )
}

/** The choice as people read it, for whom a dot is a dot. */
export function showDots(choice: string): string {
  return choice.replaceAll(ANY, '.')
}

/** True if the choice may match at the site, and does not spell out one owner and the slash after it. */
export function leavesOwnerOpen(choice: string, site: string): boolean {
  const [start = ''] = choice.replace(/^\^/, '').split(OPEN)
  const isAtSite = [...start.slice(0, site.length)].every((char, at) =>
    [ANY, site[at]].includes(char),
  )
  return isAtSite && !AFTER_SITE.test(start.slice(site.length))
}

/** True if the choice matches several addresses, and does not end in a whole domain of one owner. */
export function leavesDomainOpen(choice: string): boolean {
  // Without its last dot, an address is in no domain that can be registered.
  const text = choice.replace(/\$$/, '').replace(new RegExp(String.raw`${ANY}(?=\w+$)`), '.')
  // A URL without open text is no address, whatever its dots stand for.
  if (!WILD.test(text) || (text.includes('/') && !text.includes(OPEN))) return false
  const end = text.split(WILD).at(-1) ?? ''
  const [, domain = ''] = /@(.*)/.exec(end) ?? /\.(.*)/.exec(end) ?? []
  return !/\w\.\w/.test(domain) || SHARED_DOMAINS.some((each) => each.test(domain.toLowerCase()))
}

/**
 * True if the choice has the form of `identity`, and spells out an account up to its slash, or a
 * whole mail domain. The rule needs no knowledge of the issuer.
 */
export function spellsOutAccount(choice: string, identity: string): boolean {
  const text = toWholeText(choice)
  if (identity.includes('://')) return URL_WITH_ACCOUNT.test(text)
  if (!/^[^/]+@[^/]+$/.test(identity)) return NAME_WITH_ACCOUNT.test(text)
  return isAddressInDomain(text)
}

/** True for an address below any subdomain, such as `.*\.acme\.example`. Those may be tenants. */
export function leavesSubdomainOpen(choice: string, identity: string): boolean {
  return (
    !identity.includes('/') &&
    identity.includes('@') &&
    choice.split('@').at(-1)?.includes(OPEN) === true
  )
}

/** True if an issuer that has given out `identity` may give a stranger one that the choice matches. */
export function leavesAccountOpen(choice: string, identity: string): boolean {
  const text = toWholeText(choice)
  // A vendor that signs in two ways has choices of another form, which this issuer cannot match.
  const isOtherAddress = !text.includes(OPEN) && isAddressInDomain(text)
  if (!WILD.test(text) || isOtherAddress || URL_WITH_ACCOUNT.test(text)) return false
  return !spellsOutAccount(choice, identity)
}

function isAddressInDomain(text: string): boolean {
  return ADDRESS.test(showDots(text)) && !leavesDomainOpen(text)
}

/** A pattern matches anywhere in a text, so an end without an anchor is open. */
export function toWholeText(choice: string): string {
  const start = choice.startsWith('^') ? choice.slice(1) : OPEN + choice
  return start.endsWith('$') ? start.slice(0, -1) : start + OPEN
}

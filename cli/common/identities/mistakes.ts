import { GITHUB_ISSUER } from '#cli/common/sample-policies/init.ts'
import { compileRegex } from '#shared/cel/regex/engine.ts'
import { parse } from '#shared/cel/regex/parse.ts'
import { listOutlines, mayMatchForm, OPEN } from '#shared/tools/pattern-outlines.ts'
import { leavesDomainOpen, leavesOwnerOpen, listChoices } from './accounts.ts'
import { listOpenClouds, listOpenServices } from './issuers.ts'

// The mistakes in a keyless identity, which `init` refuses and `lint` warns of. Each function
// returns what is wrong and what to do, or undefined. A pattern must be valid RE2.

/** An issuer at which anybody can get an account. */
interface PublicIssuer {
  name: string
  /** What its identities name. */
  signer: string
  example: string
  /** The forms of its identities, as `mayMatchForm` takes them. */
  forms: readonly string[]
  /** How its identities begin before the owner. Absent for e-mail addresses. */
  site?: string
}

const WORKFLOW = 'https://github.com/?%/?%/.github/workflows/?*@'
const BY_ADDRESS = { signer: 'address', example: 'NAME@DOMAIN', forms: ['?*@?*'] }

const PUBLIC_ISSUERS: ReadonlyMap<string, PublicIssuer> = new Map(
  Object.entries({
    [GITHUB_ISSUER]: {
      name: 'GitHub Actions',
      signer: 'workflow',
      example: 'https://github.com/OWNER/REPOSITORY/.github/workflows/release.yaml@refs/heads/main',
      forms: [
        ...['heads', 'tags', 'pull'].map((kind) => `${WORKFLOW}refs/${kind}/?*`),
        WORKFLOW + '?'.repeat(40),
      ],
      site: 'https://github.com/',
    },
    'https://gitlab.com': {
      name: 'GitLab',
      signer: 'pipeline',
      example: 'https://gitlab.com/OWNER/PROJECT//.gitlab-ci.yml@refs/heads/main',
      forms: ['https://gitlab.com/?*/?*@?*'],
      site: 'https://gitlab.com/',
    },
    'https://agent.buildkite.com': {
      name: 'Buildkite',
      signer: 'pipeline',
      example: 'https://buildkite.com/OWNER/PIPELINE',
      forms: ['https://buildkite.com/?*/?*'],
      site: 'https://buildkite.com/',
    },
    'https://oidc.circleci.com': {
      name: 'CircleCI',
      signer: 'pipeline',
      example: 'https://circleci.com/api/v2/projects/PROJECT/pipeline-definitions/PIPELINE',
      forms: ['https://circleci.com/?*'],
      site: 'https://circleci.com/api/v2/projects/',
    },
    'https://oidc.codefresh.io': {
      name: 'Codefresh',
      signer: 'pipeline',
      example: 'https://g.codefresh.io/OWNER/PROJECT/PIPELINE:ID/ID',
      forms: ['https://?*'],
      site: 'https://g.codefresh.io/',
    },
    'https://issuer.enforce.dev': {
      name: 'Chainguard',
      signer: 'identity',
      example: 'https://issuer.enforce.dev/OWNER/IDENTITY',
      forms: ['https://issuer.enforce.dev/?*'],
      site: 'https://issuer.enforce.dev/',
    },
    'https://issuer.hello.coop': { name: 'Hellō', ...BY_ADDRESS },
    'https://accounts.google.com': { name: 'Google', ...BY_ADDRESS },
    'https://github.com/login/oauth': { name: 'a GitHub account', ...BY_ADDRESS },
    'https://login.microsoftonline.com': { name: 'Microsoft', ...BY_ADDRESS },
  }),
)

/** The flag or field that takes a pattern, as advice names it. */
export type PatternName = '--certificate-identity-regexp' | 'subjectRegExp:'

/** Explains an issuer that is a public one misspelt, or only its website. */
export function explainIssuer(issuer: string): string | undefined {
  if (PUBLIC_ISSUERS.has(issuer)) return undefined
  for (const [url, { name, site = url }] of PUBLIC_ISSUERS) {
    if ([url, site].map(simplifyUrl).includes(simplifyUrl(issuer)))
      return `issuers are compared exactly, so no certificate has this one. For ${name}, give ${url}`
  }
  return undefined
}

/** Drops what people get wrong in an issuer: capitals, the scheme, spaces and a last slash. */
function simplifyUrl(url: string): string {
  return url.toLowerCase().replaceAll(/^\s*(https?:\/\/)?|[/\s]+$/g, '')
}

/** Explains an exact subject that no certificate of the issuer has. */
export function explainSubject(
  issuer: string | undefined,
  subject: string,
  patternName: PatternName,
): string | undefined {
  if (/^[\^\s]|[$\s]$|\\\./.test(subject))
    return `the name is compared exactly, so write it without ^, $, backslashes and spaces around it. For a pattern, use ${patternName.replace(':', '')}`
  const known = PUBLIC_ISSUERS.get(issuer ?? '')
  const pattern = `^\\Q${subject}\\E$`
  if (known === undefined || mayMatch(pattern, known)) return undefined
  return `no certificate has this name, because ${describeIdentities(known, pattern)}${suggestPattern(issuer, pattern, patternName)}`
}

/** Explains a pattern that matches no identity of the issuer. */
export function explainDeadPattern(
  issuer: string | undefined,
  pattern: string,
  patternName: PatternName,
): string | undefined {
  const known = PUBLIC_ISSUERS.get(issuer ?? '')
  const advice = suggestPattern(issuer, pattern, patternName)
  const repeated = findGlobStar(pattern)
  if (repeated !== undefined)
    return `this is a regular expression and not a glob, so "${repeated}*" only repeats "${repeated}". Write .* for any text${advice}`
  if (known === undefined || mayMatch(pattern, known)) return undefined
  return `this pattern matches no ${known.signer}, because ${describeIdentities(known, pattern)}${advice}`
}

/** Explains a pattern that also matches identities which anybody can get from one of these issuers. */
export function explainWidePattern(
  issuers: readonly string[],
  pattern: string,
  patternName: PatternName,
): string | undefined {
  const outlines = listChoices(pattern)
  const isByAddress = issuers.some((each) => PUBLIC_ISSUERS.get(each)?.signer === BY_ADDRESS.signer)
  if (isByAddress && outlines.some(leavesDomainOpen))
    return 'this pattern would trust strangers, because it also matches addresses in domains or projects that anybody can register. End it with @ and your whole domain, with a backslash before each dot, as in @example\\.com$'
  const sites = issuers.flatMap((each) => PUBLIC_ISSUERS.get(each)?.site ?? [])
  const site = sites.find((each) => outlines.some((outline) => leavesOwnerOpen(outline, each)))
  if (site === undefined && !outlines.some(namesNothing)) return undefined
  const what =
    site === undefined
      ? 'your domain or account'
      : `your whole account, with a backslash before each dot, as in ^${site.replaceAll('.', '\\.')}OWNER/`
  return `this pattern would trust strangers, because it also matches their identities. Name ${what}${suggestPattern(issuers[0], pattern, patternName)}`
}

/** Explains a pattern for issuers that names none. */
export function explainWideIssuer(pattern: string): string | undefined {
  return listOutlines(parse(pattern).node).some(namesNothing)
    ? 'this pattern matches every issuer, so each of them can vouch for the subject. Replace it with issuer and the exact URL'
    : undefined
}

/** A cluster vouches for these names, which anybody can create in a cluster of their own. */
const SERVICE_ACCOUNT = 'https://kubernetes.io/namespaces/?%/serviceaccounts/%?'

/** Explains a pattern for issuers that takes a service account of anybody's cluster. */
export function explainOpenClusters(pattern: string, subjectPattern: string): string | undefined {
  if (!mayMatchForm(parse(subjectPattern).node, SERVICE_ACCOUNT)) return undefined
  const clouds = listOpenClouds(pattern)
  if (clouds.length === 0) return undefined
  return `this pattern would trust strangers, because it also matches their clusters of ${clouds.join(' and ')}, in which they can create the same service account. Write one identity for each of your clusters, with issuer and the exact URL`
}

/** Explains a pattern that matches more than it spells out. One that ends in a slash means a prefix. */
export function explainMissingAnchor(pattern: string): string | undefined {
  const outlines = listOutlines(parse(pattern).node)
  const lacksStart = outlines.some((each) => !['^', OPEN].includes(each.at(0) ?? ''))
  const lacksEnd = outlines.some((each) => !['$', OPEN, '/'].includes(each.at(-1) ?? ''))
  if (!lacksStart && !lacksEnd) return undefined
  return 'a pattern matches anywhere in the text, so this one also trusts longer names. Start it with ^, end it with $, put any | inside parentheses, and write .* where any text may follow'
}

/** Whether a regular expression starts with ^, ends with $, and has no | outside parentheses. */
export function isAnchored(pattern: string): boolean {
  const group = /\([^()]*\)/
  let outermost = pattern.replaceAll(/\\./g, 'x').replaceAll(/\[[^\]]*\]/g, 'x')
  while (group.test(outermost)) outermost = outermost.replace(group, 'x')
  return /^\^[^|]*\$$/.test(outermost)
}

/** The public issuers that a pattern matches, or whose every account's own issuer it matches. */
export function listPublicIssuers(pattern: string): string[] {
  const regex = compileRegex(pattern)
  const open = listOpenServices(pattern)
  return [...PUBLIC_ISSUERS.keys()].filter((each) => regex.test(each) || open.includes(each))
}

/** Returns a sentence to append to a message, or an empty string for another issuer than GitHub's. */
export function suggestPattern(
  issuer: string | undefined,
  pattern: string,
  patternName: PatternName,
): string {
  if (issuer !== GITHUB_ISSUER) return ''
  const repository = (findRepository(pattern) ?? 'OWNER/REPOSITORY').replaceAll('.', '\\.')
  return `. To trust all workflows of the repository on main, use ${patternName} '^https://github\\.com/${repository}/\\.github/workflows/[^@]+@refs/heads/main$'`
}

/** Reads the text, because the pattern need not be valid here. */
function findRepository(pattern: string): string | undefined {
  const text = pattern.replaceAll(/\\[QE]|\\(?=[./-])/g, '')
  return /^\^?https:\/\/github\.com\/([\w.-]+\/[\w.-]*[\w-])(?=[/@$]|$)/.exec(text)?.[1]
}

function describeIdentities({ name, example }: PublicIssuer, pattern: string): string {
  const own = example.replace('OWNER/REPOSITORY', (names) => findRepository(pattern) ?? names)
  return `${name} signs with a name such as ${own}`
}

function mayMatch(pattern: string, { forms }: PublicIssuer): boolean {
  const { node } = parse(pattern)
  return forms.some((form) => mayMatchForm(node, form))
}

/** The character that a `*` repeats where a glob would have any text, unless a wildcard follows anyway. */
function findGlobStar(pattern: string): string | undefined {
  const plain = pattern.replaceAll(/\\[dDsSwW]|\[(\\.|[^\]])*\]|\\./g, (part) =>
    /^\\[^a-z]/i.test(part) ? part.replace('*', 'x') : '()',
  )
  return /(\\\.|[\w/@:-])\*(?!\(|\.[*+])/.exec(plain)?.[1]
}

function namesNothing(outline: string): boolean {
  return outline !== '^$' && !/[\p{L}\p{N}]/u.test(outline.replace(/^\^?https?:/, ''))
}

import { WORKLOADS } from '#shared/admission/workloads.ts'
import { parseReference } from '#shared/image/reference.ts'
import { textAt, valueAt } from '#shared/json/fields.ts'
import { migratableKind } from '#shared/policy/document/foreign.ts'
import {
  anything,
  listOf,
  nonBlank,
  object,
  oneOf,
  optional,
  required,
  text,
} from '#shared/policy/document/shape.ts'
import { escapeRegex } from '#shared/tools/escape-regex.ts'
import { and, indented, not, or, quoted } from '../expression.ts'
import { getDecidingFields, reportFluxVariable } from '../flux-variables.ts'
import type { Origin } from '../notes.ts'
import { failClosed, type MigrationSettings, type PolicyPlan, requireSome } from '../plan.ts'
import { imagesLike, SAMPLE_DIGEST, UNLISTED } from '../sample-images.ts'
import {
  ALWAYS,
  allOf,
  anyOf,
  isValidSelector,
  kindTerm,
  type RequestTerm,
  selectorShape,
  selectorTerm,
} from '../terms.ts'
import { fitsCel, hasWildcard } from '../wildcards.ts'
import { authorityDemand, authorityShape, NO_CUE } from './authorities.ts'

const specShape = object({
  images: required(listOf(object({ glob: required(nonBlank) }))),
  authorities: required(listOf(authorityShape)),
  policy: optional(anything),
  mode: optional(oneOf('enforce', 'warn')),
  match: optional(
    listOf(
      object({
        group: optional(text),
        version: optional(text),
        resource: optional(text),
        selector: optional(selectorShape),
      }),
    ),
  ),
})

type Spec = NonNullable<ReturnType<typeof specShape>>

const SEEN = WORKLOADS.filter(({ kind }) => kind !== 'ReplicationController')
const KINDS = SEEN.map(({ kind }) => kind)

/** What policy-controller's webhooks give every policy. */
const COMMON = {
  namespaceSelector: { matchLabels: { 'policy.sigstore.dev/include': 'true' } },
  hasVolumes: true,
  digests: { mutateDigest: true, verifyDigest: true, required: false },
} as const

/** The images and objects for which a policy keeps `no-match-policy` from applying. */
interface Coverage {
  globs: readonly string[]
  match: RequestTerm
}

/** One plan for each ClusterImagePolicy, and those for the images that none of them matches. */
export function planPolicyController(origins: readonly Origin[], settings: MigrationSettings) {
  const roots = origins.filter(({ object }) => migratableKind(object.value) === 'policy-controller')
  const [first] = roots
  if (first === undefined) return []
  const rest = first.fork()
  const made = roots.flatMap((root) => createPlan(root, settings) ?? [])
  const noMatch = settings.unmatched ?? configuredNoMatch(origins)
  return [...made.map(({ plan }) => plan), ...restPlans(made, noMatch, rest)]
}

/** The strictest that a ConfigMap says. Any other text, such as `Allow`, denies. */
function configuredNoMatch(origins: readonly Origin[]): string | undefined {
  const values = origins
    .map(({ object }) => object.value)
    .filter(({ kind }) => kind === 'ConfigMap')
    .filter((value) => textAt(value, 'metadata', 'name') === 'config-policy-controller')
    .map((value) => textAt(value, 'data', 'no-match-policy'))
    .map((value) => (value === 'allow' || value === 'warn' ? value : 'deny'))
  return (['deny', 'warn', 'allow'] as const).find((value) => values.includes(value))
}

function createPlan(
  root: Origin,
  settings: MigrationSettings,
): (Coverage & { plan: PolicyPlan }) | undefined {
  if (reportFluxVariable(getDecidingFields(root), root)) return undefined
  const name = textAt(root.object.value, 'metadata', 'name')
  const spec = root.at('spec').read(specShape, valueAt(root.object.value, 'spec') ?? {})
  if (name === undefined) return root.at('metadata').report('omitted', 'Required value: name')
  if (spec === undefined) return undefined
  const globs = spec.images.map(({ glob }) => fullGlob(glob))
  if (globs.length === 0 || !globs.every((glob) => VALID_GLOB.test(glob))) {
    return root.at('spec', 'images').report('omitted', 'policy-controller rejects these globs')
  }
  const selectors = spec.match?.map(({ selector = {} }) => selector) ?? []
  if (!selectors.every(isValidSelector) || hasWildcard(JSON.stringify(selectors))) {
    return root.at('spec', 'match').report('omitted', 'policy-controller rejects this selector')
  }
  const origin = root.fork()
  const at = origin.at('spec')
  const authorities = spec.authorities.map((each, index) =>
    authorityDemand(each, settings, at.at('authorities', index)),
  )
  const demand =
    spec.policy === undefined ? requireSome(authorities) : failClosed(at.at('policy'), NO_CUE)
  const isPassed = authorities.includes(true)
  const reasons = spec.authorities.map(
    (each) => each.static && (each.static.message || 'not allowed'),
  )
  for (const [index, glob] of globs.entries()) {
    const advice = adviceOnGlob(glob)
    if (advice === undefined) continue
    const message = `this matches no image, as in policy-controller, which matches it against REGISTRY/REPOSITORY@DIGEST: ${advice}`
    at.at('images', index).report('note', message)
  }
  const match = matchTerm(spec, at)
  const examples = [...globs, UNLISTED]
    .flatMap((glob) => examplesLike(glob, globs))
    .map((image) => ({ image, isAdmitted: isPassed || !matchesGlobs(globs, image) }))
  const filter = globsCel(globs)
  const plan: PolicyPlan = {
    ...COMMON,
    name,
    origin,
    title: `policy-controller's ${name}`,
    actions: spec.mode === 'warn' ? ['Warn'] : ['Deny'],
    kinds: KINDS,
    conditions: { match },
    references: [...new Set(globs.map(widened))].map((glob) => ({ glob })),
    ...(filter !== 'true' && { filter }),
    checks: [
      {
        demand,
        message: (reasons.every(Boolean) && reasons[0]) || 'not verified by any authority',
      },
    ],
    examples: isPassed && spec.policy !== undefined ? [] : examples,
  }
  return { plan, globs, match }
}

/** A pinned image for the glob, and one a level deeper, where `*` and `**` differ. */
function examplesLike(glob: string, globs: readonly string[]): string[] {
  const pinned = imagesLike(glob).filter((image) => image.endsWith(SAMPLE_DIGEST))
  const image = pinned.find((each) => matchesGlobs(globs, each)) ?? pinned[0]
  if (image === undefined) return []
  return glob.includes('*') ? [image, image.replace(/(:[^/]*)?@/, '/deeper@')] : [image]
}

function matchTerm({ match = [] }: Spec, at: Origin): RequestTerm {
  if (match.length === 0) return ALWAYS
  return anyOf(
    match.map(({ group = '', version, resource, selector = {} }, index) => {
      const found = SEEN.filter(
        (each) =>
          each.group === group && each.resource === resource && /^(v1|\*)$/.test(version ?? ''),
      ).map(({ kind }) => kind)
      if (found.length === 0) {
        at.at('match', index).report(
          'note',
          'group, version and resource name no workload, so this matches nothing',
        )
      }
      return allOf([kindTerm(found, KINDS), selectorTerm('labels', selector)])
    }),
  )
}

/** policy-controller requires a digest for every image, and by default also a policy. */
function restPlans(
  covered: readonly Coverage[],
  noMatch: string | undefined,
  root: Origin,
): PolicyPlan[] {
  const every = { ...COMMON, kinds: KINDS, conditions: {}, references: [{ glob: '*' }] }
  const digests: PolicyPlan = {
    ...every,
    name: 'policy-controller-digests',
    origin: root.fork(),
    title: "policy-controller's demand that every image has a digest",
    actions: ['Deny'],
    checks: [],
    examples: [
      { image: `${UNLISTED}:1.0`, isAdmitted: false },
      { image: `${UNLISTED}@${SAMPLE_DIGEST}`, isAdmitted: true },
    ],
  }
  const always = covered.filter(({ match }) => match.cel === 'true').flatMap(({ globs }) => globs)
  if (noMatch === 'allow' || globsCel(always) === 'true') return [digests]
  const origin = root.fork()
  if (noMatch === undefined) {
    const message =
      'images that no ClusterImagePolicy of this run matches are denied, which is the default of policy-controller; if your cluster sets no-match-policy, pass its value with --unmatched'
    origin.report('note', message)
  }
  const sometimes = covered.filter(({ match }) => match.cel !== 'true')
  const filter = not(
    or([
      globsCel(always),
      ...sometimes.map(({ globs, match }) => and([match.cel, globsCel(globs)])),
    ]),
  )
  const examples = [...always, UNLISTED]
    .flatMap((glob) => examplesLike(glob, always))
    .map((image) => ({ image, isAdmitted: matchesGlobs(always, image) }))
    .filter(
      ({ image, isAdmitted }) =>
        isAdmitted || !sometimes.some(({ globs }) => matchesGlobs(globs, image)),
    )
  const unmatched: PolicyPlan = {
    ...every,
    name: 'policy-controller-no-match',
    origin,
    title: "policy-controller's no-match-policy",
    actions: noMatch === 'warn' ? ['Warn'] : ['Deny'],
    filter,
    checks: [{ demand: false, message: 'no matching policies' }],
    examples,
  }
  return noMatch === 'warn' ? [digests, unmatched] : [unmatched]
}

/** The characters that policy-controller allows in a glob. */
const VALID_GLOB = /^[\w\-:/*.@]+$/

/** Two short globs stand for Docker Hub. */
function fullGlob(glob: string): string {
  if (glob === '*') return 'index.docker.io/library/*'
  return glob === '*/*' ? 'index.docker.io/*/*' : glob
}

/** `**` is any text, and `*` any without a slash. */
function toRegex(glob: string): string {
  const parts = glob.split(/(\*+)/)
  const wild = (stars: string) => (stars === '*' ? '[^/]*' : '.*')
  return `^${parts.map((part, index) => (index % 2 === 1 ? wild(part) : escapeRegex(part))).join('')}$`
}

/** A glob of `matchImageReferences` for at least these images, also before they are pinned. */
function widened(glob: string): string {
  return glob.replace(/(:[^/]*|@.*)?$/, '*').replaceAll(/\*+/g, '*')
}

/** Globs are tried on the full name of the pinned image alone, and that has no tag. */
function matchesGlobs(globs: readonly string[], image: string): boolean {
  const { registry, repository, digest } = parseReference(image)
  return globs.some((glob) => new RegExp(toRegex(glob)).test(`${registry}/${repository}@${digest}`))
}

const NAME = "image(ref).registry() + '/' + image(ref).repository() + '@' + image(ref).digest()"

/** `matchesGlobs` in CEL, for a pinned `ref`. */
function globsCel(globs: readonly string[]): string {
  const test = or(
    globs.map((glob) =>
      /^[^*]*(\*\*)?$/.test(glob)
        ? fitsCel('name', [glob])
        : `name.matches(${quoted(toRegex(glob))})`,
    ),
  )
  return test === 'true' || test === 'false' ? test : `[${NAME}].exists(name,\n${indented(test)})`
}

/** What to write in place of a glob that plainly fits no such name. */
function adviceOnGlob(glob: string): string | undefined {
  if (/^(docker\.io\/|(?!localhost\/)[^*.:/]+\/)/.test(glob) || !/\/|\*\*/.test(glob)) {
    return 'start it with the registry, which is index.docker.io for Docker Hub'
  }
  const path = glob.replace(/^[^/]*:[\d*]+(?=[/*])/, '')
  if (path.replace(/(\*|sha256):[0-9a-f]*(\*|$)/, '').includes(':'))
    return 'replace the tag with @*'
  return /(\*[0-9a-f]*|:[0-9a-f]{64})$/.test(glob) ? undefined : 'end it with @*'
}

import { parseAllDocuments } from 'yaml'
import { toTestRequest } from '#cli/commands/test/requests.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { valueAt } from '#shared/json/fields.ts'
import { type JsonObject, parseJson } from '#shared/json.ts'
import { NAMESPACES } from '#test/cli/commands/migrate/world.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { type ReportedRule, type Translation, translate } from '#test/conformance/translation.ts'
import {
  applyPolicies,
  type ReportResult,
  type Request,
  toDocuments,
  type User,
} from './kyverno.ts'
import { isNotedAsStricter } from './noted.ts'
import type { Manifest } from './objects.ts'
import type { Policy } from './policies.ts'

export interface Cases {
  policies: readonly Policy[]
  exceptions?: readonly object[]
  definitions?: readonly object[]
  /** Their objects have different names. */
  requests: readonly Request[]
  user?: User
  keepsIntegers?: boolean
  /** The part of a request that the rule of this name reads. */
  show?: (request: Request, rule: string) => unknown
}

type Verdict = 'admitted' | 'audited' | 'denied'

/** How one rule fared. */
export interface Outcome {
  rule: ReportedRule
  /** Set if it was left behind. */
  reason?: string
  /** Kyverno's, for each request. */
  verdicts: Verdict[]
  /** Those of the translation. */
  own: Verdict[]
  /** The shortest request on which the translation differs, with all that it takes to see why. */
  difference?: string
}

export interface Comparison {
  outcomes: Outcome[]
  translation: Translation
}

const DEVELOPER: User = { username: 'dev', groups: ['system:authenticated'] }

const toJson = (value: object) => parseJson(JSON.stringify(value)) as JsonObject

/**
 * Compares Kyverno's verdicts on the policies with the engine's on their translation. The engine may
 * never admit more, and may deny more only where a note of the rule is about that object.
 */
export async function compare(workspace: Workspace, cases: Cases): Promise<Comparison> {
  const { policies, exceptions = [], definitions = [], requests, user = DEVELOPER } = cases
  const source = workspace.write(
    'source.yaml',
    toDocuments([...policies, ...exceptions, ...definitions]),
  )
  const namespaces = NAMESPACES.map((metadata) =>
    toJson({ apiVersion: 'v1', kind: 'Namespace', metadata }),
  )
  const [results, translation] = await Promise.all([
    applyPolicies(workspace, { ...cases, user }),
    translate([source], namespaces),
  ])
  const byRule = groupResults(
    results,
    ({ policy, rule = '' }) => `${nameOf(policy)}/${rule.replace(/^autogen-(cronjob-)?/, '')}`,
  )
  const sent = requests.map((request) => toAdmissionRequest(request, user))
  const outcomes: Outcome[] = []
  for (const rule of translation.rules) {
    const theirs = requests.map((request) => byRule(`${rule.policy}/${rule.name}`, request))
    const verdicts = theirs.map((each) => toVerdict(each, findPolicy(cases, rule)))
    if (rule.policies.length === 0) {
      outcomes.push({
        rule,
        verdicts,
        own: [],
        reason: translation.findReason(rule) ?? 'no reason',
      })
      continue
    }
    const found: string[] = []
    const own: Verdict[] = []
    for (const [at, request] of sent.entries()) {
      const { allowed, applied } = await translation.judge(rule, request)
      const hasFailed = applied.some(({ status }) => status === 'fail')
      const ours = allowed ? (hasFailed ? 'audited' : 'admitted') : 'denied'
      own.push(ours)
      if (ours === verdicts[at]) continue
      const read = cases.show?.(requests[at]!, rule.name) ?? requests[at]!.object
      if (verdicts[at] === 'admitted' && isNotedAsStricter(translation.listNotes(rule), read))
        continue
      const said = applied.map(({ status, message }) => `${status}: ${message}`).join('; ')
      found.push(
        `${showRequest(cases, requests[at]!, rule)}\nKyverno: ${verdicts[at]} (${showResults(theirs[at]!)})\nCountersign: ${ours} (${said})`,
      )
    }
    outcomes.push({ rule, verdicts, own, ...describe(found, cases, rule, translation) })
  }
  return { outcomes, translation }
}

/**
 * Has Kyverno's CLI run the translation of these rules on these requests, and returns where it
 * differs from the engine. The CLI compiles every policy anew for each object, and only creates.
 */
export async function compareInKyverno(
  workspace: Workspace,
  cases: Cases,
  { outcomes, translation }: Comparison,
  requests: readonly Request[],
): Promise<string[]> {
  const documents: Manifest[] = translation.texts.flatMap((text) =>
    parseAllDocuments(text).map((each) => each.toJS()),
  )
  const names = outcomes.flatMap(({ rule }) => rule.policies.map(nameOf))
  const policies = documents.filter(
    ({ kind, metadata, spec }) =>
      kind.endsWith('Policy') &&
      names.includes(metadata.name) &&
      JSON.stringify(valueAt(spec, 'matchConstraints')).includes('CREATE'),
  )
  const isCustom = requests.some(({ object }) => object.apiVersion.startsWith('example.com/'))
  const results = await applyPolicies(workspace, {
    policies: isCustom ? policies.map(forConfigMaps) : policies,
    exceptions: documents.filter(({ kind }) => kind === 'PolicyException'),
    requests: requests.map(({ object }) => ({
      object: isCustom ? { ...object, apiVersion: 'v1', kind: 'ConfigMap' } : object,
    })),
    user: cases.user ?? DEVELOPER,
  })
  // The CLI takes every ValidatingPolicy for one that audits.
  const denying = policies.filter(({ spec }) =>
    String(valueAt(spec, 'validationActions')).includes('Deny'),
  )
  for (const each of results) {
    const denies = denying.some(({ metadata }) => metadata.name === nameOf(each.policy))
    if (denies && each.result === 'warn') each.result = 'fail'
  }
  const byPolicy = groupResults(results, ({ policy }) => nameOf(policy))
  return outcomes.flatMap(({ rule, own: verdicts }) => {
    const found = requests.flatMap((request) => {
      // Unlike the webhook, the CLI applies a NamespacedValidatingPolicy in every namespace.
      if (rule.namespace && rule.namespace !== request.object.metadata.namespace) return []
      const own = rule.policies.flatMap((name) => byPolicy(nameOf(name), request))
      const verdict = toVerdict(own, findPolicy(cases, rule))
      const expected = verdicts[cases.requests.indexOf(request)]
      if (verdict === expected) return []
      return `${showRequest(cases, request, rule)}\nCountersign: ${expected}\nKyverno on the translation: ${verdict} (${showResults(own)})`
    })
    return describe(found, cases, rule, translation).difference ?? []
  })
}

/** Without a cluster the CLI knows no custom resource, but it keeps unknown fields of a ConfigMap. */
function forConfigMaps(policy: Manifest): Manifest {
  const rule = {
    apiGroups: [''],
    apiVersions: ['v1'],
    operations: ['CREATE'],
    resources: ['configmaps'],
  }
  return {
    ...policy,
    spec: { ...(policy.spec as object), matchConstraints: { resourceRules: [rule] } },
  }
}

const nameOf = (key: string) => key.slice(key.indexOf('/') + 1)

const findPolicy = ({ policies }: Cases, { policy }: ReportedRule) =>
  policies.find(({ metadata }) => metadata.name === policy)!

function groupResults(results: readonly ReportResult[], getKey: (result: ReportResult) => string) {
  const groups = new Map<string, ReportResult[]>()
  for (const result of results) {
    const key = `${getKey(result)} ${result.resources[0]?.name}`
    groups.set(key, [...(groups.get(key) ?? []), result])
  }
  return (key: string, { object }: Request) => groups.get(`${key} ${object.metadata.name}`) ?? []
}

function toVerdict(results: readonly ReportResult[], { spec }: Policy): Verdict {
  const has = (status: string) => results.some(({ result }) => result === status)
  if (has('fail') || (has('error') && spec.failurePolicy !== 'Ignore')) return 'denied'
  return has('warn') ? 'audited' : 'admitted'
}

function toAdmissionRequest(
  { object, operation, oldObject }: Request,
  user: User,
): AdmissionRequest {
  const request = toTestRequest(toJson(object), operation ?? 'CREATE', user)
  return oldObject === undefined ? request : { ...request, oldObject: toJson(oldObject) }
}

const showResults = (results: readonly ReportResult[]) =>
  results.map(({ result, message }) => `${result}: ${message?.slice(0, 300)}`).join('; ')

const showRequest = ({ show }: Cases, request: Request, { name }: ReportedRule) =>
  `request: ${JSON.stringify(show?.(request, name) ?? request)}`

function describe(found: string[], cases: Cases, rule: ReportedRule, { texts }: Translation) {
  const [shortest] = found.sort((a, b) => a.indexOf('\n') - b.indexOf('\n'))
  if (shortest === undefined) return {}
  const original = findPolicy(cases, rule).spec.rules.find(({ name }) => name === rule.name)
  const written = texts.filter((text) =>
    rule.policies.some((name) => text.includes(`  name: ${nameOf(name)}\n`)),
  )
  const head = `${rule.policy}/${rule.name} differs on ${found.length} of the requests`
  return {
    difference: [head, `rule: ${JSON.stringify(original)}`, shortest, ...written].join('\n'),
  }
}

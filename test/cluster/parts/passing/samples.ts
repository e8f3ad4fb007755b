import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { parseAllDocuments } from 'yaml'
import { LIBRARIES } from '#cli/common/library/libraries.ts'
import { renderLibrary, SCAN_SETTINGS } from '#cli/common/library/manifests.ts'
import { translate } from '#test/conformance/translation.ts'
import {
  exception,
  excused,
  matching,
  named,
  PODS,
  rule,
} from '#test/shared/tools/webhook/verified-list/passing/documents.ts'
import type { KubeObject } from '../objects.ts'

/** The documents of one project. */
export type Sample = readonly object[]

export const NAMESPACE = 'passing'

/** This ends in an error for an object without that label. */
const IS_WEB = "object.metadata.labels['tier'] == 'web'"
const NO_HOST = '!object.spec.?hostNetwork.orValue(false) && !object.spec.?hostPID.orValue(false)'
const IS_LEGACY = "object.metadata.name.startsWith('legacy')"
const [ENDED, VALID] = ['2021-01-01T00:00:00Z', '2099-01-01T00:00:00Z']

const ALL = { operations: ['CREATE', 'UPDATE', 'DELETE'] }
const JOBS = { ...PODS, apiGroups: ['batch'], resources: ['jobs'] }

const withExceptions = (name: string, spec: object, ...all: [string, object?][]): Sample => [
  rule(IS_WEB, spec, name),
  ...all.map(([expression, members], at) => exception(expression, members, name, `e${at}`)),
]

/** Each has one of the things that the condition has to repeat, most beside a possible error. */
// biome-ignore format: one row per line
export const OWN_SAMPLES: readonly Sample[] = [
  [rule(NO_HOST, {}, 'total')],
  [rule(IS_WEB, {}, 'failing')],
  [rule('object.spec.securityContext.runAsNonRoot == true', {}, 'deep')],
  [rule("object.spec.containers[0].image.endsWith(':1')", {}, 'indexed')],
  [rule(`${IS_WEB} || request.userInfo.username == 'nobody'`, {}, 'user')],
  [rule(`oldObject == null || object.metadata.labels.team == oldObject.metadata.labels.team`, {}, 'unchanged')],
  [rule("request.object.spec.containers.all(c, c.name != 'b') // a comment", {}, 'requested')],
  [rule("oldObject.metadata.labels.team != 'shop'", matching({ operations: ['DELETE'] }), 'deleting')],
  [rule(`request.operation == 'DELETE' || ${IS_WEB}`, matching(ALL), 'always')],
  [rule(`request.userInfo.groups.exists(g, g.startsWith('team-')) || object == null || object.metadata.?labels.orValue({}).all(k, !object.metadata.labels[k].matches('^sh'))`, matching(ALL), 'measured')],
  [rule(IS_WEB, matching({ operations: ['UPDATE'] }), 'updating')],
  [rule('object.spec.backoffLimit < 3', { matchConstraints: { resourceRules: [JOBS] } }, 'jobs')],
  [rule(IS_WEB, matching({ apiGroups: ['*'], resources: ['*'] }, { excludeResourceRules: [JOBS] }), 'excluding')],
  [rule(IS_WEB, matching({}, { excludeResourceRules: [{ ...PODS, resourceNames: ['legacy'] }] }), 'excluding-name')],
  [rule(IS_WEB, matching({ resourceNames: ['legacy', 'web'] }), 'naming')],
  [rule(IS_WEB, matching({}, { objectSelector: { matchLabels: { team: 'shop' } } }), 'selecting')],
  [rule(IS_WEB, {}, `${NAMESPACE}/namespaced`)],
  [rule(IS_WEB, named('matchConditions', "object.metadata.labels.team == 'shop'", NO_HOST), 'conditional')],
  [rule(`${NO_HOST} || variables.a`, named('variables', IS_WEB), 'lazy')],
  [rule('variables.b.all(i, size(i) < 6) && size(variables.a) < 2', named('variables', 'object.spec.containers', 'variables.a.map(c, c.image)'), 'bound')],
  [rule("dyn([object.metadata.?labels.?team.orValue(['a'])].flatten()).all(t, t != 'shop')", {}, 'flattening')],
  [rule(NO_HOST, { auditAnnotations: [{ key: 'k', valueExpression: 'string(object.metadata.labels.team)' }] }, 'annotating')],
  [rule('', excused({ applies: "object.metadata.labels.team != 'shop'", existingViolation: "request.operation == 'UPDATE' && oldObject.metadata.labels.tier != 'web'" }, ...[NO_HOST, IS_WEB].map((check) => `!variables.applies || ${check} || variables.existingViolation`)), 'excused')],
  withExceptions('by-name', {}, [IS_LEGACY]),
  withExceptions('by-label', {}, ["object.metadata.labels.team == 'shop'"]),
  withExceptions('by-two', {}, ["object.metadata.labels.team == 'shop'"], [IS_LEGACY]),
  withExceptions('by-spec', {}, ["object.spec.containers.exists(c, c.image.endsWith(':latest') && c.resources.limits.cpu == '1')"]),
  withExceptions('by-option', {}, ["object.?metadata.?annotations[?'example.com/a'].orValue('') in ['yes'] || !has(object.spec.initContainers)"]),
  withExceptions('by-old', {}, ["oldObject.metadata.labels.team == 'shop'"], ["has(oldObject.status) && request.name.matches('^legacy-')"]),
  withExceptions('by-size', {}, ["size(object.spec.containers + object.spec.?initContainers.orValue([])) > 2 || 'example.com/a' in object.metadata.annotations"]),
  withExceptions('by-sum', {}, ['size(object.spec.containers) + size(object.spec.?initContainers.orValue([])) > 1']),
  withExceptions('by-age', {}, ["object.metadata.creationTimestamp < '2021-01-01T00:00:00Z' || object.metadata.name >= 'm'"]),
  withExceptions('by-mistake', {}, ["object.spec.containers.image == 'a'"]),
  withExceptions('with-values', {}, ["object.metadata.labels.team == 'shop'", { allowedValues: ['a'] }]),
  withExceptions('valid', {}, [IS_LEGACY, { expiresAt: VALID }]),
  withExceptions('ended', {}, ["object.metadata.labels.team == 'shop'", { expiresAt: ENDED }]),
  withExceptions('deleted', matching(ALL), ["(object == null ? oldObject : object).metadata.name == 'legacy'"]),
  withExceptions('negated', {}, ["!(object.metadata.labels.team == 'shop' || object.spec.containers.exists(view, view.resources.limits.cpu == '1'))", { expiresAt: VALID }]),
  withExceptions('by-prefix', {}, ["object.metadata.?generateName.orValue('').startsWith('legacy') || oldObject.metadata.labels.team == 'shop'"]),
  [rule(IS_WEB, {}, 'first'), rule(NO_HOST, {}, 'second'), exception("object.metadata.labels.team == 'shop'", { policyRefs: ['first', 'second'].map((name) => ({ kind: 'ValidatingPolicy', name })) }), exception(IS_LEGACY, {}, 'second')],
  withExceptions('listing', { matchConstraints: { resourceRules: [PODS, JOBS] } }, [IS_LEGACY]),
]

const parseAll = (text: string): KubeObject[] =>
  parseAllDocuments(text, { uniqueKeys: false }).flatMap((each) => each.toJS() ?? [])

/** The controls of the built-in libraries that need no parameter, as ValidatingPolicies. */
export function listLibrarySamples(names: readonly string[]): Sample[] {
  return LIBRARIES.filter(({ name }) => names.includes(name))
    .flatMap((library) => parseAll(renderLibrary(library, SCAN_SETTINGS)))
    .filter(({ kind, spec }) => kind === 'ValidatingAdmissionPolicy' && !spec.paramKind)
    .map(({ metadata, spec }) => [rule('', spec, metadata.name)])
}

/** Most published policies only audit. */
function toDenying(document: KubeObject): KubeObject {
  if (!document.kind.endsWith('ValidatingPolicy')) return document
  return { ...document, spec: { ...document.spec, validationActions: ['Deny'] } }
}

/** What `migrate --validate` makes of this file. */
export async function migrate(file: string): Promise<KubeObject[]> {
  return (await translate([file], [])).texts.flatMap(parseAll).map(toDenying)
}

/** What it makes of the rule `podSecurity` in the story's cluster. */
export async function migratePodSecurity(): Promise<Sample> {
  const all = await migrate(path.join(import.meta.dirname, '../story/cluster-policies.yaml'))
  return all.filter(({ metadata }) => metadata.name === 'pod-security')
}

function listFiles(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  return names
    .filter((name) => /\.ya?ml$/.test(name))
    .sort()
    .map((name) => path.join(folder, name))
}

const hasKind = (kind: string) => (file: string) =>
  new RegExp(`^kind: ${kind}\\s*$`, 'm').test(readFileSync(file, 'utf8'))

const read = (file: string) => parseAll(readFileSync(file, 'utf8'))

/** The ValidatingPolicies of Kyverno's library, each with the action Deny. */
export function readValidatingLibrary(cases: string): Sample[] {
  return listFiles(path.join(cases, 'kyverno-validating'))
    .filter(hasKind('ValidatingPolicy'))
    .map((file) => read(file).map(toDenying))
}

/** The policies in Kyverno's tests below a folder, and the Pods that they are tested with. */
export async function readKyvernoLibrary(cases: string) {
  const files = ['kyverno-validating', 'kyverno-cluster-policies'].flatMap((folder) =>
    listFiles(path.join(cases, folder)),
  )
  const migrated: Sample[] = []
  for (const file of files.filter(hasKind('ClusterPolicy')))
    migrated.push(...(await migrate(file)).map((each) => [each]))
  return {
    validating: readValidatingLibrary(cases),
    migrated,
    pods: files
      .filter(hasKind('Pod'))
      .flatMap(read)
      .filter(({ kind }) => kind === 'Pod'),
  }
}

import { expect } from 'vitest'
import { parse } from 'yaml'
import { findLetIn } from '#cli/common/lets-in/compare.ts'
import { listLines } from '#cli/common/lets-in/render.ts'
import { renderBlock } from '#cli/common/sample-policies/block.ts'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { renderSignerPolicy } from '#cli/common/sample-policies/signer-policy.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { getPolicyOptions, STAND_IN } from '#cli/config/policy-settings.ts'
import { loadTrust } from '#cli/config/trust/store.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createSnapshot, type ProjectFiles } from '#shared/deployment/snapshot/create.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'

export const NOW = Date.parse('2027-03-01T00:00:00Z')

interface Document {
  metadata: object
  spec: object
}

const edit = (document: Document, spec: object) => ({
  ...document,
  spec: { ...document.spec, validationActions: ['Deny'], ...spec },
})

export const AUDIT = { validationActions: ['Audit'] }
export const globs = (...all: string[]) => ({ matchImageReferences: all.map((glob) => ({ glob })) })
export const validating = (...all: string[]) => ({
  validations: all.map((expression) => ({ expression })),
})
export const trusting = (keys: string, cosign = {}) => ({
  attestors: [
    {
      name: 'team',
      cosign: {
        key: { kms: `awskms:///alias/${keys}` },
        ctlog: { insecureIgnoreTlog: true },
        ...cosign,
      },
    },
  ],
})
export const keyless = (subjects: string[], ctlog = {}) => {
  const identities = subjects.map((subject) => ({ subject, issuer: 'https://id.test' }))
  return { attestors: [{ name: 'team', cosign: { keyless: { identities }, ctlog } }] }
}

export const COUNT = 'verifyImageSignatures(image, [attestors.team])'

/** A policy in the form that the commands print. An image fails it if `condition` is true. */
export function signer(spec = {}, name = 'signed', condition = `${COUNT} == 0`) {
  const printed = renderSignerPolicy({
    ...{ comments: [], name, action: 'Deny', globs: ['ghcr.io/shop/*'] },
    ...{ attestors: [], conditions: [condition], signer: 'the team' },
  })
  return edit(parse(printed), { ...trusting('release'), ...spec })
}

export const defaultDeny = (spec = {}) => edit(parse(renderDefaultDeny()), spec)

export const digest = (digit: string) => `sha256:${digit.repeat(64)}`
export const block = (...digits: string[]) =>
  parse(renderBlock({ name: 'block', digests: digits.map(digest), repositories: [], comments: [] }))

export const PODS = { apiGroups: [''], apiVersions: ['v1'], resources: ['pods'] }
export const matching = (more = {}, operations = ['CREATE']) => ({
  autogen: { podControllers: { controllers: [] } },
  matchConstraints: { resourceRules: [{ ...PODS, operations }], ...more },
})

const document = (kind: string, metadata: object, spec: object) => ({
  apiVersion: 'policies.kyverno.io/v1',
  ...{ kind, metadata, spec },
})

export const rule = (spec = {}) =>
  document('ValidatingPolicy', { name: 'rule' }, { ...matching(), ...validating('true'), ...spec })

export const rewrite = (expression = 'Object{}') =>
  document(
    'MutatingPolicy',
    { name: 'mirror' },
    {
      ...matching(),
      mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }],
    },
  )

export const where = (...all: string[]) => ({
  matchConditions: all.map((expression, at) => ({ name: `c${at}`, expression })),
})
export const IN_SHOP = 'request.namespace == "shop"'

export const exception = (spec = {}, name = 'default-deny', kind = 'ImageValidatingPolicy') =>
  document(
    'PolicyException',
    { name: 'legacy', namespace: 'shop' },
    {
      policyRefs: [{ name, kind }],
      ...where(IN_SHOP),
      images: ['ghcr.io/old/*'],
      expiresAt: '2027-03-31T00:00:00Z',
      ...spec,
    },
  )

/** A document, or keys of the config or of its first cluster. */
type Part = Document | { config: object } | { cluster: object }

export async function load(parts: readonly Part[]): Promise<ProjectFiles> {
  const [cluster] = STAND_IN.clusters
  const merge = (key: string) => Object.assign({}, ...parts.map((each) => Object(each)[key]))
  const config = parseConfig({
    ...{ ...STAND_IN, policies: '.', kms: { region: 'eu-central-1' } },
    clusters: ['eu', 'us'].map((name, at) => ({
      ...{ ...cluster, name, tokens: [`${at}`.repeat(64)] },
      ...(at === 0 && merge('cluster')),
    })),
    ...merge('config'),
  })
  const files = parts
    .filter((each) => 'spec' in each)
    .map((each, at) => ({ name: `${at}.json`, text: JSON.stringify(each) }))
  const options = getPolicyOptions(config, await loadTrust([], '.', NOW), NOW)
  const { policies, errors } = await loadPolicies(files, options)
  expect(errors).toEqual([])
  return { config, policies }
}

/** The old version goes through JSON, as that of a serving function does. */
export function compare(before: ProjectFiles, after: ProjectFiles): string[] {
  const letsIn = findLetIn(JSON.parse(JSON.stringify(createSnapshot(before, nodeHash))), after, NOW)
  const lines = listLines(letsIn).map(({ label, text }) => `${label}: ${text}`)
  expect(letsIn.isNothingNew).toBe(lines.length === 0)
  return lines
}

export type Row = [name: string, before: Part[], after: Part[], ...lines: (string | RegExp)[]]

export async function expectRow(...[, before, after, ...lines]: Row): Promise<void> {
  expect(compare(await load(before), await load(after))).toEqual(
    lines.map((each) => (typeof each === 'string' ? each : expect.stringMatching(each))),
  )
}

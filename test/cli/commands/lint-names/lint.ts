import { expect } from 'vitest'
import { escapeRegex } from '#shared/tools/escape-regex.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { CONFIG, joinFixes } from '../saved-project.ts'
import { scratch } from '../simulate/scratch.ts'

export const SHOP = 'registry.test/shop'

/** An image policy that pins the shop's images. */
export const pinning = (spec: object = {}, name = 'signed') =>
  policyDocument({ matchImageReferences: [{ glob: `${SHOP}/*` }], ...spec }, name)

export const toConditions = (...expressions: string[]) =>
  expressions.map((expression, at) => ({ name: `c${at}`, expression }))

export const anyContainer = (test: string) => `object.spec.containers.exists(c, ${test})`
export const everyContainer = (test: string) => `object.spec.containers.all(c, ${test})`

export function exceptionTo({ kind, metadata }: { kind: string; metadata: object }, spec: object) {
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'waiver', namespace: 'shop' },
    spec: { policyRefs: [{ kind, ...metadata }], ...spec },
  }
}

export interface Settings {
  /** More lines for the config's cluster. */
  cluster?: string
}

/** Lints a project, and returns what it says about names, as `severity field: message`. */
export async function lintNames(
  documents: object[],
  { cluster = '' }: Settings = {},
): Promise<string[]> {
  const { run } = scratch({
    'countersign.yaml': `exceptions: { clusterWide: [shop] }\n${CONFIG}    ${cluster}\n`,
    'policies/a.yaml': documents,
  })
  const { code, out, err } = await run('lint --config @countersign.yaml')
  expect(code, out + err).toBe(0)
  const found = joinFixes(out + err).matchAll(
    /^(note)?.*?:\d+:\d+: (?:warning: )?(.*) \(docs\/guides\/pinning\.md#.*\)$/gm,
  )
  return [...found].map(([, severity = 'warning', text]) => `${severity} ${text}`)
}

/** Follows the advice of a finding to the letter, wherever the documents read the name like that. */
export function followAdvice(documents: object[], finding: string): object[] {
  const [, read = ''] = /as in (\S+)\.split\('@'\)\[0\]/.exec(finding) ?? []
  expect(read, finding).not.toBe('')
  const pattern = new RegExp(`${escapeRegex(read)}\\b`, 'g')
  return JSON.parse(JSON.stringify(documents).replaceAll(pattern, "$&.split('@')[0]"))
}

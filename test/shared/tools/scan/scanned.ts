import { stringify } from 'yaml'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { scanFiles } from '#shared/tools/scan/judge/scan.ts'
import type { ScanPorts } from '#shared/tools/scan/ports.ts'

const apiVersion = 'admissionregistration.k8s.io/v1'

/** One YAML document for each object, quoted so that kubectl reads the same values. */
export function yamlOf(...objects: object[]): string {
  return objects
    .map((each) => stringify(each, { version: '1.1', aliasDuplicateObjects: false }))
    .join('---\n')
}

/** Scans files by name, or a lone text as `app.yaml`. */
export function scanned(
  texts: string | Record<string, string>,
  policies: object[] | string,
  more: Partial<ScanInput> = {},
  ports: Partial<ScanPorts> = {},
) {
  const named = typeof texts === 'string' ? { 'app.yaml': texts } : texts
  const files = Object.entries(named).map(([name, text]) => ({ name, text }))
  const text = typeof policies === 'string' ? policies : yamlOf(...policies)
  return scanFiles(
    { files, policies: [{ name: 'policies.yaml', text }], ...more },
    { now: Date.UTC(2026, 0, 1), ...ports },
  )
}

/** The `matchConstraints` of a policy about these resources. */
export function about(resources: string[], more: object = {}) {
  const rule = { apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources }
  return { matchConstraints: { resourceRules: [rule], ...more } }
}

/** A policy that matches everything, unless `spec` says otherwise. */
export function policy(name: string, expressions: string | string[], spec: object = {}) {
  const validations = [expressions].flat().map((expression) => ({ expression }))
  return {
    apiVersion,
    kind: 'ValidatingAdmissionPolicy',
    metadata: { name },
    spec: { ...about(['*']), validations, ...spec },
  }
}

/** A ValidatingPolicy that denies Pods, and through autogen their controllers. */
export function validatingPolicy(name: string, expressions: string | string[], spec: object = {}) {
  const validations = [expressions].flat().map((expression) => ({ expression }))
  const operations = ['CREATE', 'UPDATE']
  const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations, resources: ['pods'] }]
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'ValidatingPolicy',
    metadata: { name },
    spec: {
      validationActions: ['Deny'],
      matchConstraints: { resourceRules },
      validations,
      ...spec,
    },
  }
}

export function binding(policyName: string, spec: object = {}, name = policyName) {
  return {
    apiVersion,
    kind: 'ValidatingAdmissionPolicyBinding',
    metadata: { name },
    spec: { policyName, validationActions: ['Deny'], ...spec },
  }
}

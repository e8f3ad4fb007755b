import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import { SIGNER_ANNOTATION } from '#shared/policy/default-deny.ts'
import { ROOT } from '#test/docs/pages.ts'

// The documents of the example `pipeline` without its signer. The image `SCANNED` has a scan.

export const EXAMPLE = `${ROOT}/examples/pipeline`
export const SCANNED = 'registry.example.com/api:1.0'
export const STRANGER = 'registry.example.com/other:1.0'

/** Without match conditions, the policies share a webhook, where the older rule counts a scan. */
function readPolicy(name: string) {
  const policy = parse(readFileSync(`${EXAMPLE}/policies/${name}.yaml`, 'utf8'))
  // The other validations are about the age of the recorded scan.
  const validations = policy.spec.validations.slice(0, 1)
  return { ...policy, spec: { ...policy.spec, matchConditions: [], validations } }
}

export const defaultDeny = readPolicy('default-deny')
export const scanner = readPolicy('scanned')
export const annotated = {
  ...scanner,
  metadata: { name: 'scanned', annotations: { [SIGNER_ANNOTATION]: 'scan' } },
}
export const exception = {
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'unscanned', namespace: 'default' },
  spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'scanned' }] },
}

export const podOf = (...images: string[]) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'api' },
  spec: { containers: images.map((image, at) => ({ name: `c${at}`, image })) },
})

import { rewriting } from '#test/fakes/pod-mutations.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { matching } from '../validating/setup.ts'
import { running } from './setup.ts'

const ALLOW = 'countersign.dev/allow-unverified-images'
export const REWRITE = rewriting('origin.test', 'cache.test')
export const SPEC = { containers: [{ name: 'app', image: 'origin.test/shop/app:1' }] }
export const CACHED = { containers: [{ name: 'app', image: 'cache.test/shop/app:1' }] }
export const POD = running('Pod', SPEC)
export const LOST = 'the rewritten image cache.test/shop/app:1 is not verified by origin: '
export const WHERE = '; the image is in container app'
export const DENIED = `Policy rewrite failed: ${LOST}add a glob such as cache.test/* to its matchImageReferences, or let in unverified whatever it rewrites: annotate the MutatingPolicy with ${ALLOW}: "true"${WHERE}`

export const count = (attestor = 'release') => `verifyImageSignatures(i, [attestors.${attestor}])`
export const forAll = (test: string, list = 'containers') => ({
  validations: [{ expression: `images.${list}.all(i, ${test})` }],
})
export const inNamespaces = (team: string) =>
  matching({ resources: ['pods'] }, { namespaceSelector: { matchLabels: { team } } })

/** A policy that requires a signature of the images of these hosts, and is named after the first. */
export function verifying(hosts: string[], spec: object = {}) {
  return policyDocument(
    {
      ...matching({ resources: ['pods'] }),
      matchImageReferences: hosts.map((host) => ({ glob: `${host}.test/*` })),
      attestors: [keyAttestor('release'), keyAttestor('blocked')],
      ...forAll(`${count()} > 0`),
      ...spec,
    },
    hosts[0],
  )
}

export const exempting = (name: string, spec: object) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'let', namespace: 'shop' },
  spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name }], ...spec },
})
export const annotated = (value: string) => ({
  ...REWRITE,
  metadata: { name: 'rewrite', annotations: { [ALLOW]: value } },
})
export const SCANNED =
  'verifyAttestationSignatures(i, attestations.scan, [attestors.release]) > 0 && extractPayload(i, attestations.scan).predicate.ok'
/** Unlike `all`, `map` ends in an error as soon as one image's payload cannot be read. */
export const withScan = (test: string) => ({
  attestations: [{ name: 'scan', intoto: { type: 'https://example.com/scan' } }],
  validations: [{ expression: `images.containers.map(i, ${test}).all(e, e)` }],
})
export const ORIGIN = verifying(['origin'])
export const withCache = (spec: object) => [REWRITE, ORIGIN, verifying(['cache'], spec)]

import { parse } from 'yaml'
import { attest } from '#cli/emulators/publish/sign.ts'
import { withMetadata } from '#shared/json/fields.ts'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import { toPod } from '../cluster.ts'
import { SIGNER } from '../project.ts'
import { type Advice, exempt, when } from './follow.ts'
import {
  addSigner,
  attested,
  exemptFromBoth,
  host,
  newcomer,
  restore,
  SIGNED_POD,
  signed,
  urgent,
  VERIFIES,
  validate,
  world,
} from './setup.ts'

export const DENIALS: Advice[] = [
  {
    name: "a policy for a stranger's signer",
    says: /no policy names a signer .* ask for a policy for the signer/,
    follow: addSigner,
    workload: [toPod(newcomer.tagged)],
  },
  {
    name: 'an exception for a stranger',
    says: /no policy names a signer for image (\S+): .* an exception to policy (\S+);/,
    follow: (project, image, policy) => exempt(project, 'advised', [policy], { images: [image] }),
    workload: [toPod(newcomer.tagged)],
  },
  ...Object.entries({
    'lists the image': { images: [urgent.tagged] },
    'lists every image': { images: ['*'] },
    'skips the whole policy': {},
  }).map(
    ([what, spec]): Advice => ({
      name: `an exception to both policies, beside one to the signer that ${what}`,
      arrange: (project) => exempt(project, 'first', ['signed-images'], spec),
      says: /add an exception with the image and a match condition for its namespace, and name both policies/,
      follow: exemptFromBoth,
      workload: [toPod(urgent.tagged)],
      opens: ['urgent'],
    }),
  ),
  {
    name: 'an exception to both policies, beside one that allows a value',
    arrange(project) {
      const images = 'images.map(name, images[name]).flatten()'
      validate(project, `${images}.all(i, 'old' in exceptions.allowedValues || ${VERIFIES} > 0)`)
      project.set(SIGNER, 'spec.validationConfigurations', { required: false })
      exempt(project, 'first', ['signed-images'], { allowedValues: ['old'] })
    },
    says: /add an exception with the image and a match condition for its namespace, and name both policies/,
    follow: exemptFromBoth,
    workload: [toPod(urgent.tagged)],
    opens: ['urgent'],
  },
  {
    name: 'Deny for a signer on trial',
    arrange: (project) => project.set(SIGNER, 'spec.validationActions', ['Audit']),
    says: /policy signed-images .* add Deny to its validationActions/,
    follow: (project) => project.set(SIGNER, 'spec.validationActions', ['Audit', 'Deny']),
    workload: SIGNED_POD,
  },
  {
    name: 'requiring a signature that a policy only looks at',
    arrange: (project) => validate(project, `images.containers.all(i, ${VERIFIES} >= 0)`),
    says: /policy signed-images does not require a signature .* ask the platform team to make that policy require one/,
    follow: (project) => validate(project, `images.containers.all(i, ${VERIFIES} > 0)`),
    workload: SIGNED_POD,
  },
  {
    name: 'an exception for an image whose policy requires no signature',
    arrange(project) {
      const isOptional = "i.contains('/shop/api:')"
      validate(project, `images.containers.all(i, ${VERIFIES} > 0 || ${isOptional})`)
      project.set(SIGNER, 'spec.validationConfigurations', { required: false })
    },
    says: /does not require a signature of image (\S+): ask for an exception to policy (\S+),/,
    follow: (project, image, policy) => exempt(project, 'advised', [policy], { images: [image] }),
    workload: [toPod(urgent.tagged)],
    opens: ['urgent'],
  },
  {
    name: 'the annotation for provenance',
    async arrange(project) {
      const built = { predicateType: PROVENANCE, predicate: {}, layout: 'dsse' } as const
      await attest(attested.target, attested, world.signers.release, built)
      const expression =
        'images.containers.all(i, verifyAttestationSignatures(i, attestations.built, [attestors.project]) > 0)'
      const { spec, ...policy } = parse(project.read(SIGNER))
      project.write('policies/built.yaml', {
        ...policy,
        metadata: { name: 'built' },
        spec: {
          ...spec,
          matchImageReferences: [{ glob: `${host}/builder/*` }],
          attestations: [{ name: 'built', intoto: { type: PROVENANCE } }],
          variables: [],
          validations: [{ expression }],
        },
      })
    },
    says: /add the annotation (\S+): (\S+) to that policy/,
    follow: (project, key, value) =>
      project.set('policies/built.yaml', 'metadata.annotations', { [key]: value }),
    workload: [toPod(attested.tagged)],
  },
  {
    name: 'a glob for a rewritten image, and no annotation that would not admit it',
    arrange: (project) =>
      project.write('policies/rewrite.yaml', toRewriter('/shop/moved', '/cache/moved')),
    says: /is not verified by signed-images: add a glob such as (\S+) to its matchImageReferences;/,
    follow: (project, glob) =>
      project.edit(SIGNER, (policy) => policy.addIn(['spec', 'matchImageReferences'], { glob })),
    workload: [toPod(`${host}/shop/moved:1.0`)],
  },
  {
    name: 'match conditions that a rewritten Pod still meets',
    arrange(project) {
      project.write('policies/rewrite.yaml', toRewriter('/shop/moved', '/shop/web'))
      const skipped =
        "request.name != 'moved' || object.spec.containers[0].image.contains('/moved')"
      project.set(SIGNER, 'spec.matchConditions', when(skipped))
    },
    says: /by signed-images: make its matchConditions and selectors match the mutated object;/,
    follow: restore(SIGNER),
    workload: [withMetadata(toPod(`${host}/shop/moved:1.0`), { name: 'moved' })],
  },
  {
    name: 'a match condition for an object that is too large',
    maxBodyBytes: 20_000,
    says: /a matchCondition in each policy can let it in unchecked/,
    follow(project) {
      const [condition] = when("request.name != 'large'")
      for (const file of project.listPolicies())
        project.edit(file, (policy) => policy.addIn(['spec', 'matchConditions'], condition))
    },
    workload: [
      withMetadata(toPod(signed.tagged), { name: 'large', annotations: { a: 'a'.repeat(30_000) } }),
    ],
  },
]

function toRewriter(from: string, to: string): object {
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'] }
  const matchConstraints = { resourceRules: [{ ...rule, resources: ['pods'] }] }
  const expression = `Object{spec: Object.spec{containers: object.spec.containers.map(c,
    Object.spec.containers{name: c.name, image: c.image.replace('${from}', '${to}')})}}`
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'MutatingPolicy',
    metadata: { name: 'rewrite' },
    spec: {
      matchConstraints,
      mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }],
    },
  }
}

import { describe, expect, test } from 'vitest'
import { ANY_REACH } from '#shared/policy/types.ts'
import { applying } from '#test/fakes/pod-mutations.ts'
import { load, POD_RULE, policyDocument, validatingDocument } from '../documents.ts'

const DIGEST = `sha256:${'a'.repeat(64)}`

async function notesOn(documents: object[], field: RegExp): Promise<string[]> {
  const { errors, warnings } = await load(documents, { exceptions: ANY_REACH })
  expect(errors.filter(({ path }) => !field.test(path))).toEqual([])
  return [...errors, ...warnings]
    .filter(({ path }) => field.test(path))
    .map(({ message }) => message)
}

const inPolicy = (glob: string) =>
  notesOn([policyDocument({ matchImageReferences: [{ glob: '*' }, { glob }] })], /\[1\]\.glob$/)

function inException(image: string, kind = 'ImageValidatingPolicy') {
  const exception = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'legacy', namespace: 'shop' },
    spec: { policyRefs: [{ kind, name: 'must-sign' }], images: [image] },
  }
  return notesOn([exception], /^spec\.images\[0\]$/)
}

describe('an image glob', () => {
  test.each([
    ['https://ghcr.io/shop/*', 'has no scheme'],
    ['oci://ghcr.io/shop/*', 'has no scheme'],
    ['ghcr.io/shop/', "write 'ghcr.io/shop/*'"],
    ['ghcr.io/shop/web:', "'ghcr.io/shop/web:*'"],
    ['ghcr.io', "write 'ghcr.io/*'"],
    ['*.amazonaws.com', "write '*.amazonaws.com/*'"],
    ['localhost:5000', "write 'localhost:5000/*'"],
    ['ghcr.io/Shop/*', 'no capital letters'],
    ['ghcr.io/shop/Web:*', 'no capital letters'],
    ['ghcr.io/shop/.*', 'not a regular expression'],
    ['^ghcr.io/shop/*', 'not a regular expression'],
    ['/shop/*', 'expected one glob'],
    ['ghcr.io//shop/*', 'expected one glob'],
    ['ghcr.io/a/*,ghcr.io/b/*', 'expected one glob'],
    ['{ghcr.io/a/*, ghcr.io/b/*}', 'expected one glob'],
    ['{ghcr.io/a/*,ghcr.io/b/}', 'ghcr.io/b/: a glob has to match the whole image'],
    ['ghcr.io/shop/web@sha256:abc', '64 hexadecimal digits'],
    ['ghcr.io/shop/web@1.0', 'a colon before a tag'],
    [DIGEST, `write '*@${DIGEST}'`],
    ['ghcr.io/shop/web:1:2', 'the repository must have'],
  ])('%s is reported in a policy and in an exception', async (glob, says) => {
    expect(await inPolicy(glob)).toEqual([expect.stringContaining(says)])
    expect(await inException(glob)).toEqual([expect.stringContaining(says)])
  })

  test.each([['ghcr.io/shop/web'], ['nginx'], ['ghcr.io/*/web'], ['ghcr.io/shop/*-prod']])(
    '%s misses tags, which is reported only in a policy',
    async (glob) => {
      expect(await inPolicy(glob)).toEqual([expect.stringContaining(`'${glob}:*' for every tag`)])
      expect(await inException(glob)).toEqual([])
    },
  )

  test.each([
    ['*'],
    ['ghcr.io*'],
    ['*.dkr.ecr.*.amazonaws.com/*'],
    ['localhost:5000/*'],
    ['\\[::1\\]:5000/*'],
    ['redis:7'],
    ['nginx:1.27'],
    ['*:latest'],
    ['*SNAPSHOT*'],
    ['ghcr.io/shop/web:RC?'],
    ['ghcr.io/shop/web:v[0-9].*'],
    ['{ghcr.io/{a,b}/*,quay.io/c:*}'],
    ['ghcr.io/shop/*@sha256:*'],
    [`ghcr.io/shop/web:1@${DIGEST}`],
    [`${'{a,b}'.repeat(100)}/*`],
  ])('%s is not reported', async (glob) => {
    expect([await inPolicy(glob), await inException(glob)]).toEqual([[], []])
  })

  test.each([
    ['may be a prefix', 'ghcr.io/shop/', 0],
    ['may not have a scheme', 'https://ghcr.io/shop/', 1],
  ])('of an exception to a ValidatingPolicy %s', async (_, image, count) => {
    expect(await inException(image, 'ValidatingPolicy')).toHaveLength(count)
  })
})

const ENTRY = /(resources|resourceNames)\[\d+\]$/
const matching = (rule: object) => ({
  matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'], ...rule }] },
})
const rule = (group: string, resource: string, more: object = {}) => ({
  apiGroups: group.split(','),
  resources: resource.split(','),
  ...more,
})

describe.each([
  ['an image policy', (each: object) => policyDocument(matching(each))],
  ['a ValidatingPolicy', (each: object) => validatingDocument(matching(each))],
  ['a MutatingPolicy', (each: object) => applying('a', 'Object{}', {}, each)],
])('a rule of %s', (_, toDocument) => {
  test.each<[string, object, string]>([
    ['a singular', rule('', 'pod'), 'did you mean "pods"?'],
    ['a singular in any group', rule('*', 'ingress'), 'did you mean "ingresses"?'],
    ['a singular beside a custom group', rule(',a.io', 'pod,widgets'), 'did you mean "pods"?'],
    ['a kind', rule('apps', 'Deployment'), 'did you mean "deployments"?'],
    ['a custom kind', rule('argoproj.io', 'Rollout'), 'a plural in lower case'],
    ['a name with its group', rule('apps', 'deployments.apps'), 'did you mean "deployments"?'],
    ['a part of a name', rule('', 'pod*'), '* stands only for a whole name'],
    ['a misspelt name', rule('apps', 'deploymnets'), 'did you mean "deployments"?'],
    ['a short name', rule('', 'svc'), 'kubectl api-resources'],
    ['a custom resource in a built-in group', rule('apps', 'rollouts'), 'kubectl api-resources'],
    ['an unknown stable resource', rule('networking.k8s.io', 'httproutes'), 'newer Kubernetes'],
    [
      'only a removed resource',
      rule('policy', 'podsecuritypolicies', { apiVersions: ['v1beta1'] }),
      'no such resource',
    ],
    [
      'a subresource with capitals',
      rule('', 'pods/ephemeralContainers'),
      '"pods/ephemeralcontainers"?',
    ],
    ['an unknown subresource', rule('', 'pods/debug'), '"pods/ephemeralcontainers" or'],
    ['the wrong group', rule('', 'pods,deployments'), 'in the API group "apps"'],
    ['core for the core group', rule('core', 'pods'), 'in the API group ""'],
    ['a group with its version', rule('apps/v1', 'deployments'), 'in the API group "apps"'],
    ['a misspelt group', rule('networking.k8.io', 'ingresses'), '"networking.k8s.io"'],
    ['everything of no group', rule('core', '*'), 'there is no API group "core"'],
    ['a removed version', rule('batch', 'cronjobs', { apiVersions: ['v1beta1'] }), 'add "v1"'],
    ['a version with its group', rule('apps', '*', { apiVersions: ['apps/v1'] }), 'add "v1"'],
    [
      'a custom version with its group',
      rule('a.io', 'widgets', { apiVersions: ['a.io/v1'] }),
      'after the slash',
    ],
    [
      'a removed version in any group',
      rule('*', 'cronjobs', { apiVersions: ['v1beta1'] }),
      'add "v1"',
    ],
    ['the wrong operation', rule('', 'pods/exec'), 'the operation CONNECT'],
    ['the wrong scope', rule('', 'nodes', { scope: 'Namespaced' }), 'its scope is Cluster'],
    ['what is only read', rule('', 'pods/log'), 'sends no request'],
    [
      'what only static webhooks get',
      rule('admissionregistration.k8s.io', 'validatingwebhookconfigurations'),
      'unless the webhook is static',
    ],
    ['a wildcard in a name', { resourceNames: ['web-*'] }, 'compared exactly'],
  ])('is reported for %s', async (_, each, says) => {
    expect(await notesOn([toDocument(each)], ENTRY)).toEqual([expect.stringContaining(says)])
  })

  test.each<[string, object]>([
    ['resources of several groups', rule(',apps,batch', 'pods,deployments,jobs')],
    ['everything', rule('*', '*/*', { apiVersions: ['*'], operations: ['*'] })],
    ['a final slash, which names the resource itself', rule('', 'pods/')],
    ['a subresource of everything', rule('apps', '*/scale')],
    ['a custom resource', rule('argoproj.io', 'rollouts,rollouts/scale')],
    ['a custom resource of any group', rule('*', 'rollouts')],
    ['a custom resource with a built-in name', rule('serving.knative.dev', 'services')],
    ['a removed group beside its successor', rule('extensions,networking.k8s.io', 'ingresses')],
    [
      'a removed resource beside one that exists',
      rule('policy', 'poddisruptionbudgets,podsecuritypolicies', {
        apiVersions: ['v1', 'v1beta1'],
      }),
    ],
    [
      'a recent beta version',
      rule('resource.k8s.io', 'resourceclaims', { apiVersions: ['v1beta1'] }),
    ],
    [
      'a newer resource',
      rule('certificates.k8s.io', 'clustertrustbundles', { apiVersions: ['*'] }),
    ],
  ])('is not reported for %s', async (_, each) => {
    expect(await notesOn([toDocument(each)], ENTRY)).toEqual([])
  })
})

test.each<[string, object, string[]]>([
  [
    'a namespaced policy about Nodes',
    validatingDocument(matching(rule('', 'nodes')), 'shop/a'),
    ['use the kind ValidatingPolicy'],
  ],
  [
    'no namespaced policy about its Namespace',
    validatingDocument(matching(rule('', 'namespaces')), 'shop/a'),
    [],
  ],
  [
    'a MutatingPolicy about deletions',
    applying('a', 'Object{}', {}, { operations: ['DELETE'] }),
    ['only CREATE and UPDATE are mutated'],
  ],
  [
    'a rule that excludes nothing',
    validatingDocument({
      matchConstraints: {
        resourceRules: [POD_RULE],
        excludeResourceRules: [{ ...POD_RULE, resources: ['pod'] }],
      },
    }),
    ['did you mean "pods"?'],
  ],
])('loading names %s', async (_, document, says) => {
  expect(await notesOn([document], ENTRY)).toEqual(
    says.map((each) => expect.stringContaining(each)),
  )
})

import { expect } from 'vitest'
import { mint, mintRoot, pemOf } from '#test/fakes/pki.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  clusterPolicy,
  connaisseur,
  DIGEST,
  imagePolicy,
  keys,
  migrated,
  pem,
  type Workload,
} from './world.ts'

/** A source that is easily read as more lenient than it is. */
interface StrictRow {
  name: string
  source: object
  flags?: string[]
  /** The level of the notes, if there are any. */
  told?: string
  /** A text in the policies. */
  written?: string
  denied?: Workload
  admitted?: Workload
}

const image = `reg.example/app:1@${DIGEST}`
const kinds = (kind: string, namespaces: string[] = []) => ({
  resources: { kinds: [kind], namespaces },
})
const always = (action: string) => ({ authorities: [{ static: { action } }] })
const root = mintRoot()
const identity = { issuer: 'https://a.example', subject: 'b' }
const attestor = (entry: object) => clusterPolicy({ attestors: [{ entries: [entry] }] })

const ROWS: StrictRow[] = [
  {
    name: 'an exclusion of Pods leaves a Deployment that the rule names',
    source: clusterPolicy(
      {},
      { match: { any: [kinds('Pod'), kinds('Deployment')] }, exclude: kinds('Pod', ['shop']) },
    ),
    denied: { image, kind: 'Deployment' },
    admitted: { image, kind: 'CronJob' },
  },
  ...['Pod.exec', 'v1/Pod/e*'].map((kind) => ({
    name: `an exclusion of ${kind} leaves Pods`,
    source: clusterPolicy({}, { exclude: kinds(kind, ['shop']) }),
    told: 'closed',
    denied: { image },
  })),
  ...[
    { key: 'tier', operator: 'In', values: ['pr*'] },
    { key: 'tier', operator: 'NotIn', values: [] },
  ].flatMap((expression) => {
    const namespaceSelector = { matchExpressions: [expression] }
    const validationFailureActionOverrides = [{ action: 'Audit', namespaceSelector }]
    return [
      {
        name: `a selector with ${expression.operator} [${expression.values}] excludes nothing`,
        source: clusterPolicy({}, { exclude: { resources: { namespaceSelector } } }),
        told: 'closed',
        denied: { image },
      },
      {
        name: `a selector with ${expression.operator} [${expression.values}] overrides nothing`,
        source: clusterPolicy({}, {}, { validationFailureActionOverrides }),
        told: 'closed',
        denied: { image },
      },
    ]
  }),
  {
    name: 'a selector that policy-controller refuses covers nothing',
    source: imagePolicy('**', {
      ...always('pass'),
      match: [
        {
          version: 'v1',
          resource: 'pods',
          selector: { matchExpressions: [{ key: 'a', operator: 'NotIn' }] },
        },
      ],
    }),
    told: 'omitted',
    denied: { image },
  },
  ...[
    ['reg.example/app:*', image],
    ['reg.example/app:1*', image],
    ['**:latest*', `reg.example/app:latest@${DIGEST}`],
    ['reg.example/app', image],
    ['docker.io/library/**', `docker.io/library/nginx@${DIGEST}`],
    ['team/**', `team/app@${DIGEST}`],
    ['nginx*', `nginx@${DIGEST}`],
  ].map(([glob = '', image = '']) => ({
    name: `${glob} lets no image past no-match-policy`,
    source: imagePolicy(glob, always('pass')),
    flags: ['--unmatched', 'deny'],
    told: 'note',
    denied: { image },
  })),
  ...['reg.example:5000/**', 'reg.example:*/*:*', `**@${DIGEST}`, '**aa'].map((glob) => ({
    name: `${glob} fits a name with a digest`,
    source: imagePolicy(glob, always('pass')),
    flags: ['--unmatched', 'deny'],
    denied: { image: `other.example/app@sha256:${'b'.repeat(64)}` },
    admitted: { image: `reg.example:5000/app:1@${DIGEST}` },
  })),
  {
    name: 'a wildcard in a selector of policy-controller covers nothing',
    source: imagePolicy('**', {
      ...always('pass'),
      match: [{ version: 'v1', resource: 'pods', selector: { matchLabels: { app: '*' } } }],
    }),
    told: 'omitted',
    denied: { image, labels: { app: 'a' } },
  },
  ...[[['Allow']], [['allow', 'deny']], [['allow', '']]].map(([values = []]) => ({
    name: `no-match-policy of ${JSON.stringify(values)} denies`,
    source: {
      apiVersion: 'v1',
      kind: 'List',
      items: [
        imagePolicy('other.example/**', always('pass')),
        ...values.map((value) => ({
          kind: 'ConfigMap',
          metadata: { name: 'config-policy-controller' },
          data: { 'no-match-policy': value },
        })),
      ],
    },
    denied: { image },
  })),
  ...Object.entries({
    'a signature': {},
    'a timestamp': { rfc3161timestamp: {}, attestations: [{ predicateType: 'vuln' }] },
  }).map(([what, more]) => ({
    name: `${what} in a bundle of policy-controller is closed`,
    source: imagePolicy('**', {
      authorities: [{ keyless: { identities: [identity] }, signatureFormat: 'bundle', ...more }],
    }),
    told: 'closed',
    denied: { image },
  })),
  ...['reg.example/*aa*', '*:a*', 'reg.example/*sh*'].map((pattern) => ({
    name: `${pattern} skips no image for its digest`,
    source: clusterPolicy({ skipImageReferences: [pattern] }),
    told: 'closed',
    denied: { image },
  })),
  {
    name: 'a pattern that fits no digest still skips',
    source: clusterPolicy({ skipImageReferences: ['*/free*'] }),
    denied: { image },
    admitted: { image: `reg.example/free@${DIGEST}` },
  },
  {
    name: 'release 3 ignores the features of release 2',
    source: connaisseur([{ pattern: '*:*', validator: 'deny' }], {
      detectionMode: true,
      namespacedValidation: { mode: 'validate' },
    }),
    denied: { image },
  },
  {
    name: 'release 2 ignores the features of release 3',
    source: connaisseur(
      [{ pattern: '*:*', validator: 'deny' }],
      { features: { detectionMode: true } },
      2,
    ),
    denied: { image },
  },
  {
    name: 'release 2 does not take trustRoot for trust_root',
    source: connaisseur([{ pattern: '*:*', with: { trustRoot: 'a' } }], {}, 2),
    told: 'closed',
    denied: { image },
  },
  {
    name: 'a damaged key is not dropped from its set',
    source: attestor({ keys: { publicKeys: `${pem('a')}\n${pem('b').replace('\n', '\n-')}` } }),
    told: 'closed',
    denied: { image },
  },
  {
    name: 'an empty annotation is still demanded',
    source: attestor({ ...keys('a'), annotations: { approved: '' } }),
    written: 'approved: ""',
    denied: { image },
  },
  {
    name: 'roots beside the attestors are not trusted',
    source: clusterPolicy({
      roots: 'a CA',
      attestors: [{ entries: [{ keyless: identity }] }],
    }),
    told: 'closed',
    written: 'ignores roots',
    denied: { image },
  },
  ...Object.entries({
    'without a subject': { issuer: identity.issuer },
    'without a log entry or a timestamp': { ...identity, rekor: { ignoreTlog: true } },
  }).map(([what, keyless]) => ({
    name: `a keyless bundle ${what} is closed`,
    source: clusterPolicy({ type: 'SigstoreBundle', attestors: [{ entries: [{ keyless }] }] }),
    told: 'closed',
    denied: { image },
  })),
  {
    name: 'bundles are not looked for in another repository',
    source: clusterPolicy({ type: 'SigstoreBundle', repository: 'reg.example/signatures' }),
    told: 'note',
    written: 'repository is left out',
  },
  {
    name: 'a signatureAlgorithm beside keys is not theirs',
    source: attestor({ ...keys('a'), signatureAlgorithm: 'sha512' }),
    told: 'note',
    written: 'hashAlgorithm: sha256',
  },
  {
    name: "a certificate's signatureAlgorithm is not dropped",
    source: attestor({ certificates: { cert: pemOf(root) }, signatureAlgorithm: 'sha512' }),
    told: 'closed',
    denied: { image },
  },
  {
    name: 'a certificate with its chain is closed',
    source: attestor({
      certificates: { cert: pemOf(mint({ issuer: root })), certChain: pemOf(root) },
    }),
    told: 'closed',
    denied: { image },
  },
  {
    name: 'a Secret comes before kms',
    source: attestor({
      keys: { secret: { name: 'first', namespace: 'x' }, kms: 'k8s://x/second' },
    }),
    told: 'closed',
    written: 'Secret first',
  },
  {
    name: 'a nested set vouches for no attestation',
    source: clusterPolicy({
      attestations: [
        {
          type: 'https://a.example/scan',
          attestors: [{ entries: [{ attestor: { entries: [keys('a')] } }] }],
        },
      ],
    }),
    told: 'closed',
    denied: { image },
  },
  {
    name: 'an empty any does not switch a rule off',
    source: clusterPolicy({}, { preconditions: { any: [] } }),
    told: 'closed',
    denied: { image },
  },
  {
    name: 'a misspelt verifyImages is told',
    source: clusterPolicy(
      {},
      { verifyImages: undefined, verifyimages: [{ imageReferences: ['*'] }] },
    ),
    told: 'omitted',
  },
  {
    name: 'indenting leaves a line separator in a string alone',
    source: clusterPolicy({ skipImageReferences: ['*x\u2028y'] }),
    written: 'u2028y',
    denied: { image },
  },
  {
    name: 'values that allow everything are told as that',
    source: connaisseur([{ pattern: '*:*', validator: 'allow' }]),
    told: 'omitted',
  },
]

testVariants(ROWS, oneIn(3))(
  '$name',
  async ({ source, flags, told, written = '', denied, admitted }) => {
    const result = await migrated([source], flags)
    const levels = result.notes.map(({ level }) => level)
    expect(levels).toEqual(told ? expect.arrayContaining([told]) : [])
    expect(result.text).toContain(written)
    if (denied === undefined) return
    const verdicts = await result.admits(admitted ? [denied, admitted] : [denied])
    expect(verdicts).toEqual(admitted ? [false, true] : [false])
  },
)

// @module-tag full
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { toPem } from '#cli/crypto/pem.ts'
import { clusterPolicy, imagePolicy, migrated } from '#test/cli/commands/migrate/world.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { uri } from '#test/fakes/fulcio.ts'
import { EMAIL, startIssuer } from '#test/fakes/oidc.ts'
import { extension, type Minted, mint, mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { signingConfigOf } from '#test/fakes/signing-services.ts'
import { COSIGN_2, LACKS_SIGNERS, type Signers, startSigners } from './parts/evidence.ts'
import { CLI } from './parts/judges.ts'
import { applyKyverno, type KyvernoVerdict } from './parts/kyverno.ts'
import { SIGSTORE_PROGRAMS, serveSigstore } from './parts/sigstore-services.ts'

const TYPE = 'https://example.com/review/v1'
const OTHER_ISSUER = 'https://other.example.com'

function chainOf(name: string): [leaf: Minted, root: Minted] {
  const root = mintRoot({ keyName: `${name} root`, subject: NOTARY_NAME(`${name} root`) })
  const extra = [extension('2.5.29.17', der.sequence(uri(`https://${name}.example.com`)))]
  return [mint({ issuer: root, keyName: name, extra }), root]
}

const CHAINS = { own: chainOf('own'), foreign: chainOf('foreign') }
const [leaf, root] = CHAINS.own.map(pemOf)

/** `logged` is a bundle with a log entry, `stamped` a tag with a timestamp; `-` marks a stranger. */
const IMAGES = [
  'none',
  ...['logged', 'stamped', 'attested', 'certificate', 'notary'].flatMap((how) => [how, `${how}-`]),
]

/** What is known once the services run. */
interface Trusted {
  issuer: string
  roots: string
  tsaCertChain: string
}

/** A source, and the images that it admits. */
type Row = [name: string, source: (trusted: Trusted) => { metadata?: object }, admitted: string[]]

const NO_LOGS = {
  rekor: { url: 'https://rekor.invalid', ignoreTlog: true },
  ctlog: { ignoreSCT: true },
}
const kyverno = (entry: object, more = {}) =>
  clusterPolicy(
    { attestors: [{ entries: [entry] }], required: false, useCache: false, ...more },
    {},
    { background: false },
  )
const privateFulcio =
  (identity: object) =>
  ({ issuer, roots, tsaCertChain }: Trusted) =>
    kyverno({
      keyless: { issuer, roots, ...NO_LOGS, ctlog: { ignoreSCT: true, tsaCertChain }, ...identity },
    })
const notary = (cert?: string) => () => kyverno({ certificates: { cert } }, { type: 'Notary' })

/** These hold all their trust, so that Kyverno can judge them too. */
const JUDGED_BY_KYVERNO: Row[] = [
  ['a subject', privateFulcio({ subject: EMAIL }), ['logged', 'stamped']],
  ['a wildcard', privateFulcio({ subject: 'd?v@*.com' }), ['logged', 'stamped']],
  ['a wildcard that fits only a part', privateFulcio({ subject: 'dev@*example' }), []],
  ['a pattern', privateFulcio({ subjectRegExp: '^other@' }), ['logged-', 'stamped-']],
  ['another issuer', privateFulcio({ subject: EMAIL, issuer: OTHER_ISSUER }), []],
  ['another Fulcio', privateFulcio({ subject: EMAIL, roots: root }), []],
  [
    'an extension that is missing',
    privateFulcio({ subject: EMAIL, additionalExtensions: { githubWorkflowTrigger: 'push' } }),
    [],
  ],
  ['a certificate', () => kyverno({ certificates: { cert: leaf, ...NO_LOGS } }), ['certificate']],
  ['a chain', () => kyverno({ certificates: { certChain: root, ...NO_LOGS } }), ['certificate']],
  [
    'a timestamp authority that stamped nothing',
    ({ tsaCertChain }) =>
      kyverno({
        certificates: { cert: leaf, ...NO_LOGS, ctlog: { ignoreSCT: true, tsaCertChain } },
      }),
    ['certificate'],
  ],
  ["Notary's root", notary(root), ['notary']],
  ['another root of Notary', notary(pemOf(CHAINS.foreign[1])), ['notary-']],
]

const authority =
  (identity: object, more = {}) =>
  ({ issuer }: Trusted) =>
    imagePolicy('**', {
      authorities: [
        { keyless: { identities: [{ issuer, ...identity }], insecureIgnoreSCT: true }, ...more },
      ],
    })
const values = (type: string, trustRoot: object) => ({
  metadata: {},
  application: {
    validators: [{ name: 'default', type, trustRoots: [{ name: 'default', ...trustRoot }] }],
    policy: [{ pattern: '*:*', with: { verifySCT: false } }],
  },
})
const bundles =
  (identity: object) =>
  ({ issuer }: Trusted) =>
    kyverno(
      { keyless: { issuer, ctlog: { ignoreSCT: true }, ...identity } },
      { type: 'SigstoreBundle' },
    )

/** The keyless ones trust the public instance, for which the config puts ours. */
const OTHERS: Row[] = [
  ["Kyverno's bundles", bundles({ subject: EMAIL }), ['logged']],
  ["Kyverno's bundles of another issuer", bundles({ subject: EMAIL, issuer: OTHER_ISSUER }), []],
  ["policy-controller's subject", authority({ subject: EMAIL }), ['logged']],
  ["policy-controller's pattern", authority({ subjectRegExp: '^other@' }), ['logged-']],
  ["policy-controller's issuer", authority({ subject: EMAIL, issuer: OTHER_ISSUER }), []],
  [
    "policy-controller's attestation",
    authority(
      { subject: EMAIL },
      { signatureFormat: 'bundle', attestations: [{ predicateType: TYPE }] },
    ),
    ['attested'],
  ],
  [
    "Connaisseur's subject",
    ({ issuer }) => values('cosign', { keyless: { issuer, subject: EMAIL } }),
    ['logged'],
  ],
  [
    "Connaisseur's issuer",
    () => values('cosign', { keyless: { issuerRegex: 'other', subject: EMAIL } }),
    [],
  ],
  ["Connaisseur's Notation root", () => values('notation', { cert: root }), ['notary']],
]

const LACKS = LACKS_SIGNERS || ['kyverno', ...SIGSTORE_PROGRAMS].some(isMissing)

describe.skipIf(LACKS)('migrated policies on certificates', () => {
  let workspace: Workspace
  let signers: Signers
  let trusted: Trusted
  let config: string
  let byKyverno: KyvernoVerdict[][]
  const workloads: { image: string }[] = []

  beforeAll(async () => {
    workspace = new Workspace()
    signers = await startSigners(workspace)
    const issuer = await startIssuer()
    workspace.onClose(issuer.close)
    const { fulcio, rekor, timestamps, trustedRoot } = await serveSigstore(workspace, issuer.url)
    const pems = ([authority]: typeof trustedRoot.certificateAuthorities) =>
      authority!.certChain.certificates
        .map(({ rawBytes }) => toPem('CERTIFICATE', Buffer.from(rawBytes, 'base64')))
        .join('')
    trusted = {
      issuer: issuer.url,
      roots: pems(trustedRoot.certificateAuthorities),
      tsaCertChain: pems(trustedRoot.timestampAuthorities),
    }
    workspace.write('root.json', trustedRoot)
    workspace.write('review.json', { passed: true })
    workspace.write(
      'services.json',
      signingConfigOf({ fulcio, logs: [[rekor, 2]], timestamp: timestamps }),
    )
    config = workspace.write('countersign.yaml', {
      policies: 'policies',
      endpoint: 'https://admission.example.com',
      outcomes: { key: { secrets: [{ id: '1', env: 'SEAL' }] } },
      clusters: [{ name: 'lab', tokens: ['0'.repeat(64)] }],
      trust: [{ trustedRoot: 'root.json' }],
    })

    for (const name of IMAGES) {
      const { target, descriptor, reference } = await signers.push('olareg', 'shop', name)
      workloads.push({ image: reference })
      const isStranger = name.endsWith('-')
      const chain = isStranger ? CHAINS.foreign : CHAINS.own
      const email = isStranger ? 'other@example.com' : EMAIL
      const token = issuer.token({ email })
      // This Rekor refuses the kind of entry that cosign 3.0 makes of a bundle.
      const logged = (command: string) => async () => {
        const services = '--signing-config=services.json --trusted-root=root.json --plain-http'
        const args = [CLI, ...`${command} ${reference} ${services}`.split(' ')]
        succeeded(
          await workspace.run(process.execPath, args, { env: { SIGSTORE_ID_TOKEN: token } }),
        )
      }
      const ways: Record<string, () => Promise<void>> = {
        logged: logged('sign'),
        attested: logged(`attest --type=${TYPE} --predicate=review.json`),
        stamped: () => {
          const services = `--fulcio-url=${fulcio} --insecure-skip-verify --timestamp-server-url=${timestamps}`
          const file = workspace.write('token', token)
          return signers.write(COSIGN_2, `sign --identity-token=${file} ${services}`, reference)
        },
        certificate: async () => {
          await signers.importKey('signer', chain[0].keys)
          const file = workspace.write('signer.crt', pemOf(chain[0]))
          await signers.write(COSIGN_2, `sign --key=signer.key --certificate=${file}`, reference)
        },
        notary: () => signNotary(target, descriptor, chain),
      }
      await ways[name.replace('-', '')]?.()
    }
    const policies = JUDGED_BY_KYVERNO.map(([, source]) => ({ metadata: {}, ...source(trusted) }))
    byKyverno = await applyKyverno(workspace, signers, policies, workloads)
  })
  afterAll(() => workspace.close())

  async function admittedBy(source: Row[1]): Promise<string[]> {
    const { code, admits } = await migrated([source(trusted)])
    expect(code).toBe(0)
    const verdicts = await admits(workloads, [
      '--config',
      config,
      '--plain-http',
      signers.hosts.olareg,
    ])
    return IMAGES.filter((_, index) => verdicts[index])
  }

  test.each(JUDGED_BY_KYVERNO)(
    'with %s, the signers are those of Kyverno',
    async (name, source, admitted) => {
      const theirs = byKyverno[JUDGED_BY_KYVERNO.findIndex(([each]) => each === name)]!
      const verdicts = {
        kyverno: IMAGES.filter((_, index) => theirs[index]?.isAdmitted),
        countersign: await admittedBy(source),
      }
      expect(verdicts, theirs.map(({ said }) => said).join('\n')).toEqual({
        // The same signer counts here in every layout, and Kyverno's type Cosign reads no bundle.
        kyverno: admitted.filter((image) => !image.startsWith('logged')),
        countersign: admitted,
      })
    },
  )

  test.each(OTHERS)('with %s, no stranger is admitted', async (_, source, admitted) => {
    expect(await admittedBy(source)).toEqual(admitted)
  })
})

import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { toBase64 } from '#shared/bytes.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { uri } from '#test/fakes/fulcio.ts'
import {
  extension,
  mint,
  mintIntermediate,
  mintRoot,
  NOTARY_NAME,
  pemOf,
  VALID,
} from '#test/fakes/pki.ts'
import { describeVariants, pairWith } from '#test/runner/variants.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { isCosign31 } from './parts/cosign-version.ts'
import {
  COSIGN_2,
  COSIGN_3,
  COSIGN_3_TAGS,
  isMainWriter,
  LACKS_SIGNERS,
  type Signers,
  startSigners,
} from './parts/evidence.ts'
import { type Expected, type Judge, startJudges } from './parts/judges.ts'
import { REGISTRIES } from './parts/registries.ts'

const root = mintRoot()
const intermediate = mintIntermediate(root)
const foreign = mintRoot({ keyName: 'foreign', subject: NOTARY_NAME('foreign') })
const extra = [extension('2.5.29.17', der.sequence(uri('https://ci.example.com/shop')))]
const FILES = {
  leaf: [mint({ issuer: intermediate, extra })],
  expired: [mint({ issuer: intermediate, validity: [VALID[0], new Date('2025-02-01')], extra })],
  stranger: [mint({ issuer: foreign, extra })],
  chain: [intermediate, root],
  root: [root],
  foreign: [foreign],
}
type File = keyof typeof FILES
const pem = (name: File) => FILES[name].map(pemOf).join('')

/** For bundles, cosign takes authorities from a trusted root only, and pins no certificate. */
function trustedRootOf(name: File): object {
  const certificates = FILES[name].map((each) => ({ rawBytes: toBase64(each.der) }))
  return {
    mediaType: 'application/vnd.dev.sigstore.trustedroot+json;version=0.1',
    certificateAuthorities: [{ certChain: { certificates }, validFor: { start: VALID[0] } }],
  }
}

/** What each policy trusts. */
const TRUSTS: Record<string, { cert?: File; certChain?: File }> = {
  chain: { certChain: 'chain' },
  root: { certChain: 'root' },
  pinned: { cert: 'leaf', certChain: 'chain' },
  expired: { cert: 'expired', certChain: 'chain' },
  'expired-alone': { cert: 'expired' },
}
const MISSING = new RegExp(SIGNATURE_SAYS.unknownIssuer('.*CN=\\w+'))
const EXPIRED = new RegExp(SIGNATURE_SAYS.expired('2025-02-01.*'))

interface Row extends Expected {
  name: string
  policy: string
  /** The certificate and the chain that go with the signature. */
  signs: readonly File[]
}

describe.skipIf(LACKS_SIGNERS)('certificates of one’s own', () => {
  let workspace: Workspace
  let signers: Signers
  let judge: Judge

  beforeAll(async () => {
    workspace = new Workspace()
    signers = await startSigners(workspace)
    await signers.importKey('signer', FILES.leaf[0]!.keys)
    for (const name of Object.keys(FILES)) {
      workspace.write(`${name}.crt`, pem(name as File))
      workspace.write(`${name}.json`, trustedRootOf(name as File))
    }
    const rules = Object.entries(TRUSTS).map(([name, files]) => {
      const fields = Object.entries(files).map(([field, file]) => [field, { value: pem(file) }])
      return [name, { cosign: { certificate: Object.fromEntries(fields) } }]
    })
    judge = await startJudges(workspace, Object.values(signers.hosts), Object.fromEntries(rules))
  })
  afterAll(() => workspace.close())

  describe.each(REGISTRIES)('on %s', (registry) => {
    describeVariants(
      [COSIGN_2, COSIGN_3, COSIGN_3_TAGS],
      (writer, at) => isMainWriter(writer) && pairWith(REGISTRIES, registry)(writer, at),
    )('with $name', (writer) => {
      const isBundle = writer.layout === 'bundle'
      const isNewest = isCosign31(writer)
      const carriesChain = !isBundle || isNewest
      test.each<Row>([
        {
          name: 'one under the trusted chain counts',
          policy: 'chain',
          signs: ['leaf', 'chain'],
          good: true,
        },
        { name: 'the pinned one counts', policy: 'pinned', signs: ['leaf', 'chain'], good: true },
        {
          name: 'one under the trusted root counts where the layout carries the intermediate',
          policy: 'root',
          signs: ['leaf', 'chain'],
          good: carriesChain,
          says: carriesChain ? undefined : MISSING,
          cosignDiffers:
            isNewest && !isBundle ? 'cosign 3.1 ignores the intermediates under a tag' : undefined,
        },
        {
          name: 'one without its intermediate does not',
          policy: 'root',
          signs: ['leaf'],
          good: false,
          says: MISSING,
        },
        {
          name: 'one of another authority does not',
          policy: 'chain',
          signs: ['stranger', 'foreign'],
          good: false,
          says: MISSING,
        },
        {
          name: 'an expired one does not',
          policy: 'chain',
          signs: ['expired'],
          good: false,
          says: EXPIRED,
        },
        {
          name: 'an expired one that is pinned with its chain does not',
          policy: 'expired',
          signs: ['expired'],
          good: false,
          says: EXPIRED,
        },
        {
          name: 'an expired one that is pinned alone counts as a key',
          policy: 'expired-alone',
          signs: ['expired'],
          good: true,
          cosignDiffers: 'cosign wants every certificate to be valid and to chain to a root',
        },
      ])('$name', async ({ policy, signs: [certificate, chain], name: _, ...expected }) => {
        const { reference } = await signers.push(registry, policy)
        const brought = `--certificate=${certificate}.crt ${chain ? `--certificate-chain=${chain}.crt` : ''}`
        await signers.write(writer, `sign --key=signer.key ${brought}`, reference)
        const { cert, certChain } = TRUSTS[policy]!
        const trusted = isBundle
          ? `--trusted-root=${certChain ?? 'foreign'}.json ${isNewest ? '--allow-certificate-chain' : ''}`
          : `${cert ? `--certificate=${cert}.crt` : ''} ${certChain ? `--certificate-chain=${certChain}.crt` : ''}`
        const anyone = '--certificate-identity-regexp=.* --certificate-oidc-issuer-regexp=.*'
        const { warnings } = await judge(
          reference,
          signers.read(writer, `verify ${trusted} ${anyone}`, reference),
          expected,
        )
        expect(
          warnings.includes(`attestor a: ${SIGNATURE_SAYS.onlyKeyIsChecked('2025-02-01')}`),
        ).toBe(cert === 'expired')
      })
    })
  })
})

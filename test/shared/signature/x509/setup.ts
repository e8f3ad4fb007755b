import { buildChain } from '#shared/signature/x509/build-chain.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import type { mintChain } from '#test/fakes/constraints.ts'
import { CODE_SIGNING } from '#test/fakes/pki.ts'

/** The result of building the chain, in one line: its status, and its reason if it has one. */
export async function verifyChain({ root, intermediates, leaf }: ReturnType<typeof mintChain>) {
  const built = await buildChain(parseCertificate(leaf.der), {
    anchors: [parseCertificate(root.der)],
    intermediates: intermediates.map(({ der }) => parseCertificate(der)),
    purpose: CODE_SIGNING,
  })
  return 'reason' in built ? `${built.status}: ${built.reason}` : built.status
}

import type { ScanProjectOptions } from '#cli/commands/scan/options.ts'
import type { Io } from '#cli/common/io.ts'
import { getLocalVariables, toLocalDeployment } from '#cli/common/local/deployment.ts'
import { createProjectClients } from '#cli/common/local/project-clients.ts'
import type { Naming } from '#functions/adapters/named-registries.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { deduplicateCalls } from '#shared/engine/host-calls/deduplicate.ts'
import type { Attestor, Verifier } from '#shared/signature/types.ts'
import { abortAfter } from '#shared/timeout.ts'
import type { ScanServices } from '#shared/tools/scan/kyverno/types.ts'
import { openLogins } from './logins.ts'
import { createRecordedFetch } from './recorded.ts'

/** The deadline for one object's calls, in milliseconds: two webhooks at the longest timeout. */
const OBJECT_DEADLINE_MS = 60_000

interface OpenServices {
  /** Each scan resolves its tags anew. */
  forScan(): ScanServices
  notes: readonly string[]
  close(): void
}

/** The clients for `--verify-images` and `--registry`. Throws `CONFIG_INVALID`. */
export async function openServices(
  io: Io,
  options: ScanProjectOptions,
  config: Config,
  cluster: ClusterConfig,
): Promise<OpenServices> {
  const offline = !options.verifyImages
  const fetch =
    options.registry === undefined
      ? nodeFetch
      : await createRecordedFetch(options.registry, offline ? undefined : nodeFetch)
  // A scan needs no sealing key, no event sinks and no token for the cluster.
  const local = await toLocalDeployment({ config, policies: [], hash: '' }, cluster)
  const env = { ...io.env, ...getLocalVariables() }
  const isConfigured = options.config !== undefined
  const logins = offline ? {} : await openLogins({ ...io, env }, local.config, isConfigured)
  let naming: Naming = { config, policies: [] }
  const getNaming = () => naming
  const { live, http, notes } = await createProjectClients(
    { fetch, env, offline, config: local.config, layouts: options.registry, getNaming, ...logins },
    isConfigured,
  )
  const verifier = offline ? withoutSoftFail(live.verifier) : live.verifier
  const closed = new AbortController()
  const deadline = () => abortAfter(OBJECT_DEADLINE_MS, io.signal, closed.signal)
  return {
    forScan: () => ({
      live: deduplicateCalls({ ...live, verifier }),
      http,
      deadline,
      usePolicies(policies) {
        naming = { config, policies }
      },
    }),
    notes,
    close: () => closed.abort(),
  }
}

/** `softfail` tolerates a revocation service that is down, but offline it was never called. */
function withoutSoftFail(verifier: Verifier): Verifier {
  const strict = (attestor: Attestor): Attestor =>
    attestor.kind === 'notary' && attestor.revocation === 'softfail'
      ? { ...attestor, revocation: 'strict' }
      : attestor
  return {
    ...verifier,
    verifyImage: (image, attestor, context) =>
      verifier.verifyImage(image, strict(attestor), context),
    verifyAttestation: (image, attestation, attestor, context) =>
      verifier.verifyAttestation(image, attestation, strict(attestor), context),
  }
}

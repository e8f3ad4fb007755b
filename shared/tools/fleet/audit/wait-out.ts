import type { Live } from '../../../engine/host-calls/types.ts'
import { AdmissionError, hasFailedCall, isOutage } from '../../../errors.ts'
import type { RegistrySession, Repository, SourceSearch } from '../../../registry/types.ts'
import type { AttestationVerification, Verification } from '../../../signature/types.ts'
import type { Pauses } from './pauses.ts'

/**
 * Wraps clients whose fetch is watched by `pauses`, so that a call that a pause has stopped is made
 * again after it. Admission never uses this, because an API server does not wait.
 */
export function waitOutPauses({ registry, verifier, ...rest }: Live, pauses: Pauses): Live {
  // Key services are called by the verifier, which returns its errors.
  async function verify<T extends Verification | AttestationVerification>(
    signal: AbortSignal,
    run: () => Promise<T>,
  ): Promise<T> {
    for (;;) {
      const { mark } = pauses
      const result = await run()
      const error = result.status === 'inconclusive' ? result.error : undefined
      if (!mayBePaused(error) || !(await pauses.waitOut(mark, error.host, signal))) return result
    }
  }
  return {
    ...rest,
    registry: {
      session: (signal, ...more) =>
        repeatCalls(() => registry.session(signal, ...more), pauses, signal),
    },
    verifier: {
      ...verifier,
      verifyImage: (image, attestor, context) =>
        verify(context.signal, () => verifier.verifyImage(image, attestor, context)),
      verifyAttestation: (image, attestation, attestor, context) =>
        verify(context.signal, () =>
          verifier.verifyAttestation(image, attestation, attestor, context),
        ),
    },
  }
}

/** The errors of key services and of logins to a cloud name neither a host nor a status. */
function mayBePaused(thrown: unknown): thrown is AdmissionError {
  if (!(thrown instanceof AdmissionError) || !isOutage(thrown)) return false
  return (
    thrown.host === undefined ||
    hasFailedCall(thrown, ({ status }) => status === 429 || status === 503)
  )
}

function repeatCalls(
  open: () => RegistrySession,
  pauses: Pauses,
  signal: AbortSignal,
): RegistrySession {
  let latest = { mark: pauses.mark, session: open() }
  // A session remembers its failures, so it is replaced once a pause may have caused one.
  const getSession = () => {
    if (latest.mark !== pauses.mark) latest = { mark: pauses.mark, session: open() }
    return latest.session
  }
  async function repeat<T>(call: (session: RegistrySession) => Promise<T>): Promise<T> {
    for (;;) {
      const { mark } = pauses
      try {
        return await call(getSession())
      } catch (thrown) {
        if (!mayBePaused(thrown) || !(await pauses.waitOut(mark, thrown.host, signal))) throw thrown
      }
    }
  }
  return {
    resolve: (...call) => repeat((each) => each.resolve(...call)),
    manifest: (...call) => repeat((each) => each.manifest(...call)),
    blob: (...call) => repeat((each) => each.blob(...call)),
    attestation: (...call) => repeat((each) => each.attestation(...call)),
    blobStart: (...call) => repeat((each) => each.blobStart(...call)),
    referrers: (...call) => repeat((each) => each.referrers(...call)),
    tags: (...call) => repeat((each) => each.tags(...call)),
    withCredentials: (names) =>
      repeatCalls(() => getSession().withCredentials(names), pauses, signal),
    whenLoggedIn: (repository) => getSession().whenLoggedIn?.(repository),
    ...(latest.session.searchSources && {
      searchSources<T>(repository: Repository, search: SourceSearch<T>, mayMirror: boolean) {
        return repeat((each) => each.searchSources?.(repository, search, mayMirror) ?? search(each))
      },
    }),
    maxAttestationBytes: latest.session.maxAttestationBytes,
    context: latest.session.context,
    get calls() {
      return latest.session.calls
    },
  }
}

import { text } from 'countersign:deployment'
import { type TlsClientAuth, verifiedCertificate } from '#functions/adapters/certificate-worker.ts'
import { portableHash } from '#functions/adapters/hash-portable.ts'
import type { EnvVars } from '#functions/adapters/ports.ts'
import { ALL_FLOWS } from '#functions/apps/all.ts'
import { compose } from '#functions/apps/compose.ts'
import { parseDeployment } from '#functions/deployment/deployment.ts'
import type { App } from '#functions/door/exchange.ts'
import { jsonLog } from '#functions/door/log.ts'
import { MAX_WORKER_ATTESTATION_BYTES } from '#shared/limits/registry.ts'
import { MAX_BODY_BYTES, MAX_WORKER_REVIEW_MEMORY_BYTES } from '#shared/limits/review.ts'
import { answerRequest } from './web.ts'

const deployment = parseDeployment(text)
const log = jsonLog((line) => console.log(line))

/** The member we use of a Worker's execution context. */
interface Context {
  waitUntil(work: Promise<void>): void
}

/** Made with the first request, because bindings come with requests; the bindings of an isolate never change. */
let app: App | undefined

/** Both phases and image reviews in one Worker. Cloudflare overwrites `CF-Connecting-IP`, so callers cannot write it. */
export default {
  fetch(request: Request, env: EnvVars, context?: Context): Promise<Response> {
    app ??= compose(
      deployment,
      {
        env,
        log,
        hash: portableHash,
        maxBodyBytes: MAX_BODY_BYTES,
        maxReviewMemoryBytes: MAX_WORKER_REVIEW_MEMORY_BYTES,
        maxAttestationBytes: MAX_WORKER_ATTESTATION_BYTES,
      },
      ALL_FLOWS,
    )
    return answerRequest(app, request, {
      address: request.headers.get('cf-connecting-ip') ?? undefined,
      // Set by Cloudflare; callers cannot write it.
      certificate: () =>
        verifiedCertificate(
          (request as { cf?: { tlsClientAuth?: TlsClientAuth } }).cf?.tlsClientAuth,
        ),
      afterAnswer: (work) => context?.waitUntil(work),
    })
  },
}

import { text } from 'countersign:deployment'
import {
  getVerifiedCertificate,
  type TlsClientAuth,
} from '#functions/adapters/certificate-worker.ts'
import { portableHash } from '#functions/adapters/hash-portable.ts'
import { createJsonLog } from '#functions/adapters/log.ts'
import type { EnvVars } from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import { createApp } from '#functions/app.ts'
import type { Instance } from '#functions/check/question.ts'
import { renewOnRequests } from '#functions/vault-renewal.ts'
import { parseDeployment } from '#shared/deployment/embedded.ts'
import { VERSION_HEADER, VERSION_OVERRIDE_HEADER } from '#shared/deployment/worker-version.ts'
import { textAt } from '#shared/json/fields.ts'
import { MAX_WORKER_CLUSTER_MEMORY_BYTES } from '#shared/limits/cluster.ts'
import { MAX_WORKER_ATTESTATION_BYTES } from '#shared/limits/registry.ts'
import { MAX_BODY_BYTES, MAX_WORKER_REVIEW_MEMORY_BYTES } from '#shared/limits/review.ts'
import { ALL_PHASES } from './all-phases.ts'
import { handleRequest } from './web.ts'
import { answerDirectly, isDirectQuestion } from './worker-questions.ts'

const deployment = parseDeployment(text)
const log = createJsonLog((line) => console.log(line))

interface Context {
  waitUntil(work: Promise<void>): void
}

/**
 * Made with the first request, because bindings come with requests; the bindings of an instance
 * never change.
 */
let instance: Instance | undefined

function start(env: EnvVars): Instance {
  const platform = withSecrets(deployment.config, {
    env,
    log,
    hash: portableHash,
    maxBodyBytes: MAX_BODY_BYTES,
    maxReviewMemoryBytes: MAX_WORKER_REVIEW_MEMORY_BYTES,
    maxAttestationBytes: MAX_WORKER_ATTESTATION_BYTES,
    maxClusterMemoryBytes: MAX_WORKER_CLUSTER_MEMORY_BYTES,
  })
  const app = createApp(deployment, platform, ALL_PHASES)
  return { app: renewOnRequests(app, deployment.config, platform), deployment, platform }
}

/** Both phases and image reviews in one Worker. Cloudflare overwrites `CF-Connecting-IP`, so callers cannot write it. */
export default {
  async fetch(request: Request, env: EnvVars, context?: Context): Promise<Response> {
    const getInstance = () => {
      instance ??= start(env)
      return instance
    }
    const waitUntil = (work: Promise<void>) => context?.waitUntil(work)
    const response = isDirectQuestion(request, env)
      ? await answerDirectly(request, getInstance, { waitUntil })
      : await handleRequest(getInstance().app, request, {
          address: request.headers.get('cf-connecting-ip') ?? undefined,
          // Set by Cloudflare; callers cannot write it.
          certificate: () =>
            getVerifiedCertificate(
              (request as { cf?: { tlsClientAuth?: TlsClientAuth } }).cf?.tlsClientAuth,
            ),
          waitUntil,
        })
    // Cloudflare silently ignores an override that it cannot apply, so `deploy` needs a confirmation.
    const asked = request.headers.get(VERSION_OVERRIDE_HEADER)
    const version = asked && textAt(env, 'COUNTERSIGN_VERSION', 'id')
    if (version && asked.includes(version)) response.headers.set(VERSION_HEADER, version)
    return response
  },
}

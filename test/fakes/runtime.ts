import { formatWithIndex } from '#cli/common/build/embed.ts'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createApp, type Phases } from '#functions/app.ts'
import type { App } from '#functions/middleware/http.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'
import { createValidateApp } from '#functions/validate.ts'
import type { Phase } from '#shared/admission/response.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { parseDeployment } from '#shared/deployment/embedded.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { FetchPort } from '#shared/ports.ts'

/** The environment that the functions run in. */
export interface Surroundings {
  env: Record<string, string>
  /** Handles all their outbound requests. */
  fetch: FetchPort
  tls: DevCertificates
}

/** Both functions, running behind TLS. */
export interface Functions {
  origins: Readonly<Record<Phase, string>>
  /**
   * Their log lines, once `isAwaited` holds or no more can come. Lines may lag behind responses.
   */
  logged(isAwaited: (lines: readonly string[]) => boolean): Promise<readonly string[]>
  close(): Promise<void>
}

/** A way to run a deployment, so that the same cases are played on the sources and on what is built from them. */
export interface Runtime {
  /** The clock of its functions, epoch milliseconds. */
  now: () => number
  start(deployment: Deployment, surroundings: Surroundings): Promise<Functions>
}

/** The modules of the source tree in this process, with a clock that stands still. */
export const SOURCES: Runtime = {
  now: () => Date.parse('2026-03-01T12:00:00Z'),
  async start(given, { env, fetch, tls }) {
    // Round-trip through the serialised form that function bundles embed.
    const deployment = parseDeployment(await formatWithIndex(given))
    const lines: string[] = []
    const platform: Platform = {
      env,
      fetch,
      now: SOURCES.now,
      log: (record) => lines.push(JSON.stringify(record)),
      hash: nodeHash,
      maxBodyBytes: MAX_BODY_BYTES,
    }
    // Events are logged after the answer, and the Node server does not keep track of that work.
    const pending: Promise<void>[] = []
    const waitUntil = (work: Promise<void>) => pending.push(work)
    const serve = (phases: Phases) => {
      const app = createApp(deployment, platform, phases)
      const tracked: App = {
        fetch: (request, bindings) => app.fetch(request, { ...bindings, waitUntil }),
      }
      return startNodeServer({ app: tracked, tls, host: '127.0.0.1' })
    }
    const [mutate, validate] = await Promise.all([
      serve({ mutate: createMutateApp }),
      serve({ validate: createValidateApp }),
    ])
    return {
      origins: {
        mutate: `https://127.0.0.1:${mutate.port}`,
        validate: `https://127.0.0.1:${validate.port}`,
      },
      logged: async () => {
        await Promise.all(pending)
        return lines
      },
      close: async () => {
        await Promise.all([mutate.close(), validate.close()])
      },
    }
  },
}

import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { FetchPort } from '#shared/ports.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import type { Json } from '#test/fakes/sigstore.ts'
import { START } from '#test/fakes/world.ts'
import { readJson } from './mutate.ts'
import { toBytes } from './target.ts'

/** The webhooks, in the order in which the API server calls them. */
const MUTATING = ['mpol/mutate', 'ivpol/mutate']
const VALIDATING = ['vpol/validate', 'ivpol/validate']

/** The code of an internal error, its public message, and the text of one that has got another code. */
const INTERNAL = /\bINTERNAL\b|failed internally|\b(Type|Range|Reference|Syntax|URI)Error\b/

/** Deploys the documents with the config of a new project. */
export function deploy(documents: readonly object[], cluster: object = {}): Promise<Deployment> {
  return deploymentOf(documents, {}, cluster)
}

/** Starts the functions without anything in their caches. A call throws if it meets an internal error. */
export function startFunctions(deployment: Deployment, fetch: FetchPort) {
  const lines: unknown[] = []
  const log = (line: unknown) => void lines.push(line)
  const platform = { env: ENV, now: () => START, hash: nodeHash, maxBodyBytes: MAX_BODY_BYTES }
  const app = createApp(deployment, { ...platform, log, fetch }, ALL_PHASES)

  /** Undefined if the review could not be read. */
  async function call(webhook: string, review: Buffer): Promise<Json> {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' } }
    const url = `/v1/prod/${TOKEN}/${webhook}?timeout=30s`
    const answer = await ask(app, url, { ...init, body: new Uint8Array(review) })
    const text = await answer.text()
    const said = `${text} ${JSON.stringify(lines.splice(0))}`
    if (![200, 400].includes(answer.status) || INTERNAL.test(said))
      throw new Error(`${webhook} answered ${answer.status}: ${said}`)
    return answer.ok ? JSON.parse(text).response : undefined
  }

  return {
    /** Returns the review with the patches. A denial is ignored, as validate may not rely on it. */
    async mutate(sent: Uint8Array): Promise<Buffer> {
      let review: Buffer = Buffer.from(sent)
      for (const webhook of MUTATING) {
        const patch = (await call(webhook, review))?.patch
        if (patch === undefined) continue
        const json = readJson(review)
        json.request.object = applyPatch(
          json.request.object,
          readJson(Buffer.from(patch, 'base64')),
        )
        review = toBytes(json)
      }
      return review
    },
    /** Returns the request if it is admitted. */
    async validate(sent: Uint8Array): Promise<Json> {
      const review = Buffer.from(sent)
      const responses = await Promise.all(VALIDATING.map((webhook) => call(webhook, review)))
      return responses.every((each) => each?.allowed) ? readJson(review).request : undefined
    },
  }
}

import { expect } from 'vitest'
import { createChain } from '#cli/emulators/apiserver/server.ts'
import { toChainRequest } from '#cli/http/submission.ts'
import { toReview } from '#shared/admission/response.ts'
import { parseReview } from '#shared/admission/review.ts'
import { stringAt } from '#shared/json/fields.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { NAME_ALPHABET } from '#shared/policy/generated-name.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { callFor, podWith, policyText, START } from '#test/fakes/world.ts'
import { world } from './setup.ts'

export const NAME = "object.metadata.?name.orValue('')"

const toConditions = (expressions: string[]) =>
  expressions.map((expression, at) => ({ name: `c${at}`, expression }))

export const when = (...expressions: string[]) =>
  policyText(world.keys, {
    spec: `  matchConditions: ${JSON.stringify(toConditions(expressions))}`,
  })

export const exempting = (expression: string) =>
  JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'by-name', namespace: 'shop' },
    spec: {
      policyRefs: [{ name: 'signed', kind: 'ImageValidatingPolicy' }],
      matchConditions: toConditions([expression]),
    },
  })

/** Puts the generated webhooks of these documents into the model of the API server. */
export async function install(texts: string[], onMissing: 'verify' | 'deny' = 'verify') {
  const engine = await world.engine(texts, { outcomes: { onMissing, lifetimeMs: SEAL_TTL_MS } })
  const target = { kind: 'url', base: 'https://admission.example.com' } as const
  const generated = await generateWebhooks(await world.load(texts), { target, onMissing })
  expect(generated.errors).toEqual([])
  const chain = await createChain(JSON.parse(JSON.stringify(generated.configurations)))

  /** Creates a Pod whose generated suffix is five times `letter`. */
  return async (image: string, generateName: string, letter = 'q') => {
    const phases = new Set<string>()
    const answer: WebhookClient = async (call) => {
      phases.add(call.phase)
      const request = parseReview(call.review!)
      const policies = new URL(call.url).pathname.split('/').slice(3)
      const decision = await engine[call.phase](request, callFor({ policies }))
      const body = JSON.stringify(toReview(request.uid, decision, call.phase))
      return scriptedReply({ http: { body } }, call)
    }
    const object = podWith([image], { generateName, namespace: 'shop' })
    const request = toChainRequest({ operation: 'CREATE', object }, chain.cluster.catalog)
    const random = () => (NAME_ALPHABET.indexOf(letter) + 0.5) / NAME_ALPHABET.length
    const result = await chain.admit(request, { answer, startedAt: START, random })
    if (result.verdict !== 'admitted') return { said: result.status.message, phases: [...phases] }
    expect(stringAt(result.object, 'metadata', 'name')).toBe(
      generateName.slice(0, 58) + letter.repeat(5),
    )
    return { said: listImages(result.object!).join(), phases: [...phases] }
  }
}

import { createChain } from '#cli/emulators/apiserver/server.ts'
import { type Submission, toChainRequest } from '#cli/http/submission.ts'
import type { Phase } from '#shared/admission/response.ts'
import { objectAt, objectsAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import type { Random } from '#test/generator/random.ts'
import type { Supply } from './installation.ts'
import { FAILURES, type Neighbour, otherPolicy, otherWebhook } from './neighbours.ts'
import { imagesIn, KINDS } from './objects.ts'

/** Countersign among other webhooks and policies. */
export interface GeneratedCluster {
  description: string
  /** The kind of the objects that live in it. */
  kind: string
  /** Nothing in it gives a reason to refuse signed images. */
  isCalm: boolean
  /** Of Countersign's webhooks, those of the phase `down` fail. */
  submit(submission: Submission, down?: Phase): Promise<Submitted>
}

interface Submitted extends ChainResult {
  /** A neighbour replaced an image after the last call of mutate. */
  isOverruled: boolean
}

/** A reference by tag or with its digest, mostly of a signed image. */
export function drawImage(random: Random, { signed, unsigned }: Supply): string {
  const { tagged, pinned } = random.pick(random.chance(0.7) ? signed : unsigned)
  return random.pick([tagged, pinned])
}

export function isSigned(image: string, { signed }: Supply): boolean {
  return signed.some(({ tagged, pinned }) => image === tagged || image === pinned)
}

export async function drawCluster(
  random: Random,
  supply: Supply,
  isValidated: boolean,
): Promise<GeneratedCluster> {
  const ours = random.pick(supply.installations)
  const { onMissing, isSplit } = ours
  const kind = random.chance(0.5) ? 'Pod' : random.pick(Object.keys(KINDS))
  let stolen: JsonObject = {}
  const means = () => ({ image: drawImage(random, supply), stolen: () => stolen })
  const neighbours = [
    ...random.several(1, () => otherPolicy(random, kind, means())),
    ...['a0', 'a1', 'z0', 'z1']
      .filter(() => random.chance(0.4))
      .map((place) => otherWebhook(random, place, means())),
  ]
  // What an operator may have done to the generated mutating webhooks.
  const edits = {
    ...(random.chance(0.25) && { reinvocationPolicy: 'Never' }),
    ...(random.chance(0.25) && { failurePolicy: 'Ignore' }),
  }
  const webhooks = objectsAt(ours.mutating, 'webhooks').map((each) => ({ ...each, ...edits }))
  const chain = await createChain([
    { ...ours.mutating, webhooks },
    ...(isValidated ? [ours.validating] : []),
    ...neighbours.flatMap(({ objects }) => objects),
  ])
  const isHarmless = ({ name, effect, image }: Neighbour) => {
    if (effect !== 'image')
      return effect === 'none' || (effect === 'seal' && onMissing === 'verify')
    // A later webhook that insists on its image has the last word, and mutate never sees that.
    return isSigned(image, supply) && !edits.reinvocationPolicy && !/^z\d\.swap/.test(name)
  }
  return {
    description: JSON.stringify({
      onMissing,
      isSplit,
      ...edits,
      neighbours: neighbours.map(({ name }) => name),
    }),
    kind,
    isCalm: neighbours.every(isHarmless),
    async submit(submission, down) {
      let shown: JsonObject | undefined
      const answer: WebhookClient = async (call) => {
        const other = neighbours.find(({ name }) => name === call.webhook)
        if (other?.reply) return other.reply(call)
        if (call.phase === 'mutate') shown = objectAt(call.review, 'request', 'object')
        if (call.phase !== down) return ours.answer(call)
        return scriptedReply(random.pick(Object.values(FAILURES)), call)
      }
      const ports = { answer, startedAt: supply.world.clock.now, random: () => random.next() }
      const result = await chain.admit(toChainRequest(submission, chain.cluster.catalog), ports)
      if (result.verdict === 'admitted') stolen = objectAt(result.object, 'metadata', 'annotations')
      const isOverruled = shown !== undefined && listTags(shown) !== listTags(result.object ?? {})
      return { ...result, isOverruled }
    },
  }
}

function listTags(object: JsonObject): string {
  return imagesIn(object)
    .map((image) => image.replace(/@.*/, ''))
    .join()
}

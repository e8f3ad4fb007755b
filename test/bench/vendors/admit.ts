import { applyPatch } from '#shared/admission/patch.ts'
import type { Phase } from '#shared/admission/response.ts'
import type { JsonObject } from '#shared/json.ts'
import { createEvent, createPod, type Webhooks } from '../cold-pod/admit.ts'
import type { TaggedImage } from '../peers/images.ts'
import type { Send } from './warm.ts'

/** No policy names a signer of it. It has a digest, so its registry is never called. */
const STRANGER = `registry.test/stranger/tool@sha256:${'5'.repeat(64)}`

/** Functions that run, and the webhooks that call them. */
export interface Running {
  name: string
  webhooks: Webhooks
  send: Send
}

interface Response {
  allowed: boolean
  patch?: string
  warnings?: string[]
  status?: { message: string }
}

interface StoredPod {
  metadata: { annotations?: object }
  spec: { containers: { image: string }[] }
}

/** Sends Pods through both phases. Throws unless each is pinned, and admitted without a warning. */
export async function admitWarm(running: Running, { tag, digest }: TaggedImage, count: number) {
  const { responses, pods, cpuMs } = await sendPods(running, tag, count)
  const wrong = responses.find(({ allowed, warnings }) => !allowed || warnings)
  if (wrong !== undefined)
    throw new Error(`The Pod was not admitted with ${running.name}: ${JSON.stringify(wrong)}`)
  if (pods.some(({ spec }) => spec.containers[0]?.image !== `${tag}@${digest}`))
    throw new Error(`The Pod was not pinned with ${running.name}`)
  return { annotations: pods[0]?.metadata.annotations, cpuMs: cpuMs / count }
}

/** Throws unless default deny denies an image that has no known signer. */
export async function assertStrangerDenied(running: Running): Promise<void> {
  const last = (await sendPods(running, STRANGER, 1)).responses.at(-1)
  if (last?.allowed === false && last.status?.message.includes('default-deny')) return
  throw new Error(`A stranger's image was not denied with ${running.name}: ${JSON.stringify(last)}`)
}

async function sendPods({ webhooks, send }: Running, image: string, count: number) {
  const call = async (phase: Phase, objects: readonly JsonObject[]) => {
    const events = objects.map((object) => createEvent(webhooks[phase].path, object))
    const { bodies, cpuMs } = await send(phase, events)
    return { responses: bodies.map(readResponse), cpuMs }
  }
  const pod = createPod(image)
  const mutated = await call('mutate', Array(count).fill(pod))
  const pods = mutated.responses.map(({ patch }) =>
    patch === undefined
      ? pod
      : applyPatch(pod, JSON.parse(Buffer.from(patch, 'base64').toString())),
  )
  const validated = await call('validate', pods)
  return {
    responses: [...mutated.responses, ...validated.responses],
    pods: pods as unknown as StoredPod[],
    cpuMs: mutated.cpuMs + validated.cpuMs,
  }
}

function readResponse(body: string): Response {
  const response = body.startsWith('{') ? JSON.parse(body).response : undefined
  if (response === undefined) throw new Error(`The answer is no AdmissionReview: ${body}`)
  return response
}

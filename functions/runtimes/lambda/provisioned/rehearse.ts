import type { Platform } from '#functions/adapters/ports.ts'
import type { Phases } from '#functions/app.ts'
import type { Reply } from '#functions/middleware/http.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { JsonObject } from '#shared/json.ts'
import { type CompiledPolicy, isImagePolicy } from '#shared/policy/types.ts'
import { listSamples } from '../../preload.ts'
import { createThrowaway } from '../../warm-up.ts'
import { createStandIns, IMAGES } from './stand-ins.ts'

const KEY = 'awskms:///arn:aws:kms:us-east-1:000000000000:alias/warm-up'

/** V8 compiles a function to machine code only after several calls. A hundred gain no more. */
const ROUNDS = 10

/**
 * Has throwaway apps verify, pin, seal and admit the Pod of a ReplicaSet, so that V8 has compiled
 * the code of a first review. Returns the last reply, or undefined without a policy for images.
 */
export async function rehearse(
  deployment: Deployment,
  platform: Platform,
  phases: Phases,
): Promise<Reply | undefined> {
  const policy = listSamples(deployment).find(
    (each) => isImagePolicy(each) && each.attestors.length > 0 && !each.autogen && !each.namespace,
  )
  if (policy === undefined) return undefined
  const own = { config: deployment.config, hash: deployment.hash, policies: [trustStandIn(policy)] }
  const standIns = createStandIns()
  let reply: Reply | undefined
  for (let round = 0; round < ROUNDS; round++) {
    const pod = createPod(IMAGES[round % IMAGES.length] ?? '')
    // Each round has an app of its own, whose caches are as empty as those of a first review.
    // Validate needs a mutate too, for the seal.
    const review = createThrowaway(own, platform, { mutate: createMutateApp, ...phases }, standIns)
    reply = await review('ivpol/mutate?timeout=10s', pod)
    if (phases.validate) reply = await review('ivpol/validate?timeout=10s', toPatched(pod, reply))
  }
  return reply
}

/** The policy with its own expressions, for the stand-ins' images and key, in every namespace. */
function trustStandIn(policy: CompiledPolicy): CompiledPolicy {
  const { credentials: _, ...rest } = policy
  const { resourceRules } = policy.matchConstraints
  return {
    ...rest,
    matchConstraints: { resourceRules, excludeResourceRules: [] },
    matchImageReferences: [{ glob: '*' }],
    attestors: policy.attestors.map(({ name }) => ({
      kind: 'cosign-key',
      name,
      hash: name,
      key: { kms: KEY },
    })),
  }
}

function createPod(image: string): JsonObject {
  const owner = {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    name: 'app',
    uid: 'app',
    controller: true,
  }
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { generateName: 'app-', labels: { app: 'app' }, ownerReferences: [owner] },
    spec: { containers: [{ name: 'app', image }] },
  }
}

function toPatched(pod: JsonObject, { body }: Reply): JsonObject {
  const patch = JSON.parse(body).response?.patch
  return patch ? applyPatch(pod, JSON.parse(Buffer.from(patch, 'base64').toString())) : pod
}

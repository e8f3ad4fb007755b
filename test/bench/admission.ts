import { nodeHash } from '#functions/adapters/hash-node.ts'
import { toLambdaHandler } from '#functions/runtimes/lambda/handler.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { sha256, toHex, utf8 } from '#shared/bytes.ts'
import type { Engine } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { sealContext } from '#shared/seal/context.ts'
import { secretKeyRing } from '#shared/seal/keyring.ts'
import { openSeal, sealOutcomes } from '#shared/seal/seal.ts'
import { appWithEngine } from '#test/fakes/app.ts'
import {
  callFor,
  createWorld,
  patched,
  podWith,
  policyText,
  requestFor,
  type World,
} from '#test/fakes/world.ts'
import { type Bench, measure, type Row } from './measure.ts'

const SIZES = [1, 3, 30]

/**
 * Benchmarks both phases in the engine, and validate through the Lambda handler. The baseline
 * parses and serialises the same review.
 */
export async function admissionRows(): Promise<Row[]> {
  const world = await createWorld()
  try {
    const policies = [policyText(world.keys)]
    const engine = await world.engine(policies)
    const images = await Promise.all(
      Array.from({ length: 30 }, (_, i) => world.push(`bench/app-${i}`, ['release'])),
    )
    const objects = new Map<number, { tagged: JsonObject; sealed: JsonObject }>()
    for (const size of SIZES) {
      const tagged = podWith(images.slice(0, size).map((image) => image.tagged))
      const decision = await engine.mutate(requestFor(tagged), callFor())
      objects.set(size, { tagged, sealed: patched(tagged, decision) })
    }
    const sealed = (size: number) => objects.get(size)?.sealed ?? {}
    const text = reviewText(requestFor(sealed(3)))
    const baseline: Bench = {
      name: 'baseline: read and write a 3-container review as JSON',
      run: () => JSON.stringify(JSON.parse(text)),
      runs: 2000,
    }
    const benches: Bench[] = []
    for (const size of SIZES) {
      const fresh = await world.engine(policies)
      benches.push(
        validateBench(`engine: validate, covering seal, ${size} containers`, fresh, sealed(size)),
      )
    }
    const wholeApp = await appBench(engine, sealed(3))
    benches.push(wholeApp)
    const pinned = podWith(images.slice(0, 3).map((image) => image.pinned))
    benches.push(mutateBench('engine: mutate, 3 pinned containers, cached', engine, pinned))
    const { tagged } = objects.get(3) ?? { tagged: {} }
    benches.push(mutateBench('engine: mutate, 3 tags, signatures cached', engine, tagged, 50))
    benches.push({
      name: 'engine: mutate, 3 tags, nothing cached',
      run: async () => (await world.engine(policies)).mutate(requestFor(tagged), callFor()),
      runs: 10,
      note: () => 'with an in-process registry over loopback; includes compiling the policy',
    })
    benches.push(...(await webhookBenches(world, pinned)))
    benches.push(...(await sealBenches(sealed(3))))
    return await measure(baseline, benches)
  } finally {
    await world.close()
  }
}

function reviewText(request: AdmissionRequest): string {
  return JSON.stringify({ apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview', request })
}

function validateBench(name: string, engine: Engine, object: JsonObject): Bench {
  const request = requestFor(object)
  let record: Readonly<Record<string, unknown>> = {}
  return {
    name,
    run: async () => {
      const decision = await engine.validate(request, callFor())
      if (!decision.allowed) throw new Error(decision.status?.message)
      record = decision.record
    },
    note: () => `calls ${JSON.stringify(record.calls)}`,
  }
}

function mutateBench(name: string, engine: Engine, object: JsonObject, runs = 200): Bench {
  let record: Readonly<Record<string, unknown>> = {}
  return {
    name,
    runs,
    run: async () => {
      record = (await engine.mutate(requestFor(object), callFor())).record
    },
    note: () => `calls ${JSON.stringify(record.calls)}`,
  }
}

/** What further calls for one request cost, and what policies cost that are about other things. */
async function webhookBenches(world: World, pod: JsonObject): Promise<Bench[]> {
  const policy = (name: string, spec = '') => policyText(world.keys, { name, spec })
  const others = Array.from({ length: 6 }, (_, i) => [
    policy(`label-${i}`, `    objectSelector: {matchLabels: {team: t${i}}}`),
    policy(
      `user-${i}`,
      `  matchConditions: [{name: c, expression: "request.namespace == 'n${i}'"}]`,
    ),
    policy(`host-${i}`, `  matchImageReferences: [{glob: "r${i}.example.com/*"}]`),
  ]).flat()
  const second = policy('second', '  matchImageReferences: [{glob: "*/bench/*"}]')
  const engine = await world.engine([policy('first'), second, ...others])
  const through = (policies: string[]): Engine => ({
    ...engine,
    mutate: (request, call) => engine.mutate(request, { ...call, policies }),
  })
  const sealed = patched(pod, await through(['first']).mutate(requestFor(pod), callFor()))
  return [
    mutateBench('engine: mutate, 3 pinned, reinvoked', through(['first']), sealed),
    mutateBench('engine: mutate, 3 pinned, second webhook', through(['second']), sealed),
    mutateBench('engine: mutate, 3 pinned, 2 of 20 policies', engine, pod),
  ]
}

async function appBench(engine: Engine, object: JsonObject): Promise<Bench> {
  const token = 'a'.repeat(32)
  const clusters = [{ name: 'prod', tokens: [toHex(await sha256(utf8(token)))], timeouts: {} }]
  // The app reads nothing else of a deployment.
  const deployment = { config: { clusters }, policies: [], hash: 'bench' } as unknown as Parameters<
    typeof appWithEngine
  >[0]['deployment']
  const app = appWithEngine({
    deployment,
    engine,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
    now: Date.now,
    log: () => undefined,
  })
  const body = reviewText(requestFor(object))
  const handler = toLambdaHandler(app)
  const event = {
    version: '2.0',
    rawPath: `/v1/prod/${token}/ivpol/validate`,
    rawQueryString: 'timeout=5s',
    headers: { 'content-type': 'application/json' },
    requestContext: { stage: '$default', http: { method: 'POST', sourceIp: '203.0.113.1' } },
    body,
  }
  return {
    name: 'Lambda handler: validate, seal, 3 containers',
    run: async () => {
      const { statusCode } = await handler(event, {})
      if (statusCode !== 200) throw new Error(`answered ${statusCode}`)
    },
    note: () => `body ${body.length} bytes; token, JSON, review, seal, CEL, answer, log record`,
  }
}

async function sealBenches(object: JsonObject): Promise<Bench[]> {
  const ring = secretKeyRing([{ kid: 'bench', secret: new Uint8Array(32).fill(7) }], nodeHash)
  const { signal } = new AbortController()
  const key = await ring.current(0, signal)
  const context = sealContext(requestFor(object), 'prod')
  const image = `registry.example.com/app:1@sha256:${'a'.repeat(64)}`
  const facts = Array.from({ length: 3 }, (_, i) => ({
    policy: 'signed',
    policyHash: 'b'.repeat(64),
    function: 'verifyImageSignatures',
    image: image.replace('app', `app-${i}`),
    digest: `sha256:${'a'.repeat(64)}`,
    attestor: 'release',
  }))
  const outcomes = { policies: [{ policy: 'signed', policyHash: 'b'.repeat(64) }], facts }
  const seal = sealOutcomes(outcomes, context, key, 0, 120_000)
  return [
    {
      name: 'seal: make, 3 facts',
      run: () => sealOutcomes(outcomes, context, key, 0, 120_000),
      note: () => `${seal.length} characters`,
    },
    { name: 'seal: open, 3 facts', run: () => openSeal(seal, context, ring, 0, signal) },
  ]
}

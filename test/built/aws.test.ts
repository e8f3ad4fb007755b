import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, vi } from 'vitest'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import type { FetchPort } from '#shared/ports.ts'
import { pod, review } from '#test/fakes/review.ts'
import { checkSignature } from '#test/fakes/sigv4-check.ts'
import {
  bundleOf,
  configWith,
  deploymentOf,
  forbids,
  newKey,
  SEAL,
  TOKEN,
} from '#test/functions/policy-bundle/setup.ts'
import { testVariants } from '#test/runner/variants.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { PLATFORMS } from './platforms.ts'

const REGISTRY = '111122223333.dkr.ecr.eu-central-1.amazonaws.com'
const SERVICES: Readonly<Record<string, string>> = {
  'policies.s3-fips.eu-central-1.amazonaws.com': 's3',
  'api.ecr-fips.eu-central-1.amazonaws.com': 'ecr',
  'events-fips.eu-central-1.amazonaws.com': 'events',
}
const KEYS = { accessKeyId: 'test', secretAccessKey: 'test' }
const KEY = newKey()
const config = configWith(
  { s3: 's3://policies/prod(1).json' },
  KEY,
  {},
  {
    registries: { credentials: [{ provider: 'amazon' }] },
    events: { sinks: [{ kind: 'eventbridge', bus: 'audit' }] },
  },
)

/** AWS and one registry of ECR. Records each service that got a request with a valid signature. */
function awsWith(object: () => Response) {
  const calls = new Set<string>()
  const fetch: FetchPort = async (url, { method = 'GET', headers = {}, body }) => {
    const { host, pathname, search } = new URL(url)
    if (host === REGISTRY) {
      if (headers.authorization === `Basic ${btoa('AWS:token')}`) calls.add('registry')
      return new Response(null, { status: 401, headers: { 'www-authenticate': 'Basic' } })
    }
    const service = SERVICES[host] ?? host
    const text = await new Response(body).text()
    const request = { method, host, path: pathname + search, headers, body: text }
    const signed = checkSignature(request, KEYS, { service, now: Date.now() })
    if ('error' in signed) return Response.json({ __type: signed.error }, { status: 400 })
    calls.add(service)
    if (service === 's3') return object()
    const token = { authorizationToken: btoa('AWS:token'), expiresAt: Date.now() / 1000 + 43_200 }
    return Response.json(service === 'ecr' ? { authorizationData: [token] } : { Entries: [{}] })
  }
  return { fetch, calls }
}

testVariants(Object.entries(PLATFORMS))(
  '%s calls the FIPS endpoints of S3, ECR and EventBridge, and reports an error of S3',
  async (_, platform) => {
    const outDir = await mkdtemp(path.join(tmpdir(), 'countersign-aws-'))
    onTestFinished(() => rm(outDir, { recursive: true }))
    // The bundle is looked for with nearly every review, so that the test does not wait a minute.
    const eager = { ...config, policyBundle: { ...config.policyBundle!, refreshSeconds: 0.01 } }
    const deployment = await deploymentOf([forbids('built')], eager)
    await bundleFunctions({ deployment, outDir, names: platform.bundles })
    // Only the policy in S3 pins digests, for which it asks the registry.
    const stored = await deploymentOf([policyDocument()], eager)
    const file = await bundleOf(stored, KEY, { issuedAt: Date.now() })
    let object = () => new Response(file)
    const { fetch, calls } = awsWith(() => object())
    const env = { SEAL, AWS_REGION: 'eu-central-1', AWS_USE_FIPS_ENDPOINT: 'true' }
    const running = await platform.run(outDir, { env, fetch })
    onTestFinished(async () => void (await Promise.all(running.parts.map((part) => part.close()))))
    const reviewUntil = (check: () => void) =>
      vi.waitFor(async () => {
        for (const phase of ['mutate', 'validate'] as const) {
          const response = await globalThis.fetch(
            `${running.urls[phase]}/v1/prod/${TOKEN}/ivpol/${phase}`,
            {
              method: 'POST',
              headers: { 'content-type': 'application/json' },
              body: JSON.stringify(review({ object: pod(`${REGISTRY}/web:1`) })),
            },
          )
          await response.text()
        }
        check()
      }, 60_000)

    await reviewUntil(() => expect([...calls].sort()).toEqual(['ecr', 'events', 'registry', 's3']))
    object = () => new Response('<Error><Code>AccessDenied</Code></Error>', { status: 403 })
    await reviewUntil(() =>
      expect(running.lines().join('\n')).toContain('s3://policies/prod(1).json: answered 403'),
    )
  },
)

import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createTestClients, NO_FETCH } from '#cli/common/local/clients.ts'
import { createAwsSigner, NOT_REVOKED_TTL_MS } from '#functions/adapters/aws/signer.ts'
import type { Engine } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { FACT_TTL_MS } from '#shared/limits/cache.ts'
import { countersign } from '#test/cli/harness.ts'
import {
  ACCOUNT,
  AWS_ROOT,
  bySigner,
  JOB,
  JOB_ATTRIBUTE,
  notaryPolicy,
  PROFILE,
  VERSION,
} from '#test/fakes/aws-signer.ts'
import { pemOf } from '#test/fakes/pki.ts'
import { callFor, podWith, requestFor, said } from '#test/fakes/world.ts'
import { OUTAGE, push, signer, useSigner, world } from './aws-signer-setup.ts'
import {
  arrange,
  createSignerEngine,
  createSignerLive,
  SHARED_CA,
  SIGNER_CASES,
  toPolicy,
} from './signer-cases.ts'

useSigner()

/** The whole denial, with the reasons that its causes give. */
async function validate(engine: Engine, image: string, annotations: JsonObject = {}) {
  const pod = podWith([image], { name: 'web', namespace: 'shop', annotations })
  const decision = await engine.validate(requestFor(pod), callFor())
  const causes = decision.status?.details?.causes?.map(({ message }) => message) ?? []
  return [said(decision), ...causes].join(' | ')
}

const annotated = (mode: string) => ({ annotations: { 'countersign.dev/notary-revocation': mode } })

test.each(SIGNER_CASES)('$name: $says', async (row) => {
  arrange(signer, row)
  const engine = await createSignerEngine(world, signer, toPolicy(row))
  const answer = await validate(engine, await push(row.envelope ?? bySigner()))
  expect(answer).toContain(row.says)
  const isInconclusive = row.failure || row.isUnsupported
  expect(answer).toMatch(
    isInconclusive ? /^Policy signed error/ : /^(admitted$|Policy signed failed)/,
  )
  expect(answer).not.toContain('Credential=')
  expect(signer.requests.length > 0).toBe(row.asks ?? false)
})

test('an unsupported signature under another signing profile is rejected', async () => {
  const row = SIGNER_CASES.find(({ isUnsupported }) => isUnsupported)!
  const policy = toPolicy({ ...row, identities: [`${PROFILE}_other`] })
  const engine = await createSignerEngine(world, signer, policy)
  expect(await validate(engine, await push(row.envelope!))).toMatch(/^Policy signed failed/)
})

describe('revocation', () => {
  test("the trusted profile's region is asked, whichever region the job names", async () => {
    const image = await push(bySigner({ [JOB_ATTRIBUTE]: JOB.replace('eu-west-1', 'us-east-1') }))
    expect(await validate(await createSignerEngine(world, signer), image)).toBe('admitted')
    expect(signer.requests.map(({ region }) => region)).toEqual(['eu-west-1'])
  })

  test.each([
    ['eu-west-1', {}, 'data-signer.eu-west-1.amazonaws.com'],
    [
      'us-gov-west-1',
      { AWS_USE_FIPS_ENDPOINT: 'true' },
      'data-signer-fips.us-gov-west-1.amazonaws.com',
    ],
  ])('in %s with %j the host is %s', async (region, more, host) => {
    const hosts: string[] = []
    const fetch = async (url: string) => {
      hosts.push(new URL(url).host)
      return Response.json({ revokedEntities: [] })
    }
    const ask = createAwsSigner(
      { env: { ...signer.env, AWS_ENDPOINT_URL_SIGNER_DATA: '', ...more }, fetch },
      Date.now,
    )
    const query = {
      region,
      profileVersionArn: VERSION,
      jobArn: JOB,
      signedAt: 0,
      certificateHashes: ['a'],
    }
    expect([await ask(query, new AbortController().signal), hosts]).toEqual([[], [host]])
  })

  test('an error is not cached, and a revocation counts once the verdict has expired', async () => {
    const [engine, image] = [await createSignerEngine(world, signer), await push(bySigner())]
    arrange(signer, { failure: OUTAGE })
    expect(await validate(engine, image)).toContain('revocation status is unknown')
    arrange(signer)
    expect(await validate(engine, image)).toBe('admitted')
    arrange(signer, { revoked: JOB })
    world.clock.now += FACT_TTL_MS
    expect(await validate(engine, image)).toContain('has revoked')
    world.clock.now += FACT_TTL_MS
    expect(await validate(engine, image)).toContain('has revoked')
    expect(signer.requests).toHaveLength(1)
  })

  test('policies share an answer for a short time, but never a verdict', async () => {
    const live = createSignerLive(world, signer)
    const image = await push(bySigner())
    const under = async (...identities: string[]) =>
      validate(await createSignerEngine(world, signer, { identities }, live), image)
    expect([await under(PROFILE), await under(VERSION)]).toEqual(['admitted', 'admitted'])
    expect(await under(`${PROFILE}2`)).toContain('is not a trusted identity')
    expect(signer.requests).toHaveLength(1)
    world.clock.now += NOT_REVOKED_TTL_MS
    arrange(signer, { revoked: JOB })
    expect(await under(PROFILE, VERSION)).toContain('has revoked')
  })

  test.each([{ revoked: JOB }, { failure: OUTAGE }])(
    'a second signature is enough after %j',
    async (first) => {
      arrange(signer, first)
      const image = await push(
        bySigner(),
        bySigner({ [JOB_ATTRIBUTE]: `${ACCOUNT}:/signing-jobs/second` }),
      )
      expect(await validate(await createSignerEngine(world, signer), image)).toBe('admitted')
    },
  )

  test.each([
    ['softfail', 'revocation status is unknown', 1],
    ['skip', 'admitted', 0],
  ])('an error under %s gives: %s', async (mode, says, calls) => {
    arrange(signer, { failure: OUTAGE })
    const engine = await createSignerEngine(world, signer, annotated(mode))
    expect(await validate(engine, await push(bySigner()))).toContain(says)
    expect(signer.requests).toHaveLength(calls)
  })

  test('offline, AWS Signer is not called and the image is not verified', async () => {
    const options = {
      fetch: NO_FETCH,
      env: signer.env,
      plainHttp: [],
      offline: true,
      now: Date.now,
    }
    const { verifier } = (await createTestClients(options)).live
    const engine = await createSignerEngine(
      world,
      signer,
      {},
      { ...createSignerLive(world, signer), verifier },
    )
    expect(await validate(engine, await push(bySigner()))).toContain(
      'offline: cannot contact AWS Signer',
    )
  })
})

test.each<[string, string[] | null, string, string]>([
  ["AWS's root with a profile", [PROFILE], pemOf(AWS_ROOT), 'admitted'],
  ["AWS's root without identities", null, pemOf(AWS_ROOT), 'all AWS customers share'],
  [
    "AWS's root behind another, for anybody",
    ['*'],
    pemOf(SHARED_CA) + pemOf(AWS_ROOT),
    'all AWS customers share',
  ],
  [
    'another CA with a profile',
    [PROFILE],
    pemOf(AWS_ROOT) + pemOf(SHARED_CA),
    'cannot vouch for a signing profile',
  ],
])('an expression that gives %s', async (_, identities, certs, says) => {
  const notary = { certs: { expression: 'object.metadata.annotations.certs' } }
  const engine = await createSignerEngine(world, signer, { identities, notary })
  expect(await validate(engine, await push(bySigner()), { certs })).toContain(says)
})

test('verify names the profile, and tells a revocation from an outage', async () => {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const file = path.join(folder, 'policy.yaml')
  await writeFile(file, JSON.stringify(notaryPolicy()))
  const image = await push(bySigner())
  const verify = (state = {}) => {
    arrange(signer, state)
    return countersign(['verify', image, '--policies', file, '--plain-http'], {
      env: { ...signer.env, DOCKER_CONFIG: folder },
    })
  }
  expect(await verify()).toMatchObject({ code: 0, out: expect.stringContaining(VERSION) })
  expect(await verify({ revoked: JOB })).toMatchObject({
    code: 1,
    out: expect.stringContaining('has revoked'),
  })
  expect(await verify({ failure: OUTAGE })).toMatchObject({
    code: 1,
    out: expect.stringContaining('signer:GetRevocationStatus'),
  })
})

import { describe, expect, test } from 'vitest'
import { checkDirectly } from '#functions/check/direct.ts'
import { CHECK_BURST, CHECK_INTERVAL_MS } from '#functions/check/rate-limit.ts'
import { listCheckResults } from '#shared/admission/dry-run/checks.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { objectAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { createCheckPod } from '#shared/tools/fleet/inspect/check/question.ts'
import { sampleRunningPods } from '#shared/tools/fleet/inspect/check/sample.ts'
import type { DryRunOutcome } from '#shared/tools/fleet/inspect/dry-run/send.ts'
import { askForVerdicts } from '#shared/tools/fleet/status/verdicts.ts'
import { review } from '#test/fakes/review.ts'
import { podWith } from '#test/fakes/world.ts'
import { dockerSecret, PASSWORD, serveTenants, TOKEN, USER } from '../pull-secrets-setup.ts'
import {
  createKms,
  images,
  inKms,
  KMS,
  pods,
  refuse,
  signed,
  useImages,
  validating,
  world,
} from './fixtures.ts'
import { listing, NAMESPACES, startFunctions } from './setup.ts'

useImages()

describe('what a check may use and conclude', () => {
  test.each([
    ['do not get the check', 0, /no check .* reached the functions.*: signed$/],
    ['have had too many checks', CHECK_BURST, /rate limit for checks.*: signed$/],
  ])('status only notes a wrong key if the functions %s', async (_, earlier, message) => {
    const { check, send, subject } = await startFunctions(world, { policies: [signed()] })
    for (let count = 0; count < earlier; count++) await check(pods('signed'))
    const client = new KubeClient(async (_path, { body }) => {
      const pod = JSON.parse(String(body))
      // Another webhook may remove the annotation.
      const { warnings } = await send(earlier > 0 ? pod : withMetadata(pod, { annotations: {} }))
      const warning = warnings
        .replaceAll('…', '')
        .split('\n')
        .map((each) => `299 - ${JSON.stringify(each)}`)
      return Response.json(pod, { headers: { warning: warning.join(', ') } })
    }, new AbortController().signal)
    const sample = await sampleRunningPods(
      { ...subject, client: listing(pods('other')), now: 0 },
      NAMESPACES,
    )
    const isOwn = () => true
    const group = {
      name: '',
      phase: 'validate' as const,
      webhooks: [],
      isOwnAnswer: isOwn,
      isOwnReport: isOwn,
      isOurWebhook: isOwn,
    }
    const outcome: DryRunOutcome = { group, result: 'answered', text: '', reports: [] }
    const { problems } = await askForVerdicts({ ...subject, client }, sample, [outcome])
    expect(problems).toMatchObject([
      { level: 'note', type: 'policy-not-tried', message: expect.stringMatching(message) },
    ])
  })

  test('no cache hides a lost right, and a failed check harms no review', async () => {
    const [rights, refusing] = [{ read: true }, { on: false }]
    const platform = { kms: createKms(rights), fetch: refuse('/v2/shop', refusing) }
    const { check, send, logs } = await startFunctions(world, {
      policies: [inKms()],
      config: KMS,
      platform,
    })
    const isAdmitted = async () => (await send(podWith([images.signed.pinned]))).allowed
    rights.read = false
    expect((await check(pods('signed'))).said).toEqual(['fail key-fails'])
    expect(new Set(logs.map(({ level, event, _aws }) => `${level} ${event} ${_aws}`))).toEqual(
      new Set(['info check undefined']),
    )
    rights.read = true
    expect(await isAdmitted()).toBe(true)
    rights.read = false
    refusing.on = true
    expect((await check(pods('signed'))).said).toEqual(['fail key-fails', 'fail registry-fails'])
    expect(await isAdmitted()).toBe(true)
  })

  test('past the rate limit nothing is called or concluded, until time has passed', async () => {
    const { check, app } = await startFunctions(world, { policies: [signed()] })
    for (let count = 0; count < CHECK_BURST; count++) await check(pods('signed'))
    world.registry.requests.length = 0
    const { findings, said } = await check(pods('other'))
    expect([said, findings.map(({ state }) => state), world.registry.requests]).toEqual([
      [],
      ['ok', 'not-tried', 'not-tried'],
      [],
    ])
    const send = (pod: JsonObject) => checkDirectly(app, { cluster: 'prod', pod })
    expect((await check(pods('other'), { send })).said).toEqual(['fail policy-rejects'])
    world.clock.now += 2 * CHECK_INTERVAL_MS
    expect((await check(pods('other'))).said).toEqual(['fail policy-rejects'])
  })

  test.each(['rejected', 'error'])(
    'the result %s proves nothing if the next Pod is past the limit',
    async (state) => {
      const platform = { fetch: refuse(state === 'error' ? '/v2/shop' : 'nothing') }
      const { check } = await startFunctions(world, { policies: [signed()], platform })
      for (let count = 2; count < CHECK_BURST; count++) await check(pods('signed'))
      const { problems } = await check(pods('unsigned', 'old', 'signed'))
      expect(problems.map(({ level }) => level)).toEqual([
        state === 'rejected' ? 'unknown' : 'note',
      ])
    },
  )

  test("a question uses its own namespace's pull secrets, and never those of another", async () => {
    const image = await world.push('private/app', ['release'])
    const auths = { [world.registry.host]: { username: USER, password: PASSWORD } }
    const { post, calls } = await serveTenants(world, {
      objects: [dockerSecret('a', 'login', auths)],
    })
    const own = podWith([image.pinned], { name: 'web', namespace: 'a' })
    const object = {
      ...own,
      spec: { ...objectAt(own, 'spec'), imagePullSecrets: [{ name: 'login' }] },
    }
    const asked = {
      name: 'a/web',
      namespace: { name: 'a', labels: {} },
      object,
      images: [image.pinned],
    }
    const askFrom = async (namespace: string) => {
      calls.length = 0
      const request = {
        name: DRY_RUN_POD,
        namespace,
        dryRun: true,
        object: createCheckPod(asked, namespace),
      }
      const { body } = await post(`prod/${TOKEN}/ivpol/mutate`, review(request))
      const results = listCheckResults(JSON.parse(body).response.warnings.join('\n'), () => true)
      return [
        results.find(({ type }) => type === 'policy')?.state,
        calls.some(({ user }) => user === USER),
      ]
    }
    expect([await askFrom('a'), await askFrom('b')]).toEqual([
      ['ok', true],
      ['error', false],
    ])
  })

  test('a policy that reads from outside is withheld for a Pod of another namespace', async () => {
    const { check, send } = await startFunctions(world, {
      policies: [validating("http.Get('https://cmdb.example.com/') != null")],
      config: { http: { allow: ['cmdb.example.com'] } },
      platform: { fetch: async () => Response.json({}) },
    })
    const onlyInDefault: typeof send = async (pod) =>
      stringAt(pod, 'metadata', 'namespace') === 'default'
        ? send(pod)
        : { allowed: false, message: 'forbidden', warnings: '' }
    const { findings, answers } = await check(pods('signed'), {
      send: onlyInDefault,
      fallback: 'default',
    })
    expect(findings).toMatchObject([{ name: 'vpol:rule', state: 'not-tried' }])
    expect(
      answers.flatMap(({ results }) => results).findLast(({ isRelayed }) => isRelayed)?.state,
    ).toBe('withheld')
  })

  test('a direct check of an unknown cluster gets no answer', async () => {
    const { check, app } = await startFunctions(world, { policies: [signed()] })
    const send = (pod: JsonObject) => checkDirectly(app, { cluster: 'other', pod })
    expect((await check([], { send })).answers).toMatchObject([{ allowed: false, results: [] }])
  })
})

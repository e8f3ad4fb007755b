import { chmod } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { createRefresher } from '#cli/commands/sync/refresh.ts'
import { readDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { ownedPod, serveObjects } from '#test/fakes/workloads.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { recorder } from '../harness.ts'
import { auth, FILE, LACKS_PASSWORD, type Setup, startRegistries } from './saved-logins.ts'
import type { SavedFiles } from './saved-project.ts'

const { locked, other, imageAt, IMAGE, LOGIN, DOCKER, createProject, listSent } =
  await startRegistries()

test.each<[string, string, RegExp]>([
  ['is rejected', 'ROBOT=robot\nPASSWORD=old\n', /`docker login` helps only if/],
  ['is missing', '', /then run `docker login`/],
])('verify gives advice that fits a login which %s', async (_, text, advice) => {
  const { run } = await createProject({ files: { 'secrets.env': text } })
  expect((await run(`verify ${IMAGE}`)).out).toMatch(advice)
})

describe.each([
  ['verify', `verify ${IMAGE}`, 1],
  ['audit', 'audit -f @pod.json', 2],
])('%s', (_, line, undecided) => {
  testVariants<[string, Setup]>(
    [
      ['takes the login from the file', {}],
      ['counts an empty variable as unset', { env: { PASSWORD: '' } }],
      [
        'prefers a variable that is set',
        {
          env: { PASSWORD: auth.password },
          files: { 'secrets.env': 'ROBOT=robot\nPASSWORD=old\n' },
        },
      ],
      [
        'does not read the file if the login is set',
        { env: { ROBOT: 'robot', PASSWORD: auth.password }, files: { 'secrets.env': 'not valid' } },
      ],
      [
        'takes the Docker config that a policy names',
        {
          registries: {
            credentials: [],
            secrets: [{ name: 'regcred', dockerConfigEnv: 'REGCRED' }],
          },
          spec: '  credentials: {secrets: [regcred]}',
          files: { 'secrets.env': `REGCRED='${DOCKER}'\n` },
        },
      ],
    ],
    oneIn(3),
  )('%s', async (_, setup) => {
    const { code, out, err } = await (await createProject(setup)).run(line)
    expect(code, out + err).toBe(0)
    expect(err).not.toContain('not set')
  })

  test.each<[string, Setup]>([
    ['another login', { registries: { credentials: [LOGIN, { dockerConfigEnv: 'ABSENT' }] } }],
    [
      "a key service's token",
      { config: { kms: { vault: { address: 'https://vault.shop.test', tokenEnv: 'VAULT' } } } },
    ],
  ])('uses the saved login although %s is missing', async (_, setup) => {
    expect(await (await createProject(setup)).run(line)).toMatchObject({ code: 0 })
  })

  test.each([
    ['the variable and the file', 'ROBOT=robot\n', LACKS_PASSWORD],
    ['a line that it refuses', 'ROBOT=robot\nPASSWORD=s3$ame\n', /PASSWORD .*secrets\.env: line 2/],
  ])("names %s, and falls back on Docker's login", async (_, text, message) => {
    const files = { 'secrets.env': text }
    const err = expect.stringMatching(message)
    const lacking = await (await createProject({ files })).run(line)
    expect([lacking, listSent()]).toMatchObject([{ code: undecided, err }, []])
    expect(lacking.out + lacking.err).not.toContain(auth.password)
    const withDocker = await createProject({ files: { ...files, '.docker/config.json': DOCKER } })
    expect(await withDocker.run(line)).toMatchObject({ code: 0, err })
  })

  test('does not send the sealing key as a password', async () => {
    const credentials = [{ ...LOGIN, passwordEnv: 'SEAL' }]
    const { code, err } = await (await createProject({ registries: { credentials } })).run(line)
    expect([code, listSent()]).toEqual([undecided, []])
    expect(err).toMatch(/variable SEAL is not set, and is not taken from \S+secrets\.env/)
  })
})

test("verify's result names the variable and the file", async () => {
  const { run } = await createProject({ files: { 'secrets.env': 'ROBOT=robot\n' } })
  expect(JSON.parse((await run(`verify ${IMAGE} -o json`)).out).reason).toMatch(LACKS_PASSWORD)
})

describe("scan and Docker's login", () => {
  const SCAN = 'scan @pod.json --verify-images'
  const NOTE = `${locked.host} is read with your Docker login`
  const docker = { '.docker/config.json': DOCKER }
  const set = { ROBOT: 'robot', PASSWORD: auth.password }
  const helped = {
    '.docker/config.json': '{"credsStore":"test"}',
    'docker-credential-test': `#!/bin/sh\necho '{"Username":"robot","Secret":"${auth.password}"}'\n`,
  }

  testVariants<[string, Setup, code: number, isNoted: boolean]>(
    [
      [
        'takes it if the config has none',
        { registries: { credentials: [] }, files: docker },
        0,
        true,
      ],
      ['takes it if a variable is not set', { files: docker }, 0, true],
      ['runs the credential helper', { registries: { credentials: [] }, files: helped }, 0, true],
      ["prefers the config's login", { env: set, files: docker }, 0, false],
      [
        'needs no valid Docker config',
        { env: set, files: { '.docker/config.json': '{' } },
        0,
        false,
      ],
      ['cannot tell without any login', { registries: { credentials: [] } }, 2, false],
    ],
    oneIn(3),
  )('%s', async (_, setup, code, isNoted) => {
    const { at, run } = await createProject(setup)
    if (setup.files === helped) await chmod(at('docker-credential-test'), 0o700)
    const ran = await run(SCAN)
    expect([ran.code, ran.err.includes(NOTE)], ran.out + ran.err).toEqual([code, isNoted])
    expect(/run\s+`docker\s+login`/.test(ran.out), ran.out).toBe(code === 2)
    expect(ran.out + ran.err).not.toContain(auth.password)
  })
})

describe('a refresh', () => {
  async function verifyEntries(setup: Setup, images = [IMAGE]) {
    const { file, env } = await createProject(setup)
    const { deployment } = await readDeployment(file)
    const cluster = deployment.config.clusters[0]!
    const { io } = recorder({ env })
    const pods = images.map((image, at) => ownedPod(`db-${at}`, [image]))
    const client = new KubeClient(serveObjects([storedNamespace('shop'), ...pods]), io.signal)
    const { lists } = await findVerifiedLists({ deployment, cluster, hash: nodeHash })
    const { verify } = createRefresher(io, { deployment, file, cluster, client }, false)
    return (await verify(lists)).entries.map(({ verdict }) => verdict)
  }
  const lacking = { 'secrets.env': 'ROBOT=robot\n' }
  const KEPT = { status: 'unavailable', message: expect.stringMatching(LACKS_PASSWORD) }
  const stranger = JSON.stringify({ auths: { [locked.host]: { ...auth, username: 'guest' } } })

  testVariants<[string, SavedFiles, object]>(
    [
      ['renews with the saved login', {}, { status: 'pass' }],
      ['keeps an entry without it', lacking, KEPT],
      [
        "renews with Docker's login",
        { ...lacking, '.docker/config.json': DOCKER },
        { status: 'pass' },
      ],
      ["keeps it if Docker's is refused", { ...lacking, '.docker/config.json': stranger }, KEPT],
      [
        'removes it if the saved login is refused',
        { 'secrets.env': `${FILE}ROBOT=guest\n` },
        { status: 'rejected' },
      ],
    ],
    oneIn(3),
  )('%s', async (_, files, verdict) => {
    expect(await verifyEntries({ files })).toMatchObject([verdict])
  })

  test("keeps an entry whose repository is hidden from Docker's login", async () => {
    const body = JSON.stringify({ errors: [{ code: 'NAME_UNKNOWN' }] })
    const headers = { 'content-type': 'application/json' }
    locked.failures.add({ kind: 'status', status: 404, body, headers }, { on: /\/v2\/api\// })
    const files = { ...lacking, '.docker/config.json': DOCKER }
    expect(await verifyEntries({ files })).toMatchObject([KEPT])
  })

  test('still removes what another registry refuses', async () => {
    const verdicts = await verifyEntries({ files: lacking }, [IMAGE, imageAt(other)])
    expect(verdicts).toMatchObject([KEPT, { status: 'rejected' }])
  })
})

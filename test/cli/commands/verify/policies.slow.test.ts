import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { keylessSigner, localSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { countersign } from '#test/cli/harness.ts'
import { pemOf as certificatePem, mint, mintRoot } from '#test/fakes/pki.ts'
import { ISSUER, SigstoreWorld, SUBJECT } from '#test/fakes/sigstore.ts'
import { SIGNATURE_SAYS, VERIFY_SAYS } from '#test/sentences/signatures.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { day, ours, theirs, VULN } from '#test/shared/signature/attestation/setup.ts'
import { keyPair, pemOf } from '#test/shared/signature/setup.ts'

const login = { username: 'ada', password: 'secret-word' }
const LOGIN = { REGISTRY_USER: login.username, REGISTRY_PASSWORD: login.password }
const sigstore = new SigstoreWorld()
const expired = mint({ issuer: mintRoot(), validity: [new Date(day(1)), new Date(day(2))] })

let folder: string
let registry: LocalRegistry

const SIGNED = 'images.containers.all(i, verifyImageSignatures(i, [attestors.ours]) > 0)'
const EITHER = SIGNED.replace('attestors.ours', 'attestors.ours, attestors.theirs')
const SCANNED =
  'images.containers.all(i, verifyAttestationSignatures(i, attestations.scan, variables.scanners) > 0)'
const CLEAN =
  'images.containers.all(i, extractPayload(i, attestations.scan).predicate.critical == 0)'

function policy(name: string, glob: string, expressions: readonly string[], more = {}): object {
  const attestor = (whose: string) => ({
    name: whose,
    cosign: {
      key: { data: pemOf(keyPair('P-256', whose).publicKey) },
      ctlog: { insecureIgnoreTlog: true },
    },
  })
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'ImageValidatingPolicy',
    metadata: { name },
    spec: {
      matchConstraints: {
        resourceRules: [
          { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
        ],
      },
      matchImageReferences: [{ glob: `${registry.host}/${glob}` }],
      attestors: [attestor('ours'), attestor('theirs')],
      attestations: [{ name: 'scan', intoto: { type: 'vuln' } }],
      variables: [{ name: 'scanners', expression: '[attestors.ours]' }],
      validations: expressions.map((expression) => ({
        expression,
        message: 'not as it should be',
      })),
      ...more,
    },
  }
}

/** `scans` are the numbers of critical findings, newest first. */
async function push(repository: string, signers: readonly Signer[], scans: readonly number[] = []) {
  const target = { url: registry.url, repository, login }
  const image = {
    descriptor: await pushImage(target, { text: repository, tag: '1' }),
    reference: repository,
  }
  await signImage(target, image, signers, 'dsse')
  for (const [age, critical] of scans.entries()) {
    const predicate = { critical, metadata: { scanFinishedOn: day(9 - age) } }
    await attest(target, image, ours, { predicateType: VULN, predicate, layout: 'dsse' })
  }
}

beforeAll(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  registry = await startRegistry({ auth: { kind: 'basic', ...login } })
  const files = {
    'policies/shop.json': policy('shop', 'shop/*', [SIGNED]),
    // It fails every Pod, and must not count for any image.
    'policies/pods.json': validatingDocument({ validations: [{ expression: 'false' }] }, 'shop'),
    'policies/team.json': policy('team', 'team/*', [SIGNED.replace('ours', 'theirs')]),
    'policies/revoked.json': policy('revoked', 'revoked/*', [
      SIGNED,
      SIGNED.replace('ours', 'theirs').replace('> 0', '== 0'),
    ]),
    'policies/either.json': policy('either', 'either/*', [EITHER]),
    'policies/both.json': policy('both', 'both/*', [EITHER.replace('> 0', '== 2')]),
    'policies/volumes.json': policy('volumes', 'volumes/*', [EITHER], {
      images: [{ name: 'volumes', expression: 'object.spec.?volumes.orValue([]).map(v, v.name)' }],
    }),
    'policies/asking.json': policy('asking', 'asking/*', [
      SIGNED,
      `request.namespace == "lab" || ${SIGNED.replace('ours', 'theirs')}`,
    ]),
    'policies/init.json': policy('init', 'init/*', [
      SIGNED.replace('containers', 'initContainers'),
    ]),
    'policies/named.json': policy('named', 'named/*', [
      SIGNED,
      'images.containers.all(i, !i.contains("/debug:"))',
    ]),
    'policies/scans.json': policy('scans', 'scans/*', [
      SCANNED,
      CLEAN,
      'has(object.metadata.labels)',
    ]),
    'countersign.yaml': {
      policies: 'policies',
      endpoint: 'https://admission.example.com',
      outcomes: { key: { secrets: [{ id: '1', env: 'SEAL' }] } },
      registries: {
        plainHttp: [registry.host],
        credentials: [
          { host: registry.host, usernameEnv: 'REGISTRY_USER', passwordEnv: 'REGISTRY_PASSWORD' },
        ],
      },
      clusters: [{ name: 'prod', tokens: ['0'.repeat(64)] }],
    },
    'docker/config.json': { auths: { [registry.host]: login } },
    'root.json': sigstore.trustedRoot(),
    'ours.pub': pemOf(keyPair('P-256').publicKey),
    'expired.pem': certificatePem(expired),
  }
  for (const [name, content] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(folder, name)), { recursive: true })
    await writeFile(
      path.join(folder, name),
      typeof content === 'string' ? content : JSON.stringify(content),
    )
  }
  await push('shop/api', [ours])
  await push('shop/wrong', [theirs])
  await push('revoked/api', [ours, theirs])
  for (const name of ['either', 'both', 'volumes', 'revoked', 'asking'])
    await push(`${name}/old`, [ours])
  await push('either/new', [theirs])
  for (const name of ['either', 'init']) await push(`${name}/unsigned`, [])
  await push('named/debug', [ours])
  await push('team/api', [theirs])
  await push('local/api', [ours, keylessSigner(sigstore), localSigner(expired.keys.privateKey)])
  await push('scans/fixed', [], [0, 3])
  await push('scans/broken', [], [3, 0])
  await push('scans/none', [ours])
})
afterAll(() => Promise.all([registry.close(), rm(folder, { recursive: true })]))

/** Runs with the config. `$` is the folder, and `@name` the image of that repository. */
function verify(line: string, env: Record<string, string> = LOGIN) {
  const args = `verify ${line} --config $/countersign.yaml`
    .split(' ')
    .map((word) => word.replace('$', folder).replace(/^@(.*)/, `${registry.host}/$1:1`))
  return countersign(args, { env: { HOME: folder, ...env } })
}

const report = async (line: string) => JSON.parse((await verify(`${line} -o json`)).out)

describe('verify asks what admission asks', () => {
  test.each([
    { image: 'shop/api', verdict: 'verified', asked: ['shop/ours'] },
    { image: 'shop/wrong', verdict: 'rejected', asked: ['shop/ours'] },
    { image: 'team/api', verdict: 'verified', asked: ['team/theirs'] },
    { image: 'scans/fixed', verdict: 'verified', asked: ['scans/ours/scan'] },
    { image: 'scans/broken', verdict: 'rejected', asked: ['scans/ours/scan'] },
    { image: 'scans/none', verdict: 'rejected', asked: ['scans/ours/scan'] },
  ])('$image is $verdict by $asked', async ({ image, verdict, asked }) => {
    const { attestors, attestations = [], ...rest } = await report(`@${image}`)
    const names = [...attestors, ...attestations].map((each) =>
      [each.policy, each.attestor, each.attestation ?? []].flat().join('/'),
    )
    expect([rest.verdict, names]).toEqual([verdict, asked])
  })

  test.each([
    { image: 'either/old', code: 0, aside: ['theirs'] },
    { image: 'either/new', code: 0, aside: ['ours'] },
    { image: 'either/unsigned', code: 1, aside: [] },
    { image: 'both/old', code: 1, aside: [] },
    { image: 'volumes/old', code: 0, aside: ['theirs'] },
    { image: 'revoked/old', code: 0, aside: ['theirs'] },
    { image: 'asking/old', code: 1, aside: [] },
    { image: 'init/unsigned', code: 1, aside: [] },
  ])('the policy says which attestors $image needs', async ({ image, ...expected }) => {
    const { code, out } = await verify(`@${image}`)
    const aside = [...out.matchAll(/\/(\w+) {2}PEM {2}\(does not affect the result\)/g)].map(
      ([, name]) => name,
    )
    expect({ code, aside }).toEqual(expected)
  })

  test.each(['revoked/api', 'named/debug'])(
    '%s has every signature, and is rejected by a validation',
    async (image) => {
      const [policy] = image.split('/')
      expect(await report(`@${image}`)).toMatchObject({
        verdict: 'rejected',
        validations: [{ policy, status: 'rejected', detail: 'not as it should be' }],
      })
      expect(await verify(`@${image} --any`)).toMatchObject({
        code: 0,
        err: `countersign verify: policy ${policy} requires more than --any checks: not as it should be\n`,
      })
    },
  )

  test('attestations are shown with each check, and the newest decides', async () => {
    const { code, out, err } = await verify('@scans/broken')
    expect(code).toBe(1)
    expect(out).toContain(`verified  scans/ours  PEM  attestation scan (${VULN})\n`)
    expect(out).toMatch(
      /\(the newest\)\n +✓ content .*\n +✓ signature .*\n +✓ age +2025-01-09T.*scanFinishedOn\n/,
    )
    expect(out).toContain('rejected  scans  validations\n  not as it should be\n')
    expect(err).toBe(
      'countersign verify: policy scans: validations[2] is skipped, because it reads object, which only admission can provide\n',
    )
  })

  test.each([
    { name: 'a folder is bad input', args: '--policies $/policies', code: 2 },
    { name: 'one file is asked, with a note', args: '--policies $/policies/shop.json', code: 0 },
    { name: 'one attestor is asked, with a note', args: '--attestor theirs', code: 1 },
  ])('where no policy is about the image, $name', async ({ args, code }) => {
    const err = expect.stringContaining('has matchImageReferences that match')
    expect(await verify(`@local/api ${args}`)).toMatchObject({ code, err })
  })

  test.each([
    { name: 'in a project, its config is found', at: '.', code: 0, said: /^verified: / },
    {
      name: 'elsewhere, it asks for a policy',
      at: '..',
      code: 2,
      said: /give either --policies/,
    },
  ])('without options $name', async ({ at, code, said }) => {
    const before = process.cwd()
    process.chdir(path.join(folder, at))
    onTestFinished(() => process.chdir(before))
    const env = { HOME: folder, ...LOGIN }
    const ran = await countersign(['verify', `${registry.host}/shop/api:1`], { env })
    expect([ran.code, ran.out + ran.err]).toEqual([code, expect.stringMatching(said)])
  })

  test.each([
    { registries: {}, flags: [], lacks: 'allow' },
    { registries: {}, flags: ['--plain-http'], lacks: 'plainHttp' },
    { registries: { allow: ['HOST'] }, flags: ['--plain-http'], lacks: 'plainHttp' },
    { registries: { plainHttp: ['HOST'] }, flags: ['--plain-http'], lacks: undefined },
  ])(
    'with $registries and $flags, admission lacks $lacks',
    async ({ registries, flags, lacks }) => {
      const config = JSON.parse(await readFile(path.join(folder, 'countersign.yaml'), 'utf8'))
      const other = path.join(folder, 'other.yaml')
      await writeFile(
        other,
        JSON.stringify({ ...config, registries }).replace('HOST', registry.host),
      )
      const args = ['verify', `${registry.host}/shop/api:1`, '--config', other, ...flags]
      const { err } = await countersign(args, { env: { HOME: folder } })
      expect(/admission cannot read \S+: it is not in registries\.(\w+)/.exec(err)?.[1]).toBe(lacks)
    },
  )

  test('without the variables of the config’s login, Docker’s is used', async () => {
    expect(await verify('@shop/api', { DOCKER_CONFIG: path.join(folder, 'docker') })).toMatchObject(
      {
        code: 0,
        err: Object.keys(LOGIN)
          .map(
            (name) =>
              `countersign verify: skipped a registry login in the config: variable ${name} is not set in the environment or in ${path.join(folder, 'secrets.env')}\n`,
          )
          .join(''),
      },
    )
  })
})

describe('the report', () => {
  test.each([
    { image: 'shop/wrong', env: LOGIN, first: 'rejected', verdict: 'rejected' },
    {
      image: 'shop/api',
      env: { ...LOGIN, REGISTRY_PASSWORD: 'wrong' },
      first: VERIFY_SAYS.inconclusive,
      verdict: 'inconclusive',
    },
  ])('begins with $first, and the exit code is 1', async ({ image, env, first, verdict }) => {
    const { code, out } = await verify(`@${image}`, env)
    expect([code, out.split('\n')[0]]).toEqual([1, `${first}: ${registry.host}/${image}:1`])
    const json = JSON.parse((await verify(`@${image} -o json`, env)).out)
    expect(json).toMatchObject({ verdict, reason: expect.stringContaining(registry.host) })
    expect(json).not.toHaveProperty('signer')
  })

  const keyless = (subject: string) =>
    `@local/api --trusted-root $/root.json --certificate-oidc-issuer ${ISSUER} --certificate-identity ${subject}`
  const identity = { signer: SUBJECT, issuer: ISSUER }

  test('has signer and issuer as members', async () => {
    expect(await report(keyless(SUBJECT))).toMatchObject({ ...identity, attestors: [identity] })
  })

  test('has those of a stranger with the signature only, and a * is pointed out', async () => {
    const { out, err } = await verify(`${keyless('https://ci.example.com/*')} -o json`)
    const [attestor] = JSON.parse(out).attestors
    expect(attestor).not.toHaveProperty('signer')
    expect(attestor.signatures).toContainEqual(
      expect.objectContaining({ verified: false, ...identity }),
    )
    expect(err).toContain('https://ci.example.com/* is compared exactly')
  })

  test('says that a pinned certificate has expired', async () => {
    const lapse = SIGNATURE_SAYS.onlyKeyIsChecked('2025-01-02T00:00:00.000Z')
    expect(await verify('@local/api --certificate $/expired.pem')).toMatchObject({
      code: 0,
      out: expect.stringContaining(`${lapse}, but only the key is checked`),
      err: expect.stringContaining(`${lapse}, but its key is still accepted`),
    })
  })
})

test.each([
  { line: '-a stage=prod @shop/api --key $/ours.pub', wanted: 'prod' },
  { line: '--key $/ours.pub --annotation team=a stage=b=c @shop/api', wanted: 'a' },
  {
    line: '--key $/ours.pub -a stage=ci --kms-endpoint https://kms.example.com @shop/api',
    wanted: 'ci',
  },
  { line: '@shop/api --key $/ours.pub --annotations stage=ci team=a', wanted: 'ci' },
])('the image is told from the annotations in $line', async ({ line, wanted }) => {
  expect((await report(line)).reason).toContain(`is nothing, expected "${wanted}"`)
})

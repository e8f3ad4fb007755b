import { execFileSync } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { parseEnv } from 'node:util'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { describeRequirements } from '#cli/common/build/requirements/describe.ts'
import { checkTarget } from '#cli/common/build/targets/check.ts'
import { loadDeployment } from '#cli/common/deployment.ts'
import { GITHUB_ISSUER } from '#cli/common/sample-policies/init.ts'
import { readVariableFile } from '#cli/common/variable-files.ts'
import {
  keylessSigner,
  localSigner,
  type Signer,
  witnessed,
} from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { setDateAroundPackagedRoot } from '#test/fakes/packaged-root.ts'
import { certificateOf, type SigningRun } from '#test/fakes/signers.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { countersign } from '../harness.ts'
import { saved } from './saved-project.ts'

const sigstore = new LocalSigstore(Math.floor(Date.now() / 1000))
const newPair = () => generateKeyPairSync('ec', { namedCurve: 'P-256' })
const team = newPair()
const PUBLIC_KEY = team.publicKey.export({ type: 'spki', format: 'pem' }).toString()
const FILES = {
  'cosign.pub': PUBLIC_KEY,
  'windows.pub': `\r\n  ${PUBLIC_KEY.replaceAll('\n', '\r\n')}`,
  'plain.key': team.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  'cosign.key': PUBLIC_KEY.replaceAll('PUBLIC KEY', 'ENCRYPTED SIGSTORE PRIVATE KEY'),
  'two.pub': PUBLIC_KEY.repeat(2),
  'damaged.pub': '-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----\n',
  'root.json': JSON.stringify(sigstore.trustedRoot()),
}

const WORKFLOWS = 'https://github.com/example/shop/.github/workflows'
const RELEASE = `${WORKFLOWS}/release.yaml@refs/heads/main`
const ISSUER = `--certificate-oidc-issuer ${GITHUB_ISSUER}`
const GITLAB = '--certificate-oidc-issuer https://gitlab.com'
const BUILDKITE = '--certificate-oidc-issuer https://agent.buildkite.com'
const ARN = 'arn:aws:kms:eu-west-1:111122223333:key/1234abcd-12ab-34cd-56ef-1234567890ab'
const ECR = '111122223333.dkr.ecr.eu-west-1.amazonaws.com'

const BY_KEY = '--public-key @/cosign.pub'
const BY_KMS = `--public-key awskms:///${ARN}`
const BY_WORKFLOW = `--certificate-identity ${RELEASE} ${ISSUER}`
const BY_TAGS = `--certificate-identity-regexp ^${WORKFLOWS.replaceAll('.', '\\.')}/[^@]+@refs/tags/(v|rc-).+$ ${ISSUER}`
const BY_OWNERS = `--certificate-identity-regexp ^https://github.com/(labs|example)/.+$ ${ISSUER}`

const PIN = '--package https://packages.example.com/countersign.tgz'
const TARGETS = {
  terraform: `--target terraform ${PIN}`,
  aws: `--target aws ${PIN}`,
  cloudflare: `--target cloudflare ${PIN}`,
  server: `--target server ${PIN} --endpoint https://admission.shop.test`,
  none: '-o text',
}

async function init(flags: string) {
  const { run, at } = await saved(FILES)
  const config = at('project/countersign.yaml')
  return {
    ...(await run(`init @/project ${flags}`)),
    run,
    config,
    folder: at('project'),
    read: (name: string) => readFileSync(at(`project/${name}`), 'utf8'),
    load: async () => (await loadDeployment(config, () => undefined)).deployment,
  }
}

async function pushSigned(url: string, signer: Signer | undefined): Promise<void> {
  const target = { url, repository: 'shop/api' }
  const descriptor = await pushImage(target, { text: 'api', tag: '1' })
  if (signer) await signImage(target, { descriptor, reference: 'shop/api' }, [signer], 'dsse')
}

const byTeam = localSigner(team.privateKey)
const signIn = (run: SigningRun) =>
  keylessSigner(sigstore, {
    leaf: certificateOf({
      repository: 'example/shop',
      file: 'release.yaml',
      ref: 'refs/heads/main',
      ...run,
    }),
  })
const signAs = (reusable: string, issuer = GITHUB_ISSUER) => signIn({ reusable, issuer })
const callFrom = (repository: string, reusable = RELEASE) => signIn({ repository, reusable })
const byPullRequest = signIn({ trigger: 'pull_request_target' })
const ON_TAG = `${WORKFLOWS}/build.yml@refs/tags/v1.2`

describe("init with the team's signer", () => {
  testVariants<[string, string, Signer | undefined, string]>(
    [
      ['a key accepts its signature outside any log', BY_KEY, byTeam, 'verified'],
      ['a key accepts its signature in a log', BY_KEY, witnessed(byTeam, sigstore), 'verified'],
      ['a key may come from Windows', '--public-key @/windows.pub', byTeam, 'verified'],
      ['a key rejects another key', BY_KEY, localSigner(newPair().privateKey), 'rejected'],
      ['a key rejects an unsigned image', BY_KEY, undefined, 'rejected'],
      ['a workflow accepts its signature', BY_WORKFLOW, signAs(RELEASE), 'verified'],
      ['a workflow rejects another branch', BY_WORKFLOW, signAs(`${RELEASE}-test`), 'rejected'],
      [
        'a workflow rejects another workflow',
        BY_WORKFLOW,
        signAs(RELEASE.replace('release', 'test')),
        'rejected',
      ],
      [
        'a workflow rejects another issuer',
        BY_WORKFLOW,
        signAs(RELEASE, 'https://issuer.example.com'),
        'rejected',
      ],
      ['a workflow rejects a key', BY_WORKFLOW, witnessed(byTeam, sigstore), 'rejected'],
      [
        'a workflow accepts a scheduled run',
        BY_WORKFLOW,
        signIn({ trigger: 'schedule' }),
        'verified',
      ],
      ['a workflow rejects a pull request', BY_WORKFLOW, byPullRequest, 'rejected'],
      ['a workflow rejects another caller', BY_WORKFLOW, callFrom('stranger/shop'), 'rejected'],
      ['owners accept a caller of theirs', BY_OWNERS, callFrom('example/web'), 'verified'],
      ['owners reject another caller', BY_OWNERS, callFrom('stranger/shop'), 'rejected'],
      ['owners reject a pull request', BY_OWNERS, byPullRequest, 'rejected'],
      ['a pattern rejects another caller', BY_TAGS, callFrom('stranger/shop', ON_TAG), 'rejected'],
      [
        'an identity of GitLab needs no extensions',
        `--certificate-identity-regexp ^https://gitlab.com/shop/.+$ ${GITLAB}`,
        keylessSigner(sigstore, {
          leaf: {
            names: { uri: ['https://gitlab.com/shop/api//ci.yml@refs/heads/main'] },
            issuer: 'https://gitlab.com',
          },
        }),
        'verified',
      ],
      ...['(?i)', '(?is)', '(?si)', '(?i-s)'].map((flags): [string, string, Signer, string] => [
        `a pattern that ignores case with ${flags} accepts the repository as it is written there`,
        `--certificate-identity-regexp ^${flags}https://github.com/Example/Shop/.+$ ${ISSUER}`,
        signIn({ repository: 'Example/Shop' }),
        'verified',
      ]),
      ['a pattern accepts a tag', BY_TAGS, signAs(ON_TAG), 'verified'],
      ['a pattern rejects a branch', BY_TAGS, signAs(RELEASE), 'rejected'],
      [
        'a pattern rejects another repository',
        BY_TAGS,
        signAs(ON_TAG.replace('shop', 'shop-fork')),
        'rejected',
      ],
    ],
    oneIn(2),
  )('%s', async (_, flags, signer, verdict) => {
    const registry = await startRegistry()
    onTestFinished(() => registry.close())
    await pushSigned(registry.url, signer)
    const { run, config } = await init(
      `${TARGETS.terraform} ${flags} --images ${registry.host}/shop/*`,
    )
    const { out, err } = await run(
      `verify ${registry.host}/shop/api:1 --plain-http --config ${config} --trusted-root @/root.json -o json`,
    )
    expect(JSON.parse(out).verdict, out + err).toBe(verdict)
  })

  test('says what it assumed, and its advice admits another caller and event', async () => {
    const registry = await startRegistry()
    onTestFinished(() => registry.close())
    await pushSigned(
      registry.url,
      signIn({ repository: 'example/web', reusable: RELEASE, trigger: 'create' }),
    )
    const { run, read, err, folder, config } = await init(
      `${BY_WORKFLOW} --images ${registry.host}/*`,
    )
    expect(err).toMatch(/runs in \S+example\/shop, .* each sourceRepositoryURI.* one buildTrigger/)
    const verify = `verify ${registry.host}/shop/api:1 --plain-http --config ${config} --trusted-root @/root.json`
    expect((await run(verify)).code).toBe(1)
    const file = 'policies/signed-images.yaml'
    const advised = read(file)
      .replaceAll(/(?<=sourceRepositoryURI: \S+)shop/g, 'web')
      .replace('buildTrigger: schedule', 'buildTrigger: create')
    writeFileSync(`${folder}/${file}`, advised)
    expect((await run(verify)).code).toBe(0)
  })

  const signers = Object.entries({
    'a key': BY_KEY,
    'a KMS key': BY_KMS,
    'a workflow': BY_WORKFLOW,
  })
  test.each(
    Object.entries(TARGETS).flatMap((target) =>
      signers.map((signer) => [target[0], signer[0], target[1], signer[1]]),
    ),
  )(
    'the target %s with %s passes lint and creates no signing key',
    async (target, _, targetFlags, signerFlags) => {
      setDateAroundPackagedRoot('valid')
      const { code, out, err, run, read, folder, config } = await init(
        `${targetFlags} ${signerFlags}`,
      )
      expect(code, err).toBe(0)
      // A server's certificate is made by a later step.
      const linted = await run(
        `lint ${target === 'server' ? '@/project/policies' : config} --strict -o json`,
      )
      expect([linted.code, JSON.parse(linted.out).findings]).toEqual([0, []])
      const names = readdirSync(folder, { withFileTypes: true })
        .filter((each) => each.isFile())
        .map(({ name }) => name)
      const texts = [...names, ...names.map(read), read('policies/signed-images.yaml')].join('\n')
      expect(out + texts).not.toMatch(
        /image-signing|countersign-release|"signing|countersign sign /,
      )
      expect(texts.includes('countersign trust')).toBe(signerFlags === BY_WORKFLOW)
    },
  )

  testVariants(
    [
      [BY_KMS, ARN],
      ['--public-key awskms:///alias/release --region eu-west-1', 'alias/release'],
      [`--public-key awskms:///alias/release --images ${ECR}/*`, 'alias/release'],
    ],
    oneIn(2),
  )("with %s, the roles may read that key, in the key's region", async (flags, key) => {
    const deployment = await (await init(`${TARGETS.terraform} ${flags}`)).load()
    const { region, functions } = describeRequirements(deployment)
    const grants = functions.mutate?.permissions.filter(({ purpose }) => purpose === 'signing-keys')
    expect([region, JSON.stringify(grants)]).toEqual(['eu-west-1', expect.stringContaining(key)])
  })

  test.each([
    ['server', 'registry.example.com'],
    ['cloudflare', 'registry.example.com'],
    ['cloudflare', ECR],
  ] as const)('on %s with images in %s, one step grants a KMS key', async (target, host) => {
    const { out } = await init(`${TARGETS[target]} ${BY_KMS} --images ${host}/*`)
    expect(out).toContain(`kms:GetPublicKey on awskms:///${ARN}`)
    expect(out.match(/AWS_ACCESS_KEY_ID/g)).toHaveLength(1)
  })
})

describe('init --registry-login', () => {
  testVariants(
    [
      ['the right password', 's3cr$t #1', 'verified'],
      ['a wrong password', 'other', 'inconclusive'],
    ],
    oneIn(2),
  )('saves %s where the config reads it', async (_, password, verdict) => {
    const open = await startRegistry()
    const locked = await startRegistry({
      auth: { kind: 'basic', username: 'robot$shop', password: 's3cr$t #1' },
    })
    for (const registry of [open, locked]) onTestFinished(() => registry.close())
    await pushSigned(open.url, byTeam)
    for (const entry of open.repositories) locked.repositories.set(...entry)
    const { out, read, folder, config } = await init(
      `${TARGETS.cloudflare} ${BY_KEY} --images ${locked.host}/* --registry-login ${locked.host}`,
    )
    const script = out.match(/(?<=^ {4})printf .*/gm)!.join('\n')
    const shell = { REGISTRY_USERNAME: 'robot$shop', REGISTRY_PASSWORD: password }
    execFileSync('/bin/sh', ['-ec', script], { cwd: folder, env: shell })
    const verified = await countersign(
      ['verify', `${locked.host}/shop/api:1`, '--plain-http', '--config', config, '-o', 'json'],
      { env: { ...parseEnv(read('secrets.env')), HOME: folder } },
    )
    expect(JSON.parse(verified.out).verdict, verified.err).toBe(verdict)
    expect(out).not.toContain('without a login')
  })

  testVariants(
    ["it's", "'", "''a''", `"'"`, `'"'"'`, "'$HOME `echo a` \\n & # %s", "two'\nOTHER='lines\n"],
    oneIn(2),
  )('saves the password %j so that deploy and a shell read it back', async (password) => {
    const { out, folder } = await init(`${TARGETS.server} --registry-login quay.io`)
    const shell = (script: string, env = {}) =>
      execFileSync('/bin/sh', ['-ec', script], { cwd: folder, env }).toString()
    const login = { REGISTRY_USERNAME: "o'neill", REGISTRY_PASSWORD: password }
    shell(out.match(/(?<=^ {4})printf .*/gm)!.join('\n'), login)
    expect(await readVariableFile(folder, 'secrets.env')).toEqual({
      ...login,
      COUNTERSIGN_SEAL: expect.any(String),
    })
    expect(shell('. ./secrets.env; printf %s "$REGISTRY_PASSWORD"')).toBe(password)
  })

  test.each(['terraform', 'aws'] as const)(
    'on %s, each registry has secrets of its own',
    async (target) => {
      const hosts = ['registry.example.com', 'docker.io', 'shop.azurecr.io']
      const globs = [...hosts, 'ghcr.io'].map((host) => `${host}/shop/*`)
      const { load, read, config } = await init(
        `${TARGETS[target]} --images ${globs.join(' ')} --registry-login ${hosts.join(' ')}`,
      )
      const deployment = await load()
      await checkTarget(target, { deployment, whole: deployment.config }, config)
      expect(deployment.config.registries.credentials).toMatchObject([
        { kind: 'github' },
        ...hosts.map((host) => ({ kind: 'basic', host })),
      ])
      expect(describeRequirements(deployment).functions.mutate?.variables).toEqual([])
      const created = read('COUNTERSIGN.md').match(/(?<=create-secret .* --name )\S+/g)
      expect(new Set(created).size).toBe(7)
      expect(deployment.config.secrets?.variables.map(({ id }) => id).sort()).toEqual(
        created?.sort(),
      )
    },
  )

  test.each(['server', 'none'] as const)(
    'with the target %s, it allows a private host and saves the login to a file',
    async (target) => {
      const { read } = await init(`${TARGETS[target]} --registry-login harbor.internal:8443`)
      expect(parse(read('countersign.yaml')).registries).toEqual({
        allow: ['harbor.internal:8443'],
        credentials: [
          {
            host: 'harbor.internal:8443',
            usernameEnv: 'REGISTRY_USERNAME',
            passwordEnv: 'REGISTRY_PASSWORD',
          },
        ],
      })
      expect(read(target === 'none' ? 'README.md' : 'COUNTERSIGN.md')).toMatch(
        target === 'none'
          ? /umask 077 && printf .*REGISTRY_PASSWORD/
          : /REGISTRY_PASSWORD.* >> secrets.env/,
      )
    },
  )
})

testVariants(
  [
    `^https://gitlab\\.com/shop/.*$ ${GITLAB}`,
    `^https://gitlab\\.com/(shop\\.io|shop-labs)/api//.*$ ${GITLAB}`,
    `^https://buildkite\\.com/shop/.*$ ${BUILDKITE}`,
    '^https://gitlab\\.shop\\.test/.*$ --certificate-oidc-issuer https://gitlab.shop.test',
  ],
  oneIn(2),
)('init accepts the pattern %s, which names an owner or a private site', async (flags) => {
  const { code, err } = await init(`--certificate-identity-regexp ${flags}`)
  expect(code, err).toBe(0)
})

testVariants(
  [
    ['--public-key @/plain.key', 'is a private key'],
    ['--public-key @/cosign.key', 'cosign public-key --key'],
    ['--public-key @/missing.pub', 'missing.pub'],
    ['--public-key @/root.json', 'no PEM block'],
    ['--public-key @/two.pub', '2 PEM blocks'],
    ['--public-key @/damaged.pub', 'public key'],
    ['--public-key awskms://alias/release', 'three slashes'],
    ['--public-key awskms:///alias/release', 'or add --region'],
    [`${TARGETS.cloudflare} --images ${ECR}/* --public-key awskms:///alias/release`, 'by its ARN'],
    ['--public-key hashivault://release', 'cosign public-key --key hashivault://release'],
    ['--public-key k8s://shop/cosign', 'Kubernetes Secrets are not read'],
    ['--key @/cosign.pub', "unknown option '--key'"],
    [`${BY_KEY} --local-key`, 'cannot be used with'],
    [`${BY_WORKFLOW} --local-key`, 'cannot be used with'],
    [`${BY_KEY} ${BY_WORKFLOW}`, 'cannot be used with'],
    [`${BY_WORKFLOW} --certificate-identity-regexp ^a$`, 'cannot be used with'],
    [`${BY_KEY} --example key`, 'cannot be used with'],
    [ISSUER, 'Add --certificate-identity'],
    [`--certificate-identity ${RELEASE}`, `give ${GITHUB_ISSUER}`],
    [`${BY_WORKFLOW}/`, `give ${GITHUB_ISSUER}`],
    [`--certificate-identity ${WORKFLOWS}/* ${ISSUER}`, 'use --certificate-identity-regexp'],
    [`--certificate-identity https://github.com/example/shop ${ISSUER}`, `such as ${RELEASE}`],
    [`--certificate-identity ${WORKFLOWS}/release.yaml ${ISSUER}`, `such as ${RELEASE}`],
    [`--certificate-identity-regexp ^https://github.com/example ${ISSUER}`, 'end it with $'],
    [`--certificate-identity-regexp example/shop/.*$ ${ISSUER}`, 'Start it with ^'],
    [`--certificate-identity-regexp ^${RELEASE}|tags/.*$ ${ISSUER}`, 'inside parentheses'],
    [`--certificate-identity-regexp ^(?=a).*$ ${ISSUER}`, 'not RE2'],
    [
      `--certificate-identity-regexp ^https://github.com/example/shop/ ${ISSUER}`,
      'example/shop/\\.github/workflows/[^@]+@',
    ],
    [`--certificate-identity-regexp ^.*$ ${ISSUER}`, 'would trust strangers'],
    [`--certificate-identity-regexp ^https://github.com/.*$ ${ISSUER}`, 'would trust strangers'],
    [
      `--certificate-identity-regexp ^https://github.com/example.*$ ${ISSUER}`,
      'would trust strangers',
    ],
    [
      `--certificate-identity-regexp ^https://github.com/example/*.*$ ${ISSUER}`,
      'would trust strangers',
    ],
    [`--certificate-identity-regexp ^https://gitlab\\.com/.*$ ${GITLAB}`, 'gitlab\\.com/OWNER/'],
    [`--certificate-identity-regexp ^https://gitlab\\.com/shop.*$ ${GITLAB}`, 'trust strangers'],
    [
      `--certificate-identity-regexp ^https://gitlab\\.com/.+/api//.*$ ${GITLAB}`,
      'trust strangers',
    ],
    [`--certificate-identity-regexp ^https://.*$ ${GITLAB}`, 'trust strangers'],
    [`--certificate-identity-regexp ^https://buildkite\\.com/.*$ ${BUILDKITE}`, 'trust strangers'],
    [`--certificate-identity-regexp ^${RELEASE}$|^.*$ ${ISSUER}`, 'inside parentheses'],
    [
      '--certificate-identity-regexp ^\\S+$ --certificate-oidc-issuer https://id.example.com',
      'would trust strangers',
    ],
    [
      `--certificate-identity-regexp ^https://github.com/example/shop/$ ${ISSUER}`,
      'matches no workflow',
    ],
    [
      `--certificate-identity ${RELEASE} ${ISSUER.replace('https', 'http')}`,
      `give ${GITHUB_ISSUER}`,
    ],
    [`${BY_KEY} ${BY_KEY}`, 'Give one signer'],
    [`${BY_WORKFLOW} --certificate-identity ${RELEASE}`, 'Give one signer'],
    ['--registry-login quay.io Quay.io', 'host 2'],
    ['--registry-login https://registry.example.com', 'without a scheme or path'],
    ['--registry-login registry.example.com/shop', 'without a scheme or path'],
    ['--registry-login robot:s3cret', 'expected the host of a registry'],
    [`--registry-login ${ECR}`, 'Name the registry in --images'],
    ['--images quay.io/shop/* --registry-login quay.example.com', 'Name one of quay.io'],
  ],
  oneIn(2),
)('init %s is refused, and says %j', async (flags, advice) => {
  const { code, err, folder } = await init(flags)
  expect([code, err, existsSync(folder)]).toEqual([2, expect.stringContaining(advice), false])
  expect(err).not.toMatch(/s3cret|BEGIN .*PRIVATE/)
})

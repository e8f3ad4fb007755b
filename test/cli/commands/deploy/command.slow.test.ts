import { once } from 'node:events'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'
import { saveConfig } from '#cli/config/edit.ts'
import { readYaml } from '#cli/files/yaml.ts'
import { CHECK_KEY_VARIABLE } from '#shared/deployment/worker-version.ts'
import { countersign } from '#test/cli/harness.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { HELM_SAYS } from '#test/sentences/deploy.ts'
import { listen } from './setup.ts'
import { DESCRIBED, useLaggingEdge } from './worker-setup.ts'

// The tools are scripts here. The suites `infra` and `cluster` run the real ones.

const url = (name: string) => `https://${name}.lambda-url.eu-central-1.on.aws`
const URLS = { mutate: url('m'), validate: url('v') }
const PLACEHOLDER = 'https://admission.example.com'
const CONTROLLER = { server: 'https://api.shop.dev', tokenEnv: 'KUBE_TOKEN', audit: true }

const printOutputs = (endpoint: unknown) =>
  `[ $1 != output ] || echo '${JSON.stringify({ endpoint: { value: endpoint } })}'`

/** Starts Lambda's API for an account, which notes who has asked for its settings. */
async function startLambda() {
  const account = { status: 200, quota: 1000, unreserved: 1000, askedBy: [] as string[] }
  const server = createServer(({ url, headers }, response) => {
    if (url !== '/2016-08-19/account-settings') return response.writeHead(404).end()
    account.askedBy.push(
      /Credential=(\w+)\/\d+\/([^/]+)/.exec(`${headers.authorization}`)!.slice(1).join(' '),
    )
    const AccountLimit = {
      ConcurrentExecutions: account.quota,
      UnreservedConcurrentExecutions: account.unreserved,
    }
    return response.writeHead(account.status).end(JSON.stringify({ AccountLimit }))
  })
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const login: Record<string, string> = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
  }
  return { account, login }
}

/** A project whose only programs are these scripts. Each notes a call that runs in its folder. */
async function createProject(flags: string, scripts: Record<string, string>) {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const pin = '--package=https://packages.example.com/countersign.tgz'
  await countersign(['init', folder, pin, ...flags.split(' ')])
  const file = path.join(folder, 'countersign.yaml')
  const read = (name: string) => readFile(path.join(folder, name), 'utf8').catch(() => '')
  const write = (name: string, text: string) =>
    writeFile(path.join(folder, name), text, { mode: 0o700 })
  await mkdir(path.join(folder, 'bin'))
  for (const [name, script] of Object.entries({ npm: '', ...scripts }))
    await write(
      `bin/${name}`,
      `#!/bin/sh\ntest -f calls && echo ${name} "$@" >> calls\n${script}\n`,
    )
  const { account, login } = await startLambda()
  return {
    folder,
    account,
    login,
    read,
    write,
    set: async (value: unknown, ...path: (string | number)[]) =>
      saveConfig(await readYaml(file), [{ path, value }]),
    /** Runs the project's script as npm does. */
    async deploy(...args: string[]) {
      await write('calls', '')
      const [, ...words] = JSON.parse(await read('package.json')).scripts.deploy.split(' ')
      const env = { ...login, PATH: path.join(folder, 'bin'), COUNTERSIGN_CONFIG: file }
      const ran = await countersign([...words, ...args], { env })
      const calls = (await read('calls')).split('\n').filter(Boolean)
      return { ...ran, calls, endpoint: parse(await read('countersign.yaml')).endpoint }
    },
  }
}

describe('deploy --target terraform', () => {
  const ONCE = [
    'npm run --silent build',
    'tofu init',
    'tofu state pull',
    'tofu state pull',
    'tofu state pull',
    'tofu apply -auto-approve',
    'tofu state pull',
    'tofu output -json',
  ]

  test('records the endpoint and deploys it, and a second run changes nothing', async () => {
    const { deploy, read } = await createProject('--target terraform', { tofu: printOutputs(URLS) })
    const comments = (await read('countersign.yaml')).match(/#.*/g)
    const first = await deploy('-auto-approve')
    // The repeat needs no `init`, and no look at what a failed apply has left.
    const again = [ONCE[0], ...ONCE.slice(3)]
    expect(first).toMatchObject({ code: 0, endpoint: URLS, calls: [...ONCE, ...again] })
    expect(first.err).toContain('placeholder. Leave it')
    const recorded = await read('countersign.yaml')
    expect(recorded.match(/#.*/g)).toEqual(comments)
    expect(await deploy('-auto-approve')).toMatchObject({
      code: 0,
      calls: ONCE,
      err: expect.not.stringContaining('placeholder'),
    })
    expect(await read('countersign.yaml')).toBe(recorded)
  })

  testVariants(
    [
      ['a domain in front', 'https://gate.shop.dev', 'https://gate.shop.dev', false],
      ["another stage's URLs", { ...URLS, mutate: url('o') }, { ...URLS, mutate: url('o') }, true],
      [
        'a new function',
        { ...URLS, imageReview: PLACEHOLDER },
        { ...URLS, imageReview: url('i') },
        false,
      ],
    ],
    oneIn(3),
  )('replaces only placeholders, with %s', async (_, before, endpoint, isNoted) => {
    const tofu = printOutputs({ ...URLS, imageReview: url('i') })
    const { deploy, set } = await createProject('--target terraform', { tofu })
    await set(before, 'endpoint')
    const ran = await deploy()
    expect(ran).toMatchObject({ code: 0, endpoint })
    expect(ran.err.includes(`"mutate": "${URLS.mutate}"`)).toBe(isNoted)
  })

  testVariants(
    [
      ['terraform', '', 'terraform'],
      ['tofu terraform', '', 'tofu'],
      [
        'tofu terraform',
        '# This file is maintained automatically by "terraform init".',
        'terraform',
      ],
    ],
    oneIn(3),
  )('of %s, with the lock file %j, runs %s', async (installed, lock, chosen) => {
    const scripts = installed.split(' ').map((name) => [name, printOutputs(URLS)])
    const { deploy, write } = await createProject('--target terraform', Object.fromEntries(scripts))
    await write('.terraform.lock.hcl', lock)
    expect((await deploy()).calls).toContain(`${chosen} apply`)
  })

  testVariants(
    [
      ['no tool', {}, 'neither tofu nor terraform is on the PATH', 0],
      ['a failed build', { npm: 'exit 2', tofu: '' }, 'npm run ended with exit code 2', 1],
      ['a refused plan', { tofu: '[ $1 != apply ]' }, 'tofu apply ended with exit code 1', 3],
      ['no output', { tofu: printOutputs(undefined) }, 'admission.example.com is a placeholder', 4],
    ],
    oneIn(3),
  )('fails with %s, and records nothing', async (_, scripts, message, count) => {
    const { deploy } = await createProject('--target terraform', scripts)
    const { code, err, calls, endpoint } = await deploy('-var=password=hidden')
    const steps = calls.filter((call) => call !== 'tofu state pull')
    expect([code, steps.length, endpoint]).toEqual([2, count, PLACEHOLDER])
    expect(err).toContain(message)
    expect(err).not.toContain('hidden')
  })
})

test('deploy --target aws deploys the keys first, and gives its arguments to osls', async () => {
  const outputs = JSON.stringify({ MutateUrl: `${URLS.mutate}/`, ValidateUrl: `${URLS.validate}/` })
  const osls = `echo '${outputs}' > "$COUNTERSIGN_OUTPUTS_FILE"`
  const { deploy } = await createProject('--target aws', { cdk: '', osls })
  const [build, listing] = ['npm run --silent build', 'osls countersign-functions --config=own.yml']
  const stacks = ['cdk deploy', 'osls deploy --config own.yml']
  const once = [build, listing, listing, ...stacks, listing]
  expect(await deploy('--config', 'own.yml')).toMatchObject({
    code: 0,
    endpoint: URLS,
    calls: [...once, ...once],
  })
})

describe('deploy --target aws sends the keys where the functions go', () => {
  async function prepare() {
    const npm = 'echo "$AWS_PROFILE" > profile'
    const project = await createProject('--target aws', { npm, cdk: '', osls: '' })
    await project.set(URLS, 'endpoint')
    await project.write('keys', '[shop]\naws_access_key_id=shop\naws_secret_access_key=secret\n')
    vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', path.join(project.folder, 'keys'))
    return project
  }

  testVariants(
    [
      ['--stage staging', '--context stage=staging', 'test eu-central-1'],
      ['-s=staging --verbose', '--context stage=staging', 'test eu-central-1'],
      ['--param memory=512 -r eu-west-1', '--context region=eu-west-1', 'test eu-west-1'],
      ['--aws-profile=shop', '--profile shop', 'shop eu-central-1'],
    ],
    oneIn(3),
  )('with %s', async (args, passed, caller) => {
    const { deploy, account, read } = await prepare()
    const { code, calls } = await deploy(...args.split(' '))
    expect([code, ...calls.slice(3, 5)]).toEqual([0, `cdk deploy ${passed}`, `osls deploy ${args}`])
    expect(account.askedBy).toEqual([caller])
    expect(await read('profile')).toBe(args.includes('shop') ? 'shop\n' : '\n')
  })

  testVariants(
    [
      ['shop', '', { code: 0, calls: expect.arrayContaining(['cdk deploy --profile shop']) }],
      ['shop', 'test', { code: 0, calls: expect.arrayContaining(['cdk deploy']) }],
      [
        '$' + '{env:TEAM}',
        '',
        { code: 2, calls: [], err: expect.stringContaining('--aws-profile') },
      ],
    ],
    oneIn(3),
  )('with provider.profile %s and the access key %j', async (profile, key, expected) => {
    const { deploy, write, login } = await prepare()
    await write('serverless.yml', `provider:\n  profile: ${profile}\n`)
    login.AWS_ACCESS_KEY_ID = key
    expect(await deploy()).toMatchObject(expected)
  })

  test.each(['--stage', '--stage --verbose', '--aws-profile='])('and refuses %s', async (args) => {
    const err = expect.stringContaining('needs a value')
    const { deploy } = await prepare()
    expect(await deploy(...args.split(' '))).toMatchObject({ code: 2, err, calls: [] })
  })
})

describe("deploy reads the account's Lambda concurrency once, and goes on", () => {
  const outputs = JSON.stringify({ MutateUrl: URLS.mutate, ValidateUrl: URLS.validate })
  const osls = `echo '${outputs}' > "$COUNTERSIGN_OUTPUTS_FILE"`
  const NEW = { quota: 10, unreserved: 10 }

  testVariants(
    [
      [
        'a new account',
        'aws',
        NEW,
        PLACEHOLDER,
        /run 10 .*least 1000\..*`validateConcurrency: -1`.*forceIgnore.*`memory: 512`.*29% of a vCPU/s,
      ],
      [
        'a new account',
        'terraform',
        NEW,
        PLACEHOLDER,
        /= { mutate = -1, validate = -1 }.*`memory_size = 512`/s,
      ],
      ['a later deployment to it', 'aws', NEW, URLS, /run 10 /],
      [
        "others' reservations",
        'aws',
        { unreserved: 199 },
        PLACEHOLDER,
        /199 are unreserved.*least 1001/s,
      ],
      ['just enough', 'aws', { quota: 200, unreserved: 200 }, PLACEHOLDER, undefined],
      [
        'no right to read it',
        'terraform',
        { status: 403 },
        URLS,
        /not checked.*lambda:GetAccountSettings/,
      ],
      ['an outage', 'aws', { status: 503 }, URLS, /not checked: .*Lambda answered 503/],
    ],
    oneIn(3),
  )('with %s, for %s', async (_, target, settings, endpoint, advice) => {
    const scripts = { cdk: '', osls, tofu: printOutputs(URLS) }
    const { deploy, account, set } = await createProject(`--target ${target}`, scripts)
    Object.assign(account, settings)
    await set(endpoint, 'endpoint')
    const { code, err } = await deploy()
    expect([code, account.askedBy.length]).toEqual([0, account.status === 503 ? 2 : 1])
    if (advice === undefined) expect(err).not.toMatch(/concurren/i)
    else expect(err).toMatch(advice)
  })
})

describe('deploy --target cloudflare', () => {
  const report = (...targets: string[]) =>
    `echo '${JSON.stringify({ type: 'deploy', targets })}' > "$WRANGLER_OUTPUT_FILE_PATH"
[ "$4" != --secrets-file ] || /bin/cat "$5" > "\${3#dist/}.secrets"`
  const DEV = 'https://countersign.shop.workers.dev'

  testVariants(
    [
      [[DEV], [], { code: 0, endpoint: DEV }],
      [[DEV, 'gate.shop.dev (custom domain)'], [], { code: 0, endpoint: 'https://gate.shop.dev' }],
      [[], ['--dry-run'], { code: 0, endpoint: PLACEHOLDER, out: '' }],
      [['shop.dev/*'], [], { code: 2, endpoint: PLACEHOLDER }],
    ],
    oneIn(3),
  )('with the addresses %j and the arguments %j', async (targets, args, expected) => {
    const { deploy } = await createProject('--target cloudflare', { wrangler: report(...targets) })
    expect(await deploy(...args)).toMatchObject(expected)
  })

  test('warns once of an event bus that does not exist', async () => {
    const { deploy, set, login } = await createProject('--target cloudflare', {
      wrangler: report(DEV),
    })
    await set({ sinks: [{ kind: 'eventbridge', bus: 'audti', region: 'eu-west-1' }] }, 'events')
    login.AWS_ENDPOINT_URL_EVENTBRIDGE = await listen((_, response) =>
      response.writeHead(400).end('{"__type":"ResourceNotFoundException"}'),
    )
    const { code, err } = await deploy()
    expect([code, err.match(/.*event bus.*?,/g)], err).toEqual([
      0,
      [expect.stringContaining('warning: event bus audti does not exist in eu-west-1 for your')],
    ])
  })

  /** A project with a controller, whose edge answers as `pattern` says. */
  async function deployBehind(pattern: string, deployCheck = 'warn') {
    const line = { type: 'deploy', targets: [DEV], worker_name: 'countersign', version_id: 'new' }
    const status = { versions: [{ version_id: 'new', percentage: 100 }] }
    const wrangler = `case $1 in
      deployments) echo '${JSON.stringify(status, null, 1)}' ;;
      *) echo '${JSON.stringify(line)}' > "$WRANGLER_OUTPUT_FILE_PATH" ;;
    esac`
    const { deploy, set, write } = await createProject('--target cloudflare', { wrangler })
    await set(deployCheck, 'deployCheck')
    await set(CONTROLLER, 'clusters', 0, 'controller')
    await write('controller.env', 'KUBE_TOKEN=write\n')
    const edge = useLaggingEdge(pattern)
    return { ...(await deploy()), left: edge.left }
  }

  test('waits for the first version and for its copy, also if the check only warns', async () => {
    const { code, err, left } = await deployBehind(`o${'n'.repeat(15)}o${'n'.repeat(15)}`)
    expect({ code, left }, err).toEqual({ code: 0, left: [] })
  })

  test('under deployCheck: warn, a version that gets no calls is only warned of', async () => {
    const { code, out, err, calls, endpoint } = await deployBehind('o')
    expect({ code, endpoint }, err).toEqual({ code: 0, endpoint: DEV })
    expect(err).toContain('warning: version new is deployed with all traffic, but')
    expect(out).not.toMatch(/Serving now|Next: /)
    expect(calls.at(-1)).toContain('wrangler.controller.json')
  })

  test('under deployCheck: stop, it fails the command, but the controller is deployed', async () => {
    const { code, out, err, calls, endpoint } = await deployBehind('o', 'stop')
    expect({ code, endpoint }, err).toEqual({ code: 2, endpoint: DEV })
    expect(err).toContain('countersign deploy: version new is deployed with all traffic, but')
    expect(out).toContain('Checked ')
    expect(out).not.toMatch(/Serving now|Deployed\./)
    expect(calls.at(-1)).toContain('wrangler.controller.json')
  })

  test.each([
    [
      'has a check key',
      [{ name: CHECK_KEY_VARIABLE, text: 'key' }],
      'replaces functions of 0.10.0',
    ],
    ['is from a plain wrangler deploy', [], 'If they are from before 0.11.0'],
  ])('says what an upgrade changes if the serving version %s', async (_, bindings, text) => {
    const print = (value: object) => `echo '${JSON.stringify(value, null, 1)}'`
    const wrangler = `case $1 in
      deployments) ${print({ versions: [{ version_id: 'new', percentage: 100 }] })} ;;
      versions) ${print({ resources: { bindings } })} ;;
    esac`
    const flags = `--target cloudflare --endpoint ${DEV}`
    const { deploy, set } = await createProject(flags, { wrangler })
    // Without a key, the check would send a review, which this edge does not answer.
    await set(['192.0.2.0/24'], 'clusters', 0, 'cidrs')
    useLaggingEdge('n')
    expect((await deploy()).err).toContain(text)
  })

  test("gives the controller its own variables and the registry's, but no sealing key", async () => {
    const flags = '--target cloudflare --images ghcr.io/shop/*'
    const { deploy, set, write, read } = await createProject(flags, { wrangler: report(DEV) })
    await set(CONTROLLER, 'clusters', 0, 'controller')
    await write('secrets.env', "COUNTERSIGN_SEAL=seal\nGHCR_TOKEN='read'\n")
    await write('controller.env', 'KUBE_TOKEN=write\n')
    expect(await deploy()).toMatchObject({ code: 0 })
    const sent = async (name: string) => JSON.parse(await read(`${name}.json.secrets`))
    expect(await sent('wrangler')).toEqual({ COUNTERSIGN_SEAL: 'seal', GHCR_TOKEN: 'read' })
    expect(await sent('wrangler.controller')).toEqual({ KUBE_TOKEN: 'write', GHCR_TOKEN: 'read' })
    for (const flag of ['--secrets-file=secrets.env', '--name=gate']) {
      const err = expect.stringContaining("would also apply to the controller's Worker")
      expect(await deploy(flag)).toMatchObject({ code: 2, err, calls: [] })
    }
  })
})

test('deploy --target server names the revision that Helm has deployed', async () => {
  const project = await createProject(
    '--target server --local-key --endpoint https://admission.test',
    {
      kubectl: 'case "$*" in *jsonpath*|config*) echo 1;; esac',
      helm: 'echo REVISION: 7',
    },
  )
  await project.set('warn', 'deployCheck')
  const { out, err } = await project.deploy('--set', 'image.repository=a')
  expect(out, err).toContain(`${HELM_SAYS.deployedRevision} 7 `)
})

test('deploy --target server says what an upgrade changes', async () => {
  const pod = {
    kind: 'Pod',
    metadata: { ownerReferences: [{ name: 'first' }] },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  }
  const serving = {
    kind: 'List',
    items: [{ kind: 'ReplicaSet', metadata: { name: 'first' } }, pod],
  }
  const project = await createProject('--target server --endpoint https://admission.test', {
    kubectl: `case "$*" in
      *jsonpath*|config*) echo 1;;
      *replicasets,pods*) echo '${JSON.stringify(serving)}';;
      exec*) while read -r line; do printf '%s,%s\\n' "\${line%%,*}" '${JSON.stringify(DESCRIBED).slice(1)}'; done;;
    esac`,
    helm: '',
  })
  await project.set('warn', 'deployCheck')
  const { err } = await project.deploy('--set', 'image.repository=a')
  expect(err).toMatch(/replaces functions of 0\.10\.0, and changes.*waiting for Helm/s)
})

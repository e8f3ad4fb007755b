import { describe, expect, test } from 'vitest'
import { FAULTS, KINDS, type LambdaFault } from '#test/fakes/lambda/service.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants, oneIn, testVariants } from '#test/runner/variants.ts'
import { type Files, openAccount, openDeployed, useRegistry } from './lambda-setup.ts'

useRegistry()

const says = (text: string | RegExp) => expect.stringMatching(text)
const WARN = { deployCheck: 'warn' }
const PLACEHOLDER = { endpoint: 'https://admission.example.com' }

describeVariants(['terraform', 'aws'] as const)('deploy --target %s', (target) => {
  test.each<[string, Files, string[], object]>([
    ['moves the aliases after the check', {}, [], { code: 0, serving: 'new new' }],
    [
      'leaves the aliases if the check fails',
      { key: 'other' },
      [],
      { code: 1, serving: 'old old' },
    ],
    ['takes --force', { key: 'other' }, ['--force'], { code: 0, serving: 'new new' }],
    ['only warns if told so', { key: 'other', config: WARN }, [], { code: 0, serving: 'new new' }],
  ])('%s', async (_, files, args, expected) => {
    const { project, account, lambda } = await openDeployed(target, files)
    const ran = await project.deploy(args)
    expect(ran).toMatchObject(expected)
    const version = lambda.getServingVersion('validate')
    expect(ran.said).toMatch(new RegExp(`Serving now: .*mutate:${version}, .*validate:${version}`))
    expect(account.toolCalls.flatMap((each) => each.args)).not.toContain('--force')
  })

  test('says what an upgrade changes before the tool runs', FULL_ONLY, async () => {
    const { project } = await openDeployed(target, { key: 'other' }, { claims: '0.10.0' })
    const said = says(/replaces functions of 0\.10\.0, and changes.*Nothing was deployed/s)
    expect(await project.deploy()).toMatchObject({ code: 1, said })
  })

  test('keeps the rights of the previous version until the new one serves', async () => {
    const { project, lambda, listRights } = await openDeployed(
      target,
      { rights: ['new key'] },
      { rights: ['old key'] },
    )
    const seen = new Set<string>()
    lambda.beforeCall = ({ version }) => {
      if (version === '2') seen.add(`${lambda.getServing('validate')?.id}: ${listRights()}`)
      return undefined
    }
    expect(await project.deploy()).toMatchObject({ code: 0, serving: 'new new' })
    expect([...seen].filter((each) => each.startsWith('old'))).toEqual(['old: new key,old key'])
    expect(listRights()).toEqual(['new key'])
  })

  testVariants(
    [
      ['a stopped deployment', { key: 'other' } as Files, 'old new'],
      ['a good one', {}, 'next next'],
    ],
    oneIn(3),
  )('finds the aliases on two versions, before %s', async (_, files, after) => {
    const { project, lambda, listServing } = await openDeployed(target)
    await project.build()
    project.applyPlainly()
    lambda.moveAlias('mutate', '1')
    expect(listServing()).toBe('old new')
    await project.edit('next', files)
    expect(await project.deploy()).toMatchObject({ serving: after })
  })

  test('does not end with 0 if the tool moves the aliases before the check', async () => {
    const { project, account, lambda } = await openDeployed(target)
    account.afterTool = () => {
      if (lambda.versions.length === 2) for (const kind of KINDS) lambda.moveAlias(kind, '2')
    }
    const said = says('moved before the new version was checked')
    expect(await project.deploy()).toMatchObject({ code: 2, serving: 'new new', said })
  })

  test.each([
    [
      'stop',
      { code: 2, serving: 'old old', said: says('would get traffic before it can be checked') },
    ],
    ['warn', { code: 0, serving: 'new new' }],
  ])(
    'takes a saved plan or package only under deployCheck: warn: %s',
    async (deployCheck, expected) => {
      const { project } = await openDeployed(target, { config: { deployCheck } })
      const args = target === 'aws' ? ['--package', 'out'] : ['-var', 'a=b', 'saved.tfplan']
      expect(await project.deploy(args)).toMatchObject(expected)
    },
  )

  test('does not hold its own reservations against the quota', FULL_ONLY, async () => {
    const { project, lambda } = await openDeployed(target)
    lambda.quota = { total: 200, unreserved: 100 }
    expect(await project.deploy()).toMatchObject({
      code: 0,
      said: expect.not.stringMatching('429'),
    })
  })

  test('shows the summary of a tool, and not its plan or its progress', FULL_ONLY, async () => {
    const { project } = await openDeployed(target)
    const { said } = await project.deploy()
    expect(said).toMatch(target === 'aws' ? /✅.*Service deployed/s : /Plan: .*Apply complete/s)
    expect(said).not.toMatch(/Refreshing|updated in-place|initialized|Synthesis|functions:/)
  })

  describe('for the first time', () => {
    async function prepare(files: Files = {}) {
      const opened = await openAccount(target)
      const project = await opened.checkOut()
      await project.edit('first', { config: PLACEHOLDER, ...files })
      const urls = Object.fromEntries(
        KINDS.map((kind) => [kind, opened.account.tools.getUrl(kind)]),
      )
      return { ...opened, project, urls }
    }

    testVariants<[string, Files, LambdaFault | undefined, number]>(
      [
        ['fails', { key: 'other' }, undefined, 1],
        ['is not allowed', {}, FAULTS.missingRight, 2],
      ],
      oneIn(3),
    )('records the endpoint although the check %s', async (_, files, fault, code) => {
      const { project, urls, failCalls } = await prepare(files)
      if (fault) failCalls({ action: 'GetAlias' }, fault)
      expect(await project.deploy()).toMatchObject({ code, said: says('deploy again before you') })
      expect(await project.readEndpoint()).toEqual(urls)
    })

    test('checks the build that has the recorded endpoint too', FULL_ONLY, async () => {
      const { project, account, urls } = await prepare()
      account.beforeTool = async ({ command }) => {
        if (command !== 'npm run' || account.lambda.versions.length === 0) return
        await project.edit('edited meanwhile', { key: 'other', config: { endpoint: urls } })
      }
      expect(await project.deploy()).toMatchObject({ code: 1, serving: 'first first' })
    })

    testVariants(
      [
        [
          'the default in a new account',
          10,
          50,
          { code: 2, serving: ' ', said: says('reserve 100') },
        ],
        ['one execution too many', 199, 50, { code: 2, serving: ' ', said: says('at least 1001') }],
        ['more than the default', 300, 101, { code: 2, serving: ' ', said: says('reserve 202') }],
        ['just enough', 200, 50, { code: 0 }],
        ['less than the default', 120, 10, { code: 0, said: expect.not.stringMatching('429') }],
        ['nothing', 10, -1, { code: 0, said: says(/answers 429.*\n.*\n.*forceIgnore/) }],
      ],
      oneIn(3),
    )('stops only at a quota that cannot fit: %s', async (_, unreserved, reserved, expected) => {
      const { project, account } = await prepare()
      account.lambda.quota.unreserved = unreserved
      account.tools.settings.reserved = reserved
      expect(await project.deploy()).toMatchObject(expected)
    })
  })
})

describe('a fault of Lambda while the serving version is asked', () => {
  const { throttled, internal, networkNotReady, inactive, pending } = FAULTS

  testVariants([throttled, internal, networkNotReady, inactive, pending])(
    'does not turn the check off if it passes: $name',
    async (fault) => {
      const { project, failCalls } = await openDeployed('terraform', { key: 'other' })
      failCalls({ action: 'Invoke', version: '1' }, fault, 2)
      expect(await project.deploy()).toMatchObject({ code: 1, serving: 'old old' })
    },
  )

  testVariants(
    [
      [throttled, 'answered 429 TooManyRequestsException; try again when'],
      [networkNotReady, 'answered 502 ENINotReadyException; try again'],
      [FAULTS.missingRight, /lambda:InvokeFunction on .*:1: .* allow that/],
      [FAULTS.expiredLogin, 'login has expired'],
      [FAULTS.wrongClock, "machine's clock"],
      [{ status: 403, name: 'UnrecognizedClientException' }, 'does not know your access key'],
    ],
    (_, at) => at === 1 || at === 2,
  )('stops the deployment, and is named, if it lasts: $name', async (fault, cause) => {
    const { project, failCalls, lambda } = await openDeployed('terraform')
    failCalls({ action: 'Invoke', version: '1' }, fault)
    expect(await project.deploy()).toMatchObject({ code: 2, said: says(cause) })
    expect(lambda.versions).toHaveLength(1)
  })

  test.each([
    ['cannot start', undefined, 'cannot start .*KMSAccessDeniedException'],
    ['crashes', () => Promise.reject(new Error('exit status 1')), ':1 has crashed'],
    ['answers no check', async () => ({ statusCode: 400 }), 'do not report their policies'],
  ])('differs from a version that %s, which is replaced', async (_, invoke, note) => {
    const { project, failCalls, lambda } = await openDeployed('terraform')
    if (invoke) lambda.versions[0] = { id: 'old', invoke }
    else failCalls({ action: 'Invoke', version: '1' }, FAULTS.cannotStart)
    expect(await project.deploy()).toMatchObject({ code: 0, serving: 'new new', said: says(note) })
  })
})

describe('Terraform', () => {
  testVariants(
    [
      [[], 1],
      [['old key'], 2],
    ],
    oneIn(3),
  )('applies again only if rights were kept: %j', async (rights, count) => {
    const { project, listCommands } = await openDeployed('terraform', {}, { rights })
    expect(await project.deploy(['-var', 'owner=shop'])).toMatchObject({ code: 0 })
    expect(listCommands().filter((each) => each === 'tofu apply')).toHaveLength(count)
  })

  test('shows a plan that has to be approved, without the progress', FULL_ONLY, async () => {
    const { project } = await openDeployed('terraform')
    const { said } = await project.deploy(['-auto-approve=false'])
    expect(said).toContain('will be updated in-place')
    expect(said).not.toContain('Refreshing')
  })

  test('does not stop at the quota if the provider has a login of its own', FULL_ONLY, async () => {
    const { account, checkOut } = await openAccount('terraform')
    const project = await checkOut()
    await project.edit('first')
    account.lambda.quota = { total: 10, unreserved: 10 }
    account.tools.settings.providerLogin = { assume_role: [] }
    expect(await project.deploy()).toMatchObject({ code: 0, said: says('warning: .* may run 10') })
  })

  const URL = 'https://mutate-prod.lambda-url.eu-central-1.on.aws'
  testVariants(
    [
      [{}, 2, 'replaced countersign-prod-mutate in eu-central-1 by countersign-live-mutate'],
      [{ endpoint: URL }, 2, `deleted ${URL}, which the clusters call`],
      [WARN, 0, 'warning: this deployment has replaced'],
    ],
    oneIn(3),
  )('tells of functions that another stage has replaced: %j', async (config, code, text) => {
    const { project, account } = await openDeployed('terraform', { config }, { config })
    account.tools.settings.stage = 'live'
    expect(await project.deploy()).toMatchObject({ code, said: says(text) })
  })
})

describe('osls', () => {
  test('is asked about the stack that it deploys, before the keys are changed', async () => {
    const { project, account } = await openDeployed('aws')
    await project.deploy(['-s', 'staging', '--conceal', '--param', 'memory=512'])
    const lines = account.toolCalls.map(({ command, args }) => [command, ...args].join(' '))
    expect([...new Set(lines)].slice(1, 3)).toEqual([
      'osls countersign-functions --stage=staging --param=memory=512',
      'cdk deploy --context stage=staging',
    ])
  })

  test(
    'packages one time in both runs, and gets --force only under deployCheck: warn',
    FULL_ONLY,
    async () => {
      const { project, account } = await openDeployed('aws')
      await project.deploy()
      const runs = () => account.toolCalls.filter(({ command }) => command === 'osls deploy')
      const [first, second] = runs().map(({ env }) => env.COUNTERSIGN_PACKAGED_AT)
      expect([first, second]).toEqual([says(/^20/), first])
      await project.edit('next', { config: WARN })
      await project.deploy(['--force'])
      expect(runs().slice(2)).toMatchObject([{ args: ['--force'] }])
    },
  )

  testVariants(
    [
      [true, { code: 0, said: expect.not.stringContaining('TTY') }],
      [false, { code: 2, said: says('TTY') }],
    ],
    oneIn(3),
  )(
    'and cdk get the terminal for a question, if there is one: %s',
    async (isInputTerminal, ran) => {
      const { project, account, listCommands } = await openDeployed('aws')
      account.beforeTool = ({ command }) => {
        if (
          command === 'cdk deploy' &&
          listCommands().indexOf(command) === listCommands().length - 1
        )
          throw new Error('security-sensitive updates, but terminal (TTY) is not attached')
      }
      expect(await project.deploy([], { isInputTerminal })).toMatchObject(ran)
    },
  )

  test(
    'has functions without an alias checked after they have the traffic',
    FULL_ONLY,
    async () => {
      const { project, account } = await openDeployed('aws', { key: 'other' })
      account.tools.settings.hasAliases = false
      expect(await project.deploy()).toMatchObject({ code: 1, said: says(/Serving now.*\$LATEST/) })
    },
  )
})

import { spawnSync } from 'node:child_process'
import { hostname } from 'node:os'
import { describe, expect, test } from 'vitest'
import { printedBlock } from '#test/fakes/block.ts'
import { FAULTS, KINDS, type LambdaFault } from '#test/fakes/lambda/service.ts'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants, oneIn, testVariants } from '#test/runner/variants.ts'
import { type Files, openDeployed, useRegistry } from './lambda-setup.ts'

useRegistry()

const says = (text: string | RegExp) => expect.stringMatching(text)
const OLD_KEY = { rights: ['old key'] }

/** Returns a function that does `work` the first time that it is told to. */
function once(work: () => unknown) {
  let isDone = false
  return async (isTime: boolean): Promise<undefined> => {
    if (isDone || !isTime) return
    isDone = true
    await work()
  }
}

describe('the move of the aliases', () => {
  const VALIDATE = { action: 'UpdateAlias', kind: 'validate' } as const
  const withTokens = (...tokens: string[]) => ({ cluster: { tokens: tokens.map(hashOf) } })

  testVariants<[string, LambdaFault, number, Files, object]>(
    [
      ['one fault', FAULTS.internal, 1, {}, { code: 0, serving: 'new new' }],
      ['lost responses', FAULTS.lostResponse, 99, {}, { code: 0, serving: 'new new' }],
      [
        'a lasting fault, by moving mutate back',
        FAULTS.internal,
        99,
        {},
        { code: 2, serving: 'old old', said: says('moved back to countersign-prod-mutate:1') },
      ],
      [
        'a lasting fault, without bringing a token back',
        FAULTS.missingRight,
        99,
        withTokens('token', 'leaked'),
        {
          code: 2,
          serving: 'new old',
          said: says(
            /bring back a token of cluster prod.*-validate --name live --function-version 2/,
          ),
        },
      ],
    ],
    oneIn(3),
  )('copes with %s', async (_, fault, times, old, expected) => {
    const { project, failCalls } = await openDeployed('terraform', {}, old)
    failCalls(VALIDATE, fault, times)
    expect(await project.deploy(['--force'])).toMatchObject(expected)
  })

  test('does not move mutate back to a version without a block', async () => {
    const more = [printedBlock([`sha256:${'a'.repeat(64)}`])]
    const { project, failCalls } = await openDeployed('terraform', { more })
    failCalls(VALIDATE, FAULTS.missingRight, 99)
    const said = says('bring back the images that policy block blocks')
    expect(await project.deploy()).toMatchObject({ code: 2, serving: 'new old', said })
  })

  test(
    'does not move mutate back to a version that cannot say what it accepts',
    FULL_ONLY,
    async () => {
      const { project, failCalls, lambda } = await openDeployed('terraform')
      lambda.versions[0] = { id: 'old', invoke: async () => ({ statusCode: 400 }) }
      failCalls(VALIDATE, FAULTS.missingRight)
      const said = says('might accept a key, token or exception that you have removed')
      expect(await project.deploy()).toMatchObject({ code: 2, serving: 'new old', said })
    },
  )

  testVariants(
    [
      [
        'another version',
        '3',
        { code: 2, serving: 'theirs old', said: says('another deployment') },
      ],
      ['a new permission', '1', { code: 0, serving: 'new new' }],
    ],
    oneIn(3),
  )('notices %s that comes at the last moment', async (_, version, expected) => {
    const { project, lambda } = await openDeployed('terraform')
    const interfere = once(() => {
      lambda.publish({ ...lambda.versions[0]!, id: 'theirs' })
      lambda.moveAlias('mutate', version)
    })
    lambda.beforeCall = ({ action }) => interfere(action === 'UpdateAlias')
    expect(await project.deploy()).toMatchObject(expected)
  })

  test(
    'waits for provisioned instances before it removes the previous rights',
    FULL_ONLY,
    async () => {
      const { project, account, lambda, listServing } = await openDeployed('terraform', {}, OLD_KEY)
      lambda.warmUpReadings = 3
      const seen: string[] = []
      account.beforeTool = ({ command }) => command === 'tofu apply' && seen.push(listServing())
      expect(await project.deploy()).toMatchObject({ code: 0, serving: 'new new' })
      expect(seen).toEqual(['old old', 'new new'])
    },
  )

  testVariants(
    [
      [1, 3, { code: 0, serving: 'new new', said: says('Waiting for Lambda') }],
      [0.1, 0, { code: 2, said: says(/splits its calls .*mutate:1 \(10% of the calls go to/) }],
    ],
    oneIn(3),
  )('begins with an alias that has the weight %s', async (weight, readingsLeft, expected) => {
    const { project, lambda } = await openDeployed('terraform')
    Object.assign(lambda.aliases.mutate!, { weights: { 7: weight }, readingsLeft })
    expect(await project.deploy()).toMatchObject(expected)
  })
})

describeVariants(['terraform', 'aws'] as const)('what serves was checked, on %s', (target) => {
  const APPLY = target === 'aws' ? 'osls deploy' : 'tofu apply'

  testVariants<[string, Files, object | undefined]>(
    [
      ['fails its check', { key: 'other' }, undefined],
      ['cannot invoke the new version', {}, { action: 'Invoke', version: '2' }],
      ['cannot invoke the serving version', {}, { action: 'Invoke' }],
      ['cannot even read the aliases', {}, { action: 'GetAlias' }],
    ],
    oneIn(3),
  )('after a deployment that %s, a plain apply moves nothing', async (_, files, refused) => {
    const { project, failCalls, listServing } = await openDeployed(target, files)
    if (refused) failCalls(refused, FAULTS.expiredLogin)
    expect((await project.deploy()).said).toMatch(
      /a plain `\w+ \w+` will not send traffic to this build/,
    )
    project.applyPlainly()
    expect(listServing()).toBe('old old')
    await project.edit('right')
    await project.build()
    expect([project.applyPlainly(), listServing()]).toEqual([true, 'right right'])
  })

  test(
    'a plain apply during the check moves nothing, and works after the deployment',
    FULL_ONLY,
    async () => {
      const { project, lambda, listServing } = await openDeployed(target)
      const seen: string[] = []
      const apply = once(() => {
        project.applyPlainly()
        seen.push(listServing())
      })
      lambda.beforeCall = ({ version }) => apply(version === '2')
      expect(await project.deploy()).toMatchObject({ code: 0, serving: 'new new' })
      expect([seen, project.applyPlainly()]).toEqual([['old old'], true])
    },
  )

  test('Ctrl-C at each step leaves both aliases on one checked version', FULL_ONLY, async () => {
    const { project, account, lambda, listServing } = await openDeployed(target, {}, OLD_KEY)
    const seen = new Set<string>()
    for (let last = 1, isInterrupted = true; isInterrupted; last++) {
      lambda.versions.length = 1
      for (const kind of KINDS) lambda.moveAlias(kind, '1')
      account.tools.statements = [{ Action: 'old key' }]
      const stop = new AbortController()
      const steps = new Set<string>()
      const reach = (step: string): undefined => {
        steps.add(`${account.toolCalls.length} ${step}`)
        if (steps.size === last) stop.abort()
      }
      account.afterTool = ({ command }) => reach(command)
      lambda.beforeCall = ({ action, kind }) => reach(action + (/Update/.test(action) ? kind : ''))
      const { code, serving, said } = await project.deploy([], { signal: stop.signal })
      isInterrupted = stop.signal.aborted
      expect(said).not.toMatch(/before the deadline|Serving now: unknown/)
      if (code === 0) expect(serving).toBe('new new')
      project.applyPlainly()
      expect(listServing(), `after ${[...steps][last - 1]}`).toBe(serving)
      seen.add(serving)
    }
    expect([...seen]).toEqual(['old old', 'new new'])
  })

  test('a build that replaces dist/ during the check gets no traffic', async () => {
    const { project, lambda } = await openDeployed(target, {}, OLD_KEY)
    const rebuild = once(async () => {
      await project.edit('unchecked')
      await project.build()
    })
    lambda.beforeCall = ({ version }) => rebuild(version === '2')
    expect(await project.deploy()).toMatchObject({ serving: 'new new' })
  })

  testVariants(
    ['asks the serving version', 'starts its tool', 'checks the new version'],
    (_, at) => at === 2,
  )('another folder deploys while this one %s, and keeps the traffic', async (when) => {
    const { project, account, lambda, checkOut, listRights } = await openDeployed(target)
    const other = await checkOut()
    await other.edit('theirs', { rights: ['their key'] })
    const deployOther = once(async () => expect(await other.deploy()).toMatchObject({ code: 0 }))
    account.beforeTool = ({ command }) => deployOther(command === APPLY && /tool/.test(when))
    lambda.beforeCall = ({ version }) => deployOther(version === (/serving/.test(when) ? '1' : '2'))
    const said = says(/another deployment/i)
    expect(await project.deploy()).toMatchObject({ code: 2, serving: 'theirs theirs', said })
    expect(listRights()).toContain('their key')
    project.applyPlainly()
    expect(KINDS.map((kind) => lambda.getServing(kind)?.id)).toEqual(['theirs', 'theirs'])
  })

  test(
    'a second deployment in the same folder is refused before it builds',
    FULL_ONLY,
    async () => {
      const { project, lambda, listCommands } = await openDeployed(target)
      let second: unknown
      const deployAgain = once(async () => {
        second = await project.deploy()
      })
      lambda.beforeCall = ({ version }) => deployAgain(version === '2')
      expect(await project.deploy()).toMatchObject({ code: 0 })
      expect(second).toMatchObject({ code: 2, said: says('is running in this folder') })
      expect(listCommands().filter((each) => each === 'npm run')).toHaveLength(1)
    },
  )
})

testVariants(
  [
    ['this machine', hostname(), 0],
    ['another machine, where it may still run', 'elsewhere', 2],
  ],
  oneIn(3),
)('the lock of a process that has ended on %s', async (_, host, code) => {
  const { project } = await openDeployed('terraform')
  await project.write('dist/deploy.lock', `${spawnSync('true').pid} ${host}\n`)
  expect(await project.deploy()).toMatchObject({ code })
})

describe('Terraform, when an interrupted deployment from another folder has published a version', () => {
  async function prepare() {
    const opened = await openDeployed('terraform', { rights: ['new key'] }, OLD_KEY)
    const other = await opened.checkOut()
    const stop = new AbortController()
    await other.edit('theirs', { rights: ['their key'], onInvoke: () => stop.abort() })
    const deployOther = once(() => other.deploy([], { signal: stop.signal }))
    return { ...opened, deployOther }
  }

  test('does not take that version for its own', async () => {
    const { project, account, deployOther } = await prepare()
    account.afterTool = ({ command }) => deployOther(command === 'tofu apply')
    const said = says('another deployment has replaced the code of countersign-prod-mutate')
    expect(await project.deploy(['--force'])).toMatchObject({ code: 2, serving: 'old old', said })
  })

  test(
    'does not move the aliases, since the roles have changed during the check',
    FULL_ONLY,
    async () => {
      const { project, lambda, deployOther } = await prepare()
      lambda.beforeCall = ({ version }) => deployOther(version === '2')
      const said = says('another deployment has published')
      expect(await project.deploy()).toMatchObject({ code: 2, serving: 'old old', said })
    },
  )

  test(
    'makes no second apply, which would take the rights of that version',
    FULL_ONLY,
    async () => {
      const { project, account, listServing, listRights, deployOther } = await prepare()
      account.beforeTool = () => deployOther(listServing() === 'new new')
      expect(await project.deploy()).toMatchObject({ code: 0, serving: 'new new' })
      expect(listRights()).toEqual(expect.arrayContaining(['their key', 'new key']))
    },
  )
})

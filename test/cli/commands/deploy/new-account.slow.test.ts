import { setImmediate as nextTurn } from 'node:timers/promises'
import { describe, expect } from 'vitest'
import { FAULTS, type LambdaCall } from '#test/fakes/lambda/service.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { openFleet } from './fleet/fleet.ts'
import { useRegistries } from './fleet/registries.ts'
import { openAccount, openDeployed, type Target, useRegistry } from './lambda-setup.ts'

useRegistry()
useRegistries()

describe('the check takes a quarter of the executions', () => {
  interface Account {
    quota: number
    reserved?: number
    provisioned?: number
    forbidden?: LambdaCall['action']
  }
  const workloads = (['old', 'new', 'both'] as const).map((image) => ({ name: image, image }))

  testVariants<[string, Account, number]>([
    ['of a new account', { quota: 10 }, 2],
    ['that each function reserves', { quota: 1000, reserved: 4 }, 2],
    ['that provisioned instances leave', { quota: 1000, reserved: 50, provisioned: 45 }, 2],
    ['of a new account, without a quota', { quota: 1000, forbidden: 'GetAccountSettings' }, 2],
    ['of the quota, without a reservation', { quota: 12, forbidden: 'GetFunctionConcurrency' }, 3],
    ['but at least one', { quota: 3 }, 1],
  ])('%s', async (_, { quota, reserved, provisioned = 0, forbidden }, expected) => {
    const clusters = { east: {}, west: {} }
    const fleet = await openFleet({ clusters }, { east: workloads, west: workloads })
    const { lambda } = fleet.account
    Object.assign(lambda, { quota: { total: quota, unreserved: quota }, reserved, provisioned })
    lambda.beforeCall = async ({ action }) => {
      // Calls that were sent together get the time to arrive together.
      await nextTurn()
      return action === forbidden ? FAULTS.missingRight : undefined
    }
    await fleet.edit({ clusters, keys: ['other', 'release'] })
    expect(await fleet.deploy()).toMatchObject({ code: 0, hasMoved: true })
    expect(lambda.peakExecutions).toBe(expected)
  })
})

describe('provisioned instances that take all reserved executions', () => {
  testVariants<[string, Target, boolean, string]>(
    [
      ['are named', 'terraform', true, 'take 50 of its 50 reserved executions, which leaves 0'],
      ['are suspected if they cannot be read', 'aws', false, 'or provisioned instances take them'],
    ],
    oneIn(3),
  )('%s, and reserving more helps', async (_, target, mayRead, text) => {
    const { project, account, lambda, failCalls } = await openDeployed(target)
    Object.assign(lambda, { reserved: 50, provisioned: 50 })
    if (!mayRead) failCalls({ action: 'GetProvisionedConcurrencyConfig' }, FAULTS.missingRight, 99)
    const said = expect.stringContaining(text)
    expect(await project.deploy()).toMatchObject({ code: 2, serving: 'old old', said })
    account.beforeTool = ({ command }) => {
      if (/apply|deploy/.test(command)) lambda.reserved = 51
    }
    expect(await project.deploy()).toMatchObject({ code: 0, serving: 'new new' })
  })
})

describe('a first deployment that fails', () => {
  const refusal = (mb: number, space = ' ') =>
    `ValidationException: 'MemorySize' value failed to satisfy constraint: Member must have value less than or${space}equal to ${mb}`

  testVariants<[string, Target, string[], string, RegExp | undefined]>(
    [
      [
        'at the memory',
        'terraform',
        [],
        refusal(512),
        /only 512 MB in .*`memory_size = 512`.*29% of/,
      ],
      ['at the memory', 'aws', [], refusal(512), /only 512 MB in .*`memory: 512`.*29% of a vCPU/],
      [
        'at a higher limit, after an approval',
        'terraform',
        ['-auto-approve=false'],
        refusal(3008, '\n│ '),
        /only 3008 MB in .*`memory_size = 3008`, and deploy again\.\n/,
      ],
      ['in a tool that has the terminal', 'aws', ['--verbose'], 'no', /If Lambda .*`memory: 512`/],
      ['at something else', 'terraform', [], 'AccessDenied', undefined],
    ],
    oneIn(3),
  )('%s gets the advice that fits: %s', async (_, target, args, error, advice) => {
    const { account, checkOut } = await openAccount(target)
    const project = await checkOut()
    await project.edit('first')
    account.beforeTool = ({ command }) => {
      if (command === 'tofu apply' || command === 'osls deploy') throw new Error(error)
    }
    const { code, said } = await project.deploy(args)
    expect(code).toBe(2)
    if (advice === undefined) expect(said).not.toMatch(/memory/i)
    else expect(said).toMatch(advice)
  })
})

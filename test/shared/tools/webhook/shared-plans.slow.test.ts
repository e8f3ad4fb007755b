import { describe, expect, it } from 'vitest'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { generateWebhooks, planVerifiedLists } from '#shared/tools/webhook/generate.ts'
import { MAX_PLANS } from '#shared/tools/webhook/shared-plans.ts'
import type { WebhookOptions } from '#shared/tools/webhook/types.ts'
import { hashList } from '#shared/tools/webhook/verified-list/list-hash.ts'
import { firstOfEach, testVariants } from '#test/runner/variants.ts'
import { OPTIONS } from './generate-setup.ts'
import { compiled } from './policies.ts'
import { NO_HOST_NETWORK } from './shared-plans-fixtures.ts'

type Replacements = NonNullable<WebhookOptions['replacements']>

/** A row for each option, so that a new one fails to compile until it has its own. */
type Changes<Options> = { [Name in keyof Options]-?: [NonNullable<Options[Name]>, Sharing] }
type Sharing = 'shares' | 'plans anew'

const REPLACEMENTS: Replacements = { settings: 'a' }
const BASE: WebhookOptions = { ...OPTIONS, replacements: REPLACEMENTS }
const SELECTOR = { matchLabels: { team: 'shop' } }

const OF_OPTIONS: Changes<Omit<WebhookOptions, 'replacements'>> = {
  target: [{ kind: 'service', namespace: 'platform', name: 'admission' }, 'shares'],
  caBundle: [btoa('-----BEGIN CERTIFICATE-----'), 'shares'],
  labels: [{ team: 'shop' }, 'shares'],
  annotations: [{ team: 'shop' }, 'shares'],
  policySet: ['0123456789ab', 'plans anew'],
  baseName: ['other.example.com', 'plans anew'],
  namespaceSelector: [SELECTOR, 'plans anew'],
  objectSelector: [SELECTOR, 'plans anew'],
  forceIgnore: [true, 'plans anew'],
  excludeBootstrap: [true, 'plans anew'],
  timeouts: [{ validateSeconds: 7 }, 'plans anew'],
  onMissing: ['deny', 'plans anew'],
  pin: ['pods', 'plans anew'],
  minor: [34, 'plans anew'],
  platform: ['gke', 'plans anew'],
  isStatic: [true, 'plans anew'],
  lacksApiLogin: [true, 'plans anew'],
}

const OF_REPLACEMENTS: Changes<Replacements> = {
  settings: ['c', 'shares'],
  exceptions: [new Set(), 'plans anew'],
  isAuditMode: [true, 'plans anew'],
  hasDigestMap: [true, 'plans anew'],
  skipsNoPod: [true, 'plans anew'],
}

const withReplacements = (more: Partial<Replacements>) => ({
  ...BASE,
  replacements: { ...REPLACEMENTS, ...more },
})

const ROWS = [
  ...Object.entries(OF_OPTIONS).map(([name, [value, sharing]]) => ({
    name,
    sharing,
    options: { ...BASE, [name]: value },
  })),
  ...Object.entries(OF_REPLACEMENTS).map(([name, [value, sharing]]) => ({
    name: `replacements.${name}`,
    sharing,
    options: withReplacements({ [name]: value }),
  })),
]

const load = () => compiled({ name: 'signed' }, NO_HOST_NETWORK)

/** An object that only planning creates, so it is the same one exactly if the plan is. */
async function getPlanned(policies: readonly CompiledPolicy[], options: WebhookOptions) {
  return (await planVerifiedLists(policies, options)).passing[0]?.members
}

describe('plans that clusters share', () => {
  testVariants(
    ROWS,
    firstOfEach(({ sharing }) => sharing),
  )('a cluster with another $name $sharing', async ({ sharing, options }) => {
    const policies = await load()
    expect((await generateWebhooks(policies, BASE)).errors).toEqual([])
    const first = await getPlanned(policies, BASE)
    expect(first).toBeDefined()
    expect((await getPlanned(policies, options)) === first).toBe(sharing === 'shares')
    const alone = await generateWebhooks(await load(), options)
    expect(await generateWebhooks(policies, options)).toEqual(alone)
  })

  it('a list has the hash of its policies under the settings of its cluster', async () => {
    const { lists, passing } = await planVerifiedLists(await load(), { ...BASE, policySet: 'c' })
    const forms = passing[0]!.members.flatMap((member) => member.forms)
    expect(passing[0]!.hash).toBe(await hashList(forms, 'a', []))
    const hash = await hashList(lists[0]!.policies, 'a', [])
    expect(lists).toMatchObject([{ hash, widestHash: hash }])
  })

  it('sets of exceptions are compared by their members', async () => {
    const policies = await load()
    const plan = (...names: string[]) =>
      getPlanned(policies, withReplacements({ exceptions: new Set(names) }))
    const first = await plan('a', 'b')
    expect(await plan('b', 'a')).toBe(first)
    expect(await plan('a', 'c')).not.toBe(first)
  })

  it('a cluster with other policies plans anew, though its first one is the same', async () => {
    const policies = await load()
    const [signed] = policies
    expect(await getPlanned(policies, BASE)).toBeDefined()
    expect(await getPlanned([signed!], BASE)).toBeUndefined()
    const others = await compiled({ ...NO_HOST_NETWORK, name: 'other' })
    expect((await getPlanned([signed!, ...others], BASE))?.[0]?.source.key).toBe('other')
  })

  it('an option that JSON would lose is refused', async () => {
    const options = { ...BASE, later: new Map([['a', 1]]) }
    await expect(getPlanned(await load(), options)).rejects.toThrow('later cannot be compared')
  })

  it('the notes and errors of one cluster do not reach the next', async () => {
    const policies = await load()
    const { errors } = await generateWebhooks(policies, { ...BASE, caBundle: 'AAAA' })
    expect(errors).not.toEqual([])
    expect((await generateWebhooks(policies, BASE)).errors).toEqual([])
  })

  it('only the plans that were used last are kept', async () => {
    const policies = await load()
    const plan = (at: number) => getPlanned(policies, { ...BASE, policySet: `${at}` })
    const [used, unused] = [await plan(0), await plan(1)]
    for (let at = 2; at <= MAX_PLANS; at++) {
      expect(await plan(0)).toBe(used)
      await plan(at)
    }
    expect(await plan(1)).not.toBe(unused)
  })
})

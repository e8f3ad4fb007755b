import { describe, expect, it } from 'vitest'
import {
  type CommandFigures,
  checkDefaultDeny,
  checkFleet,
  checkGrowth,
  type Figures,
} from './report.ts'

const SYNC = { name: 'sync', cpu: 2, megabytes: 100, registryRequests: 50, apiRequests: 0 }
const SERVER = { acceptingMs: 100, unguardedMs: 3, listedMs: 5, calls: 0, blocking: [] }
const SMALL: Figures = { scale: 0.1, commands: [SYNC], server: SERVER, failures: [] }

const withSync = (changes: Partial<CommandFigures>) => ({ commands: [{ ...SYNC, ...changes }] })

describe('the targets of the large cluster', () => {
  it.each<[string, Partial<Figures>, string[]]>([
    ['linear growth meets them', withSync({ cpu: 20, registryRequests: 500 }), []],
    ['quadratic CPU misses one', withSync({ cpu: 200 }), ['sync, CPU with more workloads']],
    [
      'requests where there were none miss one',
      withSync({ apiRequests: 1 }),
      ['sync, to the cluster'],
    ],
    ['a figure that falls to 0 misses one', withSync({ megabytes: 0 }), ['sync, peak MB']],
    [
      'a slow API server misses one',
      { server: { ...SERVER, acceptingMs: 1300 } },
      ['accepting the webhooks'],
    ],
  ])('%s', (_, changes, missed) => {
    const verdicts = checkGrowth(SMALL, SMALL, { ...SMALL, scale: 1, ...changes })
    const names = verdicts.filter(({ isMet }) => !isMet).map(({ text }) => text.split(':')[0])
    expect(names).toEqual(missed)
  })

  it.each([
    ['CPU that grows with policies times workloads meets them', 20, true],
    ['CPU that is quadratic in the policies misses one', 200, false],
  ])('%s', (_, cpu, isMet) => {
    const large = { ...SMALL, scale: 1, ...withSync({ cpu: 200 }) }
    const verdicts = checkGrowth(SMALL, { ...SMALL, ...withSync({ cpu }) }, large)
    expect(verdicts.every((each) => each.isMet)).toBe(isMet)
  })

  it.each([
    ['twice the CPU of one cluster meets the target', 4, true],
    ['more than that misses it', 4.1, false],
    ['a fleet that was not measured misses it', Number.NaN, false],
  ])('%s', (_, all, isMet) => {
    expect(checkFleet({ one: 2, all }).isMet).toBe(isMet)
  })

  it.each([
    ['a quarter more CPU with default deny meets the target', 5, true],
    ['more than a quarter misses it', 5.1, false],
    ['a command that was not measured misses it', Number.NaN, false],
  ])('%s', (_, withCpu, isMet) => {
    expect(checkDefaultDeny({ name: 'audit', withCpu, withoutCpu: 4 }).isMet).toBe(isMet)
  })
})

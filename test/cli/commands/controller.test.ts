import { describe, expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { findTurn } from '#functions/fleet/turns.ts'
import { having, minimal } from '../config/parse-setup.ts'

const server = 'https://127.0.0.1:1'
const LOGIN = { server, tokenEnv: 'TOKEN' }
const eks = { cluster: 'prod', region: 'eu-west-1' }

describe('clusters[].controller', () => {
  test.each([
    ['no login', { server, sync: true }, 'give either tokenEnv, or tokenFile, or eks'],
    ['two logins', { ...LOGIN, eks, sync: true }, 'give either tokenEnv, or tokenFile, or eks'],
    ['no task', LOGIN, 'has nothing to do'],
    ['reports without an audit', { ...LOGIN, sync: true, reports: true }, 'needs audit: true'],
    ['plain HTTP', { ...LOGIN, sync: true, server: 'http://127.0.0.1' }, 'expected https://'],
    ["the functions' variable", { server, tokenEnv: 'SEAL', sync: true }, 'a login of its own'],
  ])('is refused with %s', (_name, controller, message) => {
    expect(() => parseConfig(having('clusters.0.controller', controller))).toThrow(message)
  })

  test.each([
    [1, 15, 15],
    [4, 15, 12],
    [30, 15, 30],
  ])('on a Worker, %i clusters with %i minutes each run every %i', (count, interval, period) => {
    const controller = { ...LOGIN, audit: true, intervalMinutes: interval }
    const { clusters } = parseConfig({
      ...minimal,
      clusters: Array.from({ length: count }, (_, at) => ({
        name: `c${at}`,
        tokens: [`${at}`.padStart(64, 'a')],
        controller,
      })),
    })
    const turns = Array.from({ length: 2 * period }, (_, at) => findTurn(clusters, at * 60_000))
    for (const { name } of clusters)
      expect(turns.lastIndexOf(name) - turns.indexOf(name)).toBe(period)
    expect(turns.filter(Boolean)).toHaveLength(2 * count)
  })
})

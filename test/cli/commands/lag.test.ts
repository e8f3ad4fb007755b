import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { chooseWaitForLag, LAG_PAUSE_MS } from '#cli/common/lag.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { skipPauses } from '#test/fakes/timers.ts'
import { minimal } from '../config/parse-setup.ts'
import { recorder } from '../harness.ts'

const ON_WORKERS_DEV = parseConfig({ ...minimal, endpoint: 'https://gate.shop.workers.dev' })

describe('the wait of sync and status for Cloudflare', () => {
  test.each([
    ['applies on workers.dev', ON_WORKERS_DEV, 'main.tf', true],
    ['applies to a Worker with a domain', parseConfig(minimal), 'wrangler.jsonc', true],
    ['does not apply to another target', parseConfig(minimal), 'main.tf', false],
  ])('%s', async (_, config, file, applies) => {
    const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    onTestFinished(() => rm(folder, { recursive: true }))
    await writeFile(path.join(folder, file), '')
    const found = chooseWaitForLag(recorder().io, config, path.join(folder, 'countersign.yaml'))
    expect(found !== undefined).toBe(applies)
  })

  test.each([
    ['lasts 45 seconds, however many clusters ask', undefined, 22, 1],
    ['is shorter under a short timeout', 5000, 2, 1],
    ['is left out if no pause fits', 1000, 0, 0],
  ])('%s', async (_, maxMs, pauses, notices) => {
    vi.useFakeTimers({ toFake: ['Date'] })
    onTestFinished(() => void vi.useRealTimers())
    skipPauses(LAG_PAUSE_MS)
    const { io, ran } = recorder()
    const waitForLag = chooseWaitForLag(io, ON_WORKERS_DEV, 'countersign.yaml', maxMs)!
    let count = 0
    for (let asked = 0; asked < 30; asked++) {
      if (await waitForLag()) count++
      vi.setSystemTime(Date.now() + LAG_PAUSE_MS)
    }
    expect([count, ran.err.split('Asking again').length - 1]).toEqual([pauses, notices])
  })

  test('ends with an interruption', async () => {
    const { io } = recorder({ signal: AbortSignal.abort() })
    expect(await chooseWaitForLag(io, ON_WORKERS_DEV, 'countersign.yaml')!()).toBe(false)
  })
})

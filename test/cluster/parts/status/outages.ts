import { readFileSync, rmSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { DRY_RUN_SAYS } from '#test/sentences/sync.ts'
import type { Outage } from '../functions.ts'
import type { Files } from '../sync.ts'
import { fleet, install, listProblems, OPEN, replace, shell, status, VALIDATING } from './setup.ts'

/** What `status` and `sync --check` say when a login or the functions hang or refuse. */
export function testOutages(): void {
  test(
    'ends at the timeout although the login plugin has a child that goes on',
    FULL_ONLY,
    async () => {
      const config = JSON.parse(readFileSync(`${fleet.workspace.folder}/.kube/config`, 'utf8'))
      // The child holds the plugin's output until the command has ended and the test removes the file.
      const args = ['-c', '(while [ -e waiting ]; do sleep 0.2; done) & wait']
      const exec = {
        apiVersion: 'client.authentication.k8s.io/v1',
        command: 'sh',
        args,
        interactiveMode: 'Never',
      }
      fleet.workspace.write('plugin.json', { ...config, users: [{ name: 'one', user: { exec } }] })
      const waiting = fleet.workspace.write('waiting', '')
      onTestFinished(() => rmSync(waiting))
      expect(
        await status('--cluster one --kubeconfig plugin.json --timeout 2s', { asProcess: true }),
      ).toMatchObject({
        code: 2,
      })
    },
  )

  test(
    'clusters whose functions hang end at the timeout, and keep what was found before',
    FULL_ONLY,
    async () => {
      await replace(VALIDATING, '/metadata/annotations/countersign.dev~1paused', 'why')
      const { code, clusters } = await fleet.functions.while({ mutate: 'slow' }, () =>
        status('--timeout 5s', { asProcess: true }),
      )
      expect([code, ...clusters.map(listProblems)]).toEqual([
        1,
        ['fail paused', 'unknown not-tested'],
        ['unknown not-tested'],
      ])
    },
  )

  test.each<[string, Files, Outage, RegExp]>([
    ['are down', {}, { validate: 'down' }, DRY_RUN_SAYS.validateDown],
    ['are in another mode', { one: { mode: 'audit' } }, {}, DRY_RUN_SAYS.enforcing],
    [
      'are down, and answer only the API server',
      { one: { bearer: [hashOf('b')] } },
      { validate: 'down' },
      DRY_RUN_SAYS.callFailed,
    ],
  ])('sync --check warns if the functions %s', FULL_ONLY, async (_, files, outage, warning) => {
    await install(files)
    const { code, stdout } = await fleet.functions.while(outage, () =>
      shell('countersign sync --check --cluster one'),
    )
    expect([code, stdout]).toEqual([0, expect.stringMatching(`warning: ${warning.source}`)])
  })

  test.each<[string, Files, 403 | 429, RegExp]>([
    ['throttling', {}, 429, DRY_RUN_SAYS.throttled],
    ['a firewall', {}, 403, DRY_RUN_SAYS.forbidden],
    ['throttling behind webhooks that fail open', OPEN, 429, DRY_RUN_SAYS.throttledAtAll],
  ])('status and sync name %s', FULL_ONLY, async (_, files, validate, cause) => {
    if (files === OPEN) await install(files)
    await fleet.functions.while({ validate }, async () => {
      const [found, synced] = await Promise.all([
        status(),
        shell('countersign sync --check --cluster one'),
      ])
      expect(found.code).toBe(1)
      expect(JSON.stringify(found.problems)).toMatch(cause)
      expect(synced.stdout).toMatch(cause)
      expect(synced.stdout).not.toContain(DRY_RUN_SAYS.deployThis)
    })
  })
}

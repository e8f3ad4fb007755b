import { expect, onTestFinished, test } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { pod } from '../objects.ts'
import { exception } from '../policies.ts'
import { writeLogin } from '../verdicts.ts'
import { deploy, fleet, install, listProblems, RUNNING, status } from './setup.ts'

/** What `status` notes in a cluster that is protected. */
export function testNotes(): void {
  test('notes audit mode and what ends soon, and exits with 0', FULL_ONLY, async () => {
    const soon = new Date(Date.now() + 86_400_000).toISOString()
    const ending = (name: string, expiresAt: string) =>
      exception(name, { images: ['a/b'], expiresAt })
    const policies = [
      fleet.policy('signed'),
      ending('soon', soon),
      ending('late', '2999-01-01T00:00:00Z'),
    ]
    const files = { policies, one: { mode: 'audit', notAfter: soon, policies: ['signed'] } }
    onTestFinished(() => deploy())
    await deploy(files)
    await install(files)
    const found = await status()
    expect({ ...found, problems: listProblems(found) }).toMatchObject({
      code: 0,
      files: { deny: [], audit: ['signed'] },
      exceptions: [{ name: 'default/soon', expiresAt: soon }],
      problems: ['note audit-only', 'note exception-ends', 'note access-ends'],
    })
  })

  test(
    'notes a policy that covers nothing, and an ended exception while its Pod runs',
    FULL_ONLY,
    async () => {
      const { one, images } = fleet
      const ended = (name: string, image: string) =>
        exception(name, { images: [image], expiresAt: '2020-01-01T00:00:00Z' })
      const policies = [
        fleet.policy('signed'),
        fleet.policy('mistyped', { matchImageReferences: [{ glob: 'registry.test/shops/*' }] }),
        ended('needed', images.unsigned.tag),
        ended('needless', 'a/b'),
      ]
      await one.clear()
      await expect.poll(async () => (await one.verdicts()).unsigned).toBe('admitted')
      await one.api('POST', RUNNING, pod(images.signed.pinned, { name: 'api' }))
      await one.api('POST', RUNNING, pod(images.unsigned.pinned, { name: 'legacy' }))
      onTestFinished(async () => {
        for (const name of ['api', 'legacy']) await one.send('DELETE', `${RUNNING}/${name}`)
        await deploy()
      })
      await deploy({ policies })
      await install({ policies })
      const look = async (user?: string) => {
        const { code, problems } = await status(
          `--cluster one --kubeconfig ${writeLogin(fleet, user)}`,
        )
        const said = problems.filter(({ type }) => /^(unused|exception)-/.test(type))
        return [code, ...said.map(({ message }) => message)]
      }
      const unused = (workloads: string) => STATUS_SAYS.coversNothing('mistyped', workloads)
      expect(await Promise.all([look(), look('sync')])).toEqual([
        [
          0,
          unused('2 workloads'),
          STATUS_SAYS.exceptionEnded(
            'default/needed',
            '2020-01-01T00:00:00.000Z',
            'default/legacy',
          ),
        ],
        [
          0,
          expect.stringMatching(STATUS_SAYS.exceptionMayBeNeeded('default/needed')),
          expect.stringMatching(STATUS_SAYS.exceptionMayBeNeeded('default/needless')),
        ],
      ])
      await one.send('DELETE', `${RUNNING}/legacy`)
      expect(await look()).toEqual([0, unused('1 workload')])
    },
  )
}

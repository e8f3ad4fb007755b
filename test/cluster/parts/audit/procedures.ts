import { describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { FULL_ONLY } from '#test/runner/full.ts'
import { openGuide } from '../guide.ts'
import { pod, workload } from '../objects.ts'
import { DENIED, trusting, UNSIGNED } from '../policies.ts'
import { images, ns, stage } from '../suite.ts'
import { audit, deleteWorkloads, idOf, read, start } from './setup.ts'

/** Follows the guides whose steps rely on the audit. */
export function testProcedures(): void {
  describe('the procedures of the manual', () => {
    const open = (page: string) =>
      openGuide(stage.project, page, {
        'ghcr.io': stage.registry.host,
        'shop/Deployment': `${ns.name}/Deployment`,
      })
    const propose = (policy: object) =>
      stage.workspace.write('policies/all.yaml', stringify(policy))
    const findImage = (text: string) => /^ {4}(\S+@sha256:\w+)$/m.exec(text)?.[1] ?? ''

    /** Deletes the Deployment's Pod, and waits for the next. */
    async function replacePod(): Promise<void> {
      await ns.kubectl('delete pods --all --force')
      await start(ns, 1, '')
    }

    test('from Audit to Deny', FULL_ONLY, async () => {
      const run = open('deny.md')
      const image = await stage.registry.push('legacy')
      stage.workspace.write('image-signing.key', read(stage.workspace, 'team.key'))
      await stage.install({ policies: [stage.policy('signed', { validationActions: ['Audit'] })] })
      await ns.create(workload('Deployment', image.tag))
      await start(ns, 1, idOf(image))

      const denying = stage.policy('signed', { validationActions: ['Deny'] })
      propose(denying)
      const found = await run('List what would be denied', { exitCode: 1 })
      await run('Sign the images that you trust', { image: findImage(found) })
      await stage.project.countersign('audit --policies policies')

      await stage.install({ policies: [denying] })
      await stage.project.countersign('sync')
      await replacePod()
      expect(await ns.refusal('create -f -', pod(images.unsigned.tag))).toContain(DENIED)
      await deleteWorkloads()
    })

    test('rotating a signing key', FULL_ONLY, async () => {
      const run = open('rotating.md')
      const keys = {
        old: read(stage.workspace, 'team.pub'),
        new: await stage.registry.newKey('new'),
      }
      const accepting = (...names: (keyof typeof keys)[]) =>
        stage.policy('signed', {
          attestors: names.map((name) => ({ ...trusting({ data: keys[name] })[0], name })),
          validations: [
            {
              expression: `images.containers.all(image, verifyImageSignatures(image, [${names.map((name) => `attestors.${name}`)}]) > 0)`,
              message: UNSIGNED,
            },
          ],
        })
      const image = await stage.registry.push('rotated', { key: 'team' })
      await stage.install({ policies: [accepting('old', 'new')] })
      await ns.create(workload('Deployment', image.tag))
      await start(ns, 1, idOf(image))

      await run('Count the images that need the old key')
      propose(accepting('new'))
      const found = await run('List those images', { exitCode: 1 })
      await run('Sign them with the new key', { image: findImage(found) })
      await run('Stop trusting the old key')
      propose(accepting('old', 'new'))
      const { code, report } = await audit('countersign audit')
      expect([code, report.attestors]).toMatchObject([
        0,
        [
          { policy: 'signed', attestor: 'old', images: 1, alone: 0 },
          { policy: 'signed', attestor: 'new', images: 1, alone: 0 },
        ],
      ])

      await stage.install({ policies: [accepting('new')] })
      await replacePod()
      expect(await ns.refusal('create -f -', pod(images.signed.tag))).toContain(DENIED)
    })
  })
}

// @module-tag full
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { blocksOf, readPage } from '#test/docs/pages.ts'
import { pod } from './parts/objects.ts'
import {
  applySharedImage,
  chooseForOneWorkload,
  pinByRestart,
  pinHelmRelease,
  pinHelmReleaseInPlace,
  pinInPlace,
  pinInPlaceAndEdit,
  restartAfterPush,
  unpinWorkload,
} from './parts/pinning-guide.ts'
import { UNSIGNED } from './parts/policies.ts'
import { isMissing } from './parts/programs.ts'
import { describeCluster, images, installed, ns, stage } from './parts/suite.ts'
import { breakGlassInOrder } from './parts/suspending.ts'
import { succeeded } from './parts/workspace.ts'

const GUIDE = blocksOf(readPage('docs/guides/gitops.md'))
const blockOf = (start: string) => GUIDE.find(({ text }) => text.startsWith(start))!.text

/** Both tools apply like this, Argo CD with ServerSideApply=true. */
const SERVER_SIDE = '--server-side --force-conflicts --field-manager=gitops -f -'

describeCluster('GitOps', () => {
  describe.skipIf(['kustomize', 'flux'].some(isMissing))('webhooks from Git', () => {
    const read = (name: string) => readFileSync(path.join(stage.workspace.folder, name), 'utf8')
    const flux = (variable: string) =>
      stage.project.shell(
        `kustomize build deploy/prod-eu | ${variable}=$(cat cluster.token) flux envsubst --strict`,
      )
    const argo = (application: string) => {
      const { command, args } = parse(blockOf('# argocd/plugin.yaml')).spec.generate
      const script = args[0].replace('/tokens/', `${stage.workspace.folder}/tokens/`)
      const env = { ARGOCD_APP_NAME: application }
      return stage.workspace.run('env', ['--chdir=deploy/prod-eu', ...command, script], { env })
    }

    beforeAll(async () => {
      const { project, policy, workspace } = stage
      project.write({
        policies: [policy('signed')],
        staleWebhooks: 'evaluate',
        cluster: { webhooks: { caFile: 'ca.pem', companion: true } },
      })
      await project.deploy()
      succeeded(await project.shell(blockOf('countersign webhooks')))
      workspace.write('tokens/prod-eu', `${read('cluster.token')}\n`)
      workspace.write('tokens/empty', '')
    })

    test('get their token from either tool, decide, and have no diff afterwards', async () => {
      const { plane, neighbours, project } = stage
      const inGit = succeeded(await project.shell('cat deploy/prod-eu/*')).stdout
      expect(inGit).not.toContain(read('cluster.token'))
      const { stdout } = succeeded(await flux('COUNTERSIGN_TOKEN'))
      expect(succeeded(await argo('prod-eu')).stdout).toBe(stdout)
      succeeded(await plane.kubectl(`apply ${SERVER_SIDE}`, stdout))
      await neighbours.inForce()
      expect(await ns.refusal('create -f -', pod(images.unsigned.tag))).toContain(UNSIGNED)
      await ns.create(pod(images.signed.tag))
      expect(await plane.kubectl(`diff ${SERVER_SIDE}`, stdout)).toMatchObject({
        code: 0,
        stdout: '',
      })
      succeeded(await plane.kubectl('delete -f -', stdout))
    })

    test.each([
      ['Flux with a misnamed key', () => flux('TOKEN')],
      ['the plugin for another Application', () => argo('other')],
      ['the plugin with an empty token', () => argo('empty')],
    ])('are not rendered by %s', async (_, render) => {
      const { code, stdout } = await render()
      // Flux's command prints the lines before the one that fails.
      expect([code === 0, stdout.includes('url:')]).toEqual([false, false])
    })
  })

  describe.each(['workloads', 'pods'])('with pin: %s', (pin) => {
    installed(() => ({ cluster: { pin } }))

    if (pin === 'pods') {
      test("the guide's annotation pins one workload from its next image on", chooseForOneWorkload)
      test("the guide's steps unpin a workload whose tag stays the same", unpinWorkload)
      return
    }

    test('a restart after a push gives the warning that the guide shows', restartAfterPush)

    test.skipIf(isMissing('flux'))(
      "breaking the glass in the runbook's order changes no template",
      breakGlassInOrder,
    )

    test.skipIf(isMissing('helm'))(
      'a release of Helm 4 that got its digest as the guide says can be upgraded and rolled back',
      pinHelmRelease,
    )
  })

  describe('with pin: pods and defaults', () => {
    installed(() => ({ defaults: '0.7', cluster: { pin: 'pods' } }))

    test("an apply keeps the guide's digest, and undoes one set by hand", pinInPlaceAndEdit)
  })

  describe('with pinned workloads and replacements', () => {
    installed(() => ({ cluster: { pin: 'workloads', replacements: { validHours: 24 } } }))

    test("the guide's steps pin a Deployment, and replace no Pod", pinInPlace)
    test(
      'an image with two field managers keeps its tag, and can still be applied',
      applySharedImage,
    )

    describe.skipIf(isMissing('helm'))('a release of Helm 4', () => {
      test('is pinned by a restart, and can still be upgraded and rolled back', pinByRestart)
      test('is pinned as the guide says, and keeps its Pods', pinHelmReleaseInPlace)
    })
  })
})

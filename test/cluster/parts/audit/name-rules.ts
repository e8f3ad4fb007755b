import { expect, onTestFinished, test } from 'vitest'
import { stringify } from 'yaml'
import { requiring } from '#test/fakes/native-policies.ts'
import { DIGEST_SAYS } from '#test/sentences/digests.ts'
import { openGuide, readBlocks } from '../guide.ts'
import { imagesOf, pod, workload } from '../objects.ts'
import { images, ns, stage } from '../suite.ts'
import { succeeded } from '../workspace.ts'
import { audit, deleteWorkloads, idOf, start } from './setup.ts'

/** Other people's rules about an image's name, which first meet our digest when a trial ends. */
export function testNameRules(): void {
  test('a rule that a digest breaks is found before the policy denies', async () => {
    const { tag, pinned } = images.signed
    const setUp = (action: string) => ({
      policies: [stage.policy('signed', { validationActions: [action] })],
      cluster: { context: 'prod-eu', pin: 'pods' as const },
    })
    const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': ns.name } }
    const requireVersion = (image: string) => ({
      apiVersion: 'v1',
      kind: 'List',
      items: requiring(`object.spec.containers.all(c, ${image}.matches(':[0-9.]+$'))`, {
        name: 'version-tag',
        binding: { matchResources: { namespaceSelector } },
      }),
    })
    const tryPod = async (image: string) =>
      (await ns.attempt('create --dry-run=server -f -', pod(image, { name: 'tried' }))).stderr
    const whatIf = () => audit('countersign audit --policies policies-next')

    await stage.install(setUp('Audit'))
    await ns.create(workload('Deployment', tag))
    await ns.create(workload('CronJob', tag, { name: 'nightly' }))
    await start(ns, 1, idOf(images.signed))
    expect(await ns.images('Pod')).toEqual([tag])
    succeeded(await stage.plane.kubectl('apply -f -', requireVersion('c.image')))
    onTestFinished(async () => {
      await stage.plane.kubectl('delete -f -', requireVersion('c.image'))
    })
    await expect.poll(() => tryPod(pinned), { timeout: 60_000 }).toContain('version-tag')
    expect(await tryPod(tag)).toBe('')

    stage.workspace.write('policies-next/all.yaml', stringify(setUp('Deny').policies[0]))
    const { code, found, report } = await whatIf()
    expect([code, found]).toEqual([
      1,
      [['CronJob nightly cannot-restart 0', 'Deployment web cannot-restart 0']],
    ])
    expect(JSON.stringify(report)).toContain(`${DIGEST_SAYS.added} ${tag}`)

    await stage.install(setUp('Deny'))
    expect(await tryPod(tag)).toContain('version-tag')
    succeeded(await stage.plane.kubectl('apply -f -', requireVersion("c.image.split('@')[0]")))
    await expect.poll(() => tryPod(tag), { timeout: 60_000 }).toBe('')
    expect((await audit('countersign audit')).code).toBe(0)

    await stage.install(setUp('Audit'))
    const dryRun = openGuide(stage.project, 'deny.md', { '-n shop': `-n ${ns.name}` })
    const heading = 'Try the digest on other webhooks'
    await dryRun(heading, { image: pinned })
    await stage.neighbours.validatePods(ns.name, (sent) => imagesOf(sent).includes(pinned))
    expect(await tryPod(tag)).toBe('')
    const refused = await stage.project.shell(
      `IMAGE=${pinned}\n${readBlocks('deny.md', heading, 'sh')[0].replace('-n shop', `-n ${ns.name}`)}`,
    )
    expect([refused.code, refused.stderr]).toEqual([
      1,
      expect.stringMatching(/neighbour-\d+\.example\.com/),
    ])
    await deleteWorkloads()
  })
}

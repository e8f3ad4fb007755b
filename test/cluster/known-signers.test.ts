import { expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { idOf, read, start } from './parts/audit/setup.ts'
import { openGuide } from './parts/guide.ts'
import { pod, workload } from './parts/objects.ts'
import { isMissing } from './parts/programs.ts'
import { describeCluster, ns, stage } from './parts/suite.ts'
import { succeeded } from './parts/workspace.ts'

const PAGE = 'known-signers.md'
const inDays = (days: number) => new Date(Date.now() + days * 864e5).toISOString().slice(0, 10)

describeCluster('the guide "Allow only known signers"', () => {
  test.skipIf(isMissing('helm'))('takes a cluster to default deny, and adds to it', async () => {
    const { project, registry, workspace } = stage
    const names = {
      'ghcr.io': registry.host,
      ':1.0': ':1',
      '--namespace shop': `--namespace ${ns.name}`,
      '2027-03-31': inDays(90),
      '2027-01-08': inDays(7),
    }
    const follow = openGuide(project, PAGE, names)
    const tryImage = (image: string) => ns.kubectl('create --dry-run=server -f -', pod(image))

    /** The page shows a keyless signer, whose output another test checks. */
    async function runOnly(heading: string): Promise<string> {
      const { text } = blockUnder(readPage(`docs/guides/${PAGE}`), heading)
      return succeeded(await project.shell(text)).stdout
    }

    /** Stands for `npm run deploy`, which the story of default deny runs. */
    async function deploy(): Promise<void> {
      await project.deploy()
      await stage.apply(await project.webhooks())
    }

    for (const key of ['acme', 'globex']) await registry.newKey(key)
    const running = [
      await registry.push('shop/web', { key: 'team' }),
      await registry.push('acme/exporter', { key: 'acme' }),
      await registry.push('acme/tools'),
    ]
    const queue = await registry.push('globex/queue', { key: 'globex' })
    const [cache, hook, shell] = [
      await registry.push('charts/cache'),
      await registry.push('charts/hook'),
      await registry.push('stranger/shell'),
    ]
    const own = { publicKey: read(workspace, 'team.pub'), images: [`${registry.host}/shop/*`] }
    await stage.install({
      policies: [parse(renderPolicy({ ...own, action: 'Deny' }))],
      cluster: { context: 'test' },
    })
    for (const [at, image] of running.entries()) {
      await ns.create(workload('Deployment', image.tag, { name: `app-${at}` }))
      await start(ns, at + 1, idOf(image))
    }

    expect(await runOnly('See who signed what runs')).toContain('signed by an unknown key')
    await runOnly('Trust the keyless signers')
    await follow("Trust a vendor's key")
    await follow('Exempt the images without a signer')
    await deploy()
    await tryImage(shell.tag)

    await follow('Switch to Deny')
    await project.countersign('lint --strict')
    await deploy()
    await follow('Switch to Deny', { index: 1, exitCode: 1 })
    for (const { tag } of running) await tryImage(tag)
    for (const { tag } of [queue, cache, hook])
      expect(await ns.refusal('create -f -', pod(tag))).toContain('no policy names a signer')

    await follow('Add a vendor')
    const metadata = { namespace: '{{ .Release.Namespace }}' }
    const annotations = { 'helm.sh/hook': 'pre-install' }
    const templates = [
      workload('Deployment', cache.tag, { ...metadata, name: 'cache' }),
      workload('Job', hook.tag, { ...metadata, name: 'hook', annotations }),
    ].map((each) => stringify(each))
    workspace.write('cache/Chart.yaml', 'apiVersion: v2\nname: cache\nversion: 1.0.0\n')
    workspace.write('cache/templates/all.yaml', templates.join('---\n'))
    expect(await follow('Add a chart')).toContain(hook.tag)
    await follow('Add a chart', { index: 1 })
    await follow('Let one image in now')
    await project.countersign('lint --strict')
    await deploy()
    for (const { tag } of [queue, cache, hook, shell]) await tryImage(tag)
    const elsewhere = await stage.namespace()
    expect(await elsewhere.refusal('create -f -', pod(shell.tag))).toContain('default-deny')
  })
})

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { REGISTRY } from './images.ts'
import { type Lab, podOf, WAIT } from './lab.ts'

const IMAGE = `${REGISTRY}/replaced:1`
const SYNC = 'sync --cluster lab --token-file token'

export function testVerifiedList(getLab: () => Lab): void {
  test('a Pod comes back and runs while the functions are stopped', async () => {
    const { images, workspace, run, create, countersign, readMark } = getLab()
    const listPods = (flags: string) => run(`kubectl get pods ${flags} -o name`)
    const scaleFunctions = (replicas: number) =>
      run(`kubectl scale -n countersign deployment/countersign --replicas=${replicas}`)
    const tryBarePod = async () => (await create(podOf('bare', IMAGE), '--dry-run=server')).stderr

    // The lab's policy matches no workloads, so it pins no template.
    const pinned = `${IMAGE}@${await images.push(IMAGE, 'replaced')}`
    await images.sign(IMAGE)
    const labels = { app: 'replaced' }
    const { spec } = podOf('', pinned, { terminationGracePeriodSeconds: 0 })
    const deployment = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'replaced' },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    }
    succeeded(await create(deployment))
    await expect.poll(() => listPods('-l app=replaced'), WAIT).not.toBe('')
    const first = await listPods('-l app=replaced')

    const original = readFileSync(path.join(workspace.folder, 'countersign.yaml'), 'utf8')
    onTestFinished(async () => {
      await scaleFunctions(1)
      await expect.poll(tryBarePod, WAIT).toBe('')
      workspace.write('countersign.yaml', original)
      succeeded(await countersign(SYNC))
      await run('kubectl delete deployment/replaced')
    }, WAIT.timeout)
    const config = parse(original)
    config.clusters[0].replacements = { validHours: 24 }
    workspace.write('countersign.yaml', config)
    const rbac = succeeded(await countersign('rbac --cluster lab --for replacements'))
    await run('kubectl apply -f -', { input: rbac.stdout })
    succeeded(await countersign(SYNC))
    expect(await run('kubectl get clusterrole countersign-verified -o json')).toContain(pinned)

    await scaleFunctions(0)
    await expect.poll(() => listPods('-n countersign'), WAIT).toBe('')
    expect(await tryBarePod()).toContain('failed calling webhook')
    await run(`kubectl delete ${first}`)
    await expect.poll(() => listPods('-l app=replaced'), WAIT).not.toBe('')
    const second = await listPods('-l app=replaced')
    expect(second).not.toBe(first)
    expect(await readMark(second.replace('pod/', ''))).toBe('replaced')
  })
}

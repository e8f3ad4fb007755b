import { expect, test } from 'vitest'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { answerAs } from './functions.ts'
import { workload } from './objects.ts'
import type { Image } from './registry.ts'
import { images, ns, stage } from './suite.ts'
import { succeeded } from './workspace.ts'

interface Controller {
  configure(tasks: object, cluster?: object): Promise<void>
  runOnce(): Promise<object>
}

const NEWER = '99.0.0'
const VALIDATE = 'validatingwebhookconfiguration validate.countersign.dev'

const kubectl = async (line: string) => succeeded(await stage.plane.kubectl(line)).stdout
const readTimeout = () => kubectl(`get ${VALIDATE} -o jsonpath={.webhooks[0].timeoutSeconds}`)

async function deleteSignature({ pinned }: Image): Promise<void> {
  const [tagged = '', digest = ''] = pinned.split('@')
  const manifests = tagged.replace(/^([^/]+)(.*):1$/, 'http://$1/v2$2/manifests')
  const { headers } = await fetch(`${manifests}/${digest.replace(':', '-')}.sig`, {
    headers: { accept: 'application/vnd.oci.image.manifest.v1+json' },
  })
  const signature = `${tagged}@${headers.get('docker-content-digest')}`
  await stage.registry.remove({ tag: tagged, pinned: signature })
}

/** Defines the test of a controller that an upgrade has left behind. */
export function testNewerFunctions({ configure, runOnce }: Controller): void {
  test('writes no webhooks for functions of a newer version, and still removes a rejected entry', async () => {
    const revoked = await stage.registry.push('revoked', { key: 'team' })
    await ns.create(workload('Deployment', images.signed.pinned))
    await ns.create(workload('Deployment', revoked.pinned, { name: 'revoked' }))
    const tasks = { sync: true, webhookTokenEnv: 'WEBHOOK_TOKEN' }
    await configure({ ...tasks, replacements: true }, { replacements: {} })
    await stage.project.deploy()
    expect(await runOnce()).toMatchObject({ code: 0, replacements: { entries: 2 }, errors: [] })

    await deleteSignature(revoked)
    await kubectl(
      `patch ${VALIDATE} --type=json -p [{"op":"replace","path":"/webhooks/0/timeoutSeconds","value":29}]`,
    )
    // One newer function is enough, as in the middle of a deployment.
    expect(await stage.functions.while({ mutate: answerAs(NEWER) }, runOnce)).toMatchObject({
      code: 2,
      replacements: { entries: 1 },
      errors: expect.arrayContaining([expect.stringContaining(SYNC_SAYS.newerVersion(NEWER))]),
    })
    expect(await readTimeout()).toBe('29')

    // Later tests start without a list, and applying the output of rbac deletes nothing.
    await ns.kubectl('delete deployment web revoked')
    await configure(tasks)
    await stage.project.deploy()
    expect(await runOnce()).toMatchObject({ code: 0, sync: { outcome: 'synced' }, errors: [] })
    expect(await readTimeout()).toBe('30')
    const second = 'countersign-controller-replacements'
    await kubectl(
      `delete clusterroles,clusterrolebindings countersign-verified ${second} ${second}-system --ignore-not-found`,
    )
  })
}

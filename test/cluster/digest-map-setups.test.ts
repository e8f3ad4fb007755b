// @module-tag full
import { beforeAll, describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { MAP_ROLE, type MappedShop, openMappedShop } from './parts/digest-map.ts'
import type { Outage } from './parts/functions.ts'
import { readBlocks } from './parts/guide.ts'
import { waitForRbac } from './parts/rbac.ts'
import { describeCluster, images, stage } from './parts/suite.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { succeeded } from './parts/workspace.ts'

const DOWN = { mutate: 'down', validate: 'down' } as const
const SLOW = { webhookConfiguration: { timeoutSeconds: 30 } }
const CANNOT_WORK = 'the digest map cannot work for policy signed'

let shop: MappedShop

const tryNextPod = () => shop.tryPod(shop.nextPod('api'))
const tryWhile = (outage: Outage) => stage.functions.while(outage, tryNextPod)
const fromMap = () => ({ images: [images.signed.pinned], mark: `used ${images.signed.tag}` })
const asWritten = () => ({ images: [images.signed.tag], mark: undefined })

async function runAndRead(line: string): Promise<[number | null, string]> {
  const { code, stdout, stderr } = await stage.project.run(line)
  return [code, stdout + stderr]
}

/** Deploys and syncs a second policy. Returns what the sync has printed. */
async function release(spec: object): Promise<string> {
  stage.workspace.write('policies/second.yaml', stringify(stage.policy('second', spec)))
  await stage.project.deploy()
  const { stdout } = succeeded(await stage.project.run('sync'))
  await Promise.all([stage.neighbours.inForce(), waitForRbac(stage.plane.api)])
  return stdout
}

/** Writes a kubeconfig whose login has the rights of these tasks, and returns its flag. */
async function logIn(name: string, tasks: string): Promise<string> {
  const kubectl = async (line: string, input?: string) =>
    succeeded(await stage.plane.kubectl(line, input)).stdout
  const rbac = await stage.project.run(`rbac --cluster prod-eu --for ${tasks} --name ${name}`)
  await kubectl('apply -f -', succeeded(rbac).stdout)
  await waitForRbac(stage.plane.api)
  const token = (await kubectl(`-n countersign-system create token ${name}`)).trim()
  const admin = JSON.parse(await kubectl('config view --raw -o json'))
  stage.workspace.write(name, { ...admin, users: [{ name: 'test', user: { token } }] })
  return `--kubeconfig ${name}`
}

// These tell one story, in their order.
function testSetups(): void {
  beforeAll(async () => {
    shop = await openMappedShop(
      { api: images.signed, worker: images.alsoSigned },
      images.alsoSigned,
    )
  })

  test('every command says that a slow policy which denies and fails open blocks the map', async () => {
    const synced = await release({ ...SLOW, failurePolicy: 'Ignore' })
    const said = expect.stringContaining(CANNOT_WORK)
    expect(synced).toEqual(said)
    expect(await runAndRead('lint')).toEqual([0, said])
    expect(await runAndRead('audit --policies policies')).toEqual([0, said])
    expect(await runAndRead('status')).toEqual([1, said])
    expect(await tryWhile(DOWN)).toHaveProperty('refusal')
  })

  describe('beside a trial that states 30 seconds and rejects the image', () => {
    beforeAll(async () => {
      const validations = [{ expression: 'size(images.containers) == 0' }]
      const validationConfigurations = { required: false }
      const spec = { ...SLOW, validationActions: ['Audit'], validations, validationConfigurations }
      expect(await release(spec)).not.toContain(CANNOT_WORK)
    })

    test('a Pod comes back while the functions are down', async () => {
      expect(await runAndRead('status')).toEqual([0, expect.any(String)])
      expect(await tryWhile(DOWN)).toEqual(fromMap())
    })

    test('it comes back in a silent network too', FULL_ONLY, async () => {
      expect(await tryWhile({ mutate: 'slow', validate: 'slow' })).toEqual(fromMap())
    })
  })

  test('a removal fails if its login may neither delete nor empty the map', async () => {
    const flag = await logIn('only-sync', 'sync')
    const said = expect.stringContaining('the digest map was neither deleted nor emptied')
    expect(await runAndRead(`sync --remove ${flag}`)).toEqual([2, said])
    await expect.poll(tryNextPod).toEqual(fromMap())
  })

  test('a login that may refresh empties the map', async () => {
    const flag = await logIn('with-list', 'sync replacements')
    const said = expect.stringContaining('the digest map is empty, but was not deleted')
    expect(await runAndRead(`sync --remove ${flag}`)).toEqual([0, said])
    await expect.poll(tryNextPod).toEqual(asWritten())
  })

  test('no refresh fills it again while the cluster has no webhooks', async () => {
    expect(await runAndRead('sync --refresh-only')).toEqual([2, expect.stringContaining('missing')])
    expect(await shop.readMap()).toEqual([])
  })

  test("the runbook's last resort leaves new Pods as they are written", async () => {
    succeeded(await stage.project.run('clusters add prod-eu --with replacements --yes'))
    succeeded(await stage.project.run('sync'))
    await expect.poll(() => tryWhile(DOWN)).toEqual(fromMap())
    const [ofMap = ''] = readBlocks('operations.md', 'If the label is not enough', 'sh')
    const kinds = 'mutatingwebhookconfigurations,validatingwebhookconfigurations'
    const ofWebhooks = `kubectl delete ${kinds} --selector app.kubernetes.io/managed-by=countersign`
    await stage.functions.while(DOWN, async () => {
      succeeded(await stage.project.shell(`${ofWebhooks}\n${ofMap}`))
      await expect.poll(tryNextPod).toEqual(asWritten())
    })
    expect((await stage.plane.send('GET', MAP_ROLE)).code).toBe(404)
  })
}

describe.skipIf(SERVER_MINOR < DIGEST_MAP_MINOR)('the digest map', () =>
  describeCluster('beside other policies, and at its end', testSetups),
)

// @module-tag full
import { readdirSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { pod } from './parts/objects.ts'
import { isMissing, MISSING } from './parts/programs.ts'
import { openServer, openTerraform } from './parts/saved-steps/targets.ts'
import { NOT_SIGNED, PODS, runPod, tryPod } from './parts/saved-steps/traffic.ts'
import { startProject, type User } from './parts/saved-steps/user.ts'
import { type Cluster, startWorld, type World } from './parts/saved-steps/world.ts'
import { LACKS_TERRAFORM, openTerraformProject } from './parts/terraform.ts'
import { testFunctionUrls } from './parts/terraform-urls.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

// The tests of a target tell one story, in their order. An apply takes long, so the two deployments
// of a rotation are those that going to Deny and adding a cluster need anyway.

const LACKS_PROGRAMS =
  MISSING.length > 0 || LACKS_TERRAFORM || ['script', 'openssl'].some(isMissing)
const WEBHOOKS = 'mutatingwebhookconfigurations,validatingwebhookconfigurations'
const KINDS = `${WEBHOOKS},validatingadmissionpolicies,validatingadmissionpolicybindings,clusterroles,clusterrolebindings,roles,rolebindings,serviceaccounts,secrets`
const OWN_NAMESPACE = '/api/v1/namespaces/countersign-system'

let world: World
let user: User

const kubectl = async (cluster: Cluster, line: string) =>
  succeeded(await cluster.kubectl(line)).stdout
const readConfig = () => parse(user.read('countersign.yaml'))
/** The saved commands for "after this and every other change". */
const listRollout = () => user.listSteps('Enforce').slice(1)

/** From now on, the traffic also demands that these clusters deny. */
async function expectDenying(...clusters: Cluster[]): Promise<void> {
  for (const cluster of clusters) {
    await expect.poll(() => tryPod(cluster, user.images.unsigned)).toContain(NOT_SIGNED)
    user.traffic.denying.add(cluster)
  }
}

/** The HTTP status with which the deployment answers an empty review of prod-eu that has this token. */
async function tryToken(token: string): Promise<number | undefined> {
  return (await user.target.post(`/v1/prod-eu/${token}/ivpol/validate`)).status
}

function withTraffic(): void {
  beforeEach(() => user.traffic.start())
  afterEach(() => user.traffic.stop())
}

function testFirstSteps(): void {
  withTraffic()

  test('the steps lead from a packed file to two clusters in Audit mode', async () => {
    expect(user.read('package.json')).toMatch(/"countersign": "file:countersign-.*\.tgz"/)
    // No step asks for this edit. A busy machine is not to look like an outage.
    user.edit('countersign.yaml', 'mutateSeconds: 10', 'mutateSeconds: 25')
    user.edit('countersign.yaml', 'validateSeconds: 5', 'validateSeconds: 19')
    for (const step of user.listSteps('Deploy')) {
      await user.follow(step)
      // The deployment may create the signing key.
      if (user.target.deployment.test(step)) await user.sign()
    }
    expect(readConfig().clusters).toMatchObject([{ name: 'prod-eu' }, { name: 'prod-us' }])
    for (const cluster of [world.eu, world.us]) {
      expect(await tryPod(cluster, user.images.unsigned)).toBe('admitted')
      await expect.poll(() => JSON.stringify(cluster.audit().slice(-50))).toContain(NOT_SIGNED)
    }
  })
}

function testLaterSteps(): void {
  let oldToken: string
  let revocation: string
  const readToken = () => user.read('tokens/prod-eu.token').trim()
  withTraffic()

  test('after the one edit, the what-if names what Deny would refuse', async () => {
    const { eu, us } = world
    // A trial adds no digest, so the audit learns it from the Pod's status.
    await runPod(eu, 'web', user.images.signed, user.images.pinned)
    await runPod(us, 'old', user.images.unsigned, user.images.unsignedPinned)
    user.edit('policies/signed-images.yaml', '[Audit]', '[Deny]')
    const [whatIf = ''] = user.listSteps('Enforce')
    expect(await user.terminal.run(whatIf, 1)).toContain('/shop/old')
    await us.send('DELETE', `${PODS}/old`)
    await user.follow(whatIf)
  })

  test('a deployment and a sync deny unsigned Pods, and hand over a rotated token', async () => {
    oldToken = readToken()
    const advice = await user.follow('countersign tokens rotate --cluster prod-eu')
    revocation = /`(countersign tokens revoke .*?)`/.exec(advice)![1]!
    await user.follow(...listRollout())
    await expectDenying(world.eu, world.us)
    const applied = await kubectl(world.eu, `get ${WEBHOOKS} -o yaml`)
    expect(applied).toContain(readToken())
    expect(applied).not.toContain(oldToken)
    expect(await tryToken(oldToken)).toBe(400)
  })

  test('the next ones protect a third cluster, and end the revoked token', async () => {
    expect(await user.follow(revocation)).not.toContain('[y/N]')
    user.terminal.env.KUBECONFIG += `:${world.staging.kubeconfig}`
    await user.follow('countersign clusters add staging --with controller,events', ...listRollout())
    await expectDenying(world.staging)
    expect([await tryToken(oldToken), await tryToken(readToken())]).toEqual([404, 400])
  })

  test('the deployment logs in with the credentials that --with has saved', async () => {
    const { staging, aws } = world
    const { images, target } = user
    expect(await staging.api('POST', PODS, pod(images.signed, { name: 'web' }))).toContain(
      images.pinned,
    )
    // An Event is given up if it takes long, so each try is a new denial.
    await expect
      .poll(async () => {
        await staging.send('POST', PODS, pod(images.unsigned, { name: 'old' }))
        return staging.api('GET', '/api/v1/namespaces/default/events')
      })
      .toContain(NOT_SIGNED)
    expect(
      await target.runController('staging', user.listSteps('Run the controller')),
    ).toMatchObject({
      sync: { outcome: 'unchanged' },
      audit: { pods: 1, findings: 0, unknown: 0 },
      errors: [],
    })
    expect(aws.listRefused()).toEqual([])
  })

  test('removing all clusters leaves nothing of ours, and a project that builds', async () => {
    const { eu, us, staging } = world
    user.traffic.denying.clear()
    await user.follow('countersign clusters remove prod-eu prod-us staging', 'npm run build')
    for (const cluster of [eu, us, staging]) {
      expect(await kubectl(cluster, `get ${KINDS} -A -o name`)).not.toContain('countersign')
      await expect.poll(() => tryPod(cluster, user.images.unsigned)).toBe('admitted')
    }
    expect(await staging.api('GET', OWN_NAMESPACE)).toContain('"Terminating"')
    expect(readdirSync(`${user.folder}/tokens`).join()).not.toMatch(/prod|staging/)
    expect(user.read('countersign.yaml')).not.toMatch(/prod-(eu|us)|staging/i)
  })

  afterAll(resetClusters)
}

/** The next target gets the same clusters, also after a failure. */
async function resetClusters(): Promise<void> {
  const { eu, us, staging } = world
  for (const cluster of [eu, us, staging])
    await kubectl(cluster, `delete ${WEBHOOKS},pods,events --all --wait=false`)
  // No controller ends a namespace.
  const { code, text } = await staging.send('GET', OWN_NAMESPACE)
  if (code === 200)
    await staging.api('PUT', `${OWN_NAMESPACE}/finalize`, { ...JSON.parse(text), spec: {} })
}

describe.skipIf(LACKS_PROGRAMS)('the steps that init saves', () => {
  let workspace: Workspace
  beforeAll(async () => {
    workspace = new Workspace()
    world = await startWorld(workspace)
  })
  afterAll(() => workspace.close())

  describe('for server', () => {
    beforeAll(async () => {
      user = await startProject(world, openServer)
    })
    describe('at first', testFirstSteps)
    describe('later', testLaterSteps)
  })

  describe('for terraform', () => {
    beforeAll(async () => {
      user = await startProject(world, openTerraform)
    })
    describe('at first', testFirstSteps)
    describe('the module with Function URLs', () => {
      testFunctionUrls(async () => {
        succeeded(await workspace.run('cp', ['-a', user.folder, 'plans']))
        return openTerraformProject(workspace, world.tofu, 'plans')
      })
    })
    describe('later', testLaterSteps)
  })
})

// @module-tag full

import { expect, test } from 'vitest'
import { tracing } from '#test/fakes/pod-mutations.ts'
import { DOCTOR_SAYS } from '#test/sentences/status.ts'
import { commitGood, listRunbookSteps, TO_POLICIES } from './parts/going-back.ts'
import { readBlocks } from './parts/guide.ts'
import { underLoad } from './parts/load.ts'
import { pod } from './parts/objects.ts'
import { matching, ownWebhooks, UNSIGNED } from './parts/policies.ts'
import { describeCluster, images, ns, stage } from './parts/suite.ts'
import { validatingPolicy } from './parts/validating.ts'
import { type Result, succeeded } from './parts/workspace.ts'

/** Runs a block of commands under a heading of the guide. Only the doctor's image is changed, to one of the local registry. */
async function follow(heading: string, block = 0): Promise<Result> {
  const page = heading === 'Changing policies' ? 'clusters.md' : 'gitops.md'
  const script = readBlocks(page, heading, 'sh')[block]
  if (script === undefined) throw new Error(`the guide has too few commands under "${heading}"`)
  // The guide's commands find the saved token by themselves.
  await stage.project.shell('mkdir -p tokens && cp cluster.token tokens/prod-eu.token')
  const result = await stage.project.shell(
    script.replace('countersign doctor', `$& --image ${images.signed.pinned}`),
  )
  await stage.neighbours.inForce()
  return result
}

const named = (...names: string[]) => ({ policies: names.map((name) => stage.policy(name)) })
const apply = async () => succeeded(await follow('Apply with kubectl'))
/** The mark on the doctor's line about what the cluster has applied. */
const check = async () =>
  /^(\w+) +applied /m.exec((await follow('Check the applied webhooks')).stdout)?.[1]

/** The doctor's lines about what the cluster sends. */
const coverage = async () =>
  (await follow('Check the applied webhooks')).stdout.match(/^\w+ +coverage .*/gm)?.join('\n')

async function deploy(): Promise<void> {
  await stage.project.deploy()
  await stage.project.countersign(
    `doctor --cluster prod-eu --token-file cluster.token --image ${images.signed.pinned}`,
  )
}

const sync = async () => succeeded(await follow('Changing policies'))

/** The policies before any change, and after each kind of change. */
function listChanges() {
  const about = (name: string, expression: string) =>
    stage.policy(name, { matchImageReferences: [{ expression }] })
  const isUnsigned = `ref.startsWith('${images.unsigned.tag.replace(/:[^:]*$/, '')}:')`
  const before = [stage.policy('signed'), stage.policy('second', ownWebhooks('second'))]
  return {
    before,
    // One policy is split, and what refuses the unsigned image has a name that no webhook knows.
    split: [
      about('signed', `!${isUnsigned}`),
      about('second', `!${isUnsigned}`),
      about('rest', isUnsigned),
    ],
    // Every name that the webhooks know is gone, and so is every cluster-wide policy.
    moved: [stage.policy(`${ns.name}/renamed`)],
  }
}

/** Beside `signed`, two policies that each need a companion. */
async function installWithCompanions(): Promise<void> {
  const matchConstraints = matching(['replicationcontrollers'], ['CREATE'])
  const policies = [
    stage.policy('signed'),
    stage.policy('open', { failurePolicy: 'Ignore' }),
    stage.policy('once', { matchConstraints }),
  ]
  await stage.install({ policies, flags: '--companion' })
  expect(await companions()).toMatch(/\/annotations.*\/failed-open/s)
}

async function companions(): Promise<string> {
  return (
    await ns.kubectl('get validatingadmissionpolicies,validatingadmissionpolicybindings -o name')
  ).stdout
}

/** Commits a project, and then installs a first MutatingPolicy with a policy that needs its work. */
async function installAfterGoodCommit(): Promise<void> {
  const { project } = stage
  const good = { ...named('signed'), cluster: { context: 'test' } }
  project.write(good)
  succeeded(await project.shell(commitGood('countersign.yaml policies')))
  const isTraced = "object.metadata.?labels.?trail.orValue('') != ''"
  const needing = validatingPolicy({ name: 'traced' }, [isTraced, 'has no trail'])
  await stage.install({ ...good, policies: [...good.policies, tracing('a'), needing] })
}

/** Runs a command of the runbook. */
async function take(line: string): Promise<void> {
  if (line === 'npm run deploy') return stage.project.deploy()
  succeeded(await stage.project.shell(line))
  await stage.neighbours.inForce()
}

describeCluster('changes to a running installation', () => {
  test('a token is rotated under load without a wrong verdict, and the old one is refused', async () => {
    const { project, workspace } = stage
    await stage.install(named('signed'))
    const stale = await project.webhooks()
    const { stdout } = await project.countersign('tokens rotate --cluster prod-eu -o json')
    workspace.write('cluster.token', JSON.parse(stdout).token)
    await underLoad(
      project.deploy,
      apply,
      () => project.countersign('tokens revoke --cluster prod-eu --yes'),
      project.deploy,
    )
    await stage.apply(stale)
    expect(await ns.refusal('create -f -', pod(images.signed.tag))).toContain(
      'failed calling webhook',
    )
    expect(stage.functions.calls.at(-1)?.status).toBe(404)
  })

  test('the first sync ends a trial whose webhooks were applied by hand', async () => {
    const setUp = (action: string) => ({
      policies: [stage.policy('signed', { validationActions: [action] })],
      cluster: { context: 'test' },
    })
    await stage.install(setUp('Audit'))
    stage.project.write(setUp('Deny'))
    await stage.project.deploy()
    // Sync must not take webhooks that all fail open for the work of --force-ignore.
    await sync()
    const refusal = await stage.functions.while({ mutate: 'down', validate: 'down' }, () =>
      ns.refusal('create -f -', pod(images.signed.tag)),
    )
    expect(refusal).toContain('failed calling webhook')
  })

  test('policies change and roll back under load in either order, without a wrong verdict', async () => {
    const { project } = stage
    const { before, split, moved } = listChanges()
    const write = (policies: object[]) => async () =>
      project.write({ policies, cluster: { context: 'test' } })
    const warnings = async () =>
      (await ns.kubectl('create --dry-run=server -f -', pod(images.signed.tag))).stderr
    const isStale = async () => expect(await warnings()).toMatch(/^Warning: .*countersign sync`\n$/)
    const isCurrent = async () => expect(await warnings()).toBe('')
    await stage.install({ policies: before, cluster: { context: 'test' } })
    for (const policies of [split, before])
      await underLoad(write(policies), project.deploy, isStale, sync, isCurrent)
    for (const policies of [moved, before])
      await underLoad(write(policies), sync, isStale, project.deploy, isCurrent)
    await expect.poll(() => ns.audited()).toContain('image-policy-stale-webhook')
  })

  test('the runbook goes back from a first MutatingPolicy without a wrong verdict', async () => {
    await installAfterGoodCommit()
    await underLoad(...listRunbookSteps(TO_POLICIES).map((line) => () => take(line)))
    expect((await ns.create(pod(images.signed.tag))).metadata.labels?.trail).toBeUndefined()
  })

  test('policies are removed under load without a wrong verdict, and their companions go with them', async () => {
    await installWithCompanions()
    stage.project.write(named('signed'))
    await underLoad(apply, async () => expect(await check()).toBe('ok'), deploy)
    expect(await companions()).toBe('')
  })

  test('the doctor tells of a widened selector until it is applied, while Pods pass unchecked', async () => {
    const selecting = (...values: string[]) => {
      const namespaceSelector = { matchExpressions: [{ key: 'env', operator: 'In', values }] }
      const matchConstraints = { ...matching(['pods']), namespaceSelector }
      return { policies: [stage.policy('signed', { matchConstraints })] }
    }
    await ns.kubectl(`label namespace ${ns.name} env=lab`)
    await stage.install(selecting('prod'))
    stage.project.write(selecting('prod', 'lab'))
    await deploy()
    await ns.kubectl('create --dry-run=server -f -', pod(images.unsigned.tag))
    expect(await coverage()).toMatch(
      new RegExp(
        `^FAIL .*"signed".* ${DOCTOR_SAYS.requires('namespaceSelector', 'env')} \\(prod\\)$`,
      ),
    )
    await apply()
    expect(await coverage()).toMatch(/^ok [^\n]*$/)
    expect(await ns.refusal('create -f -', pod(images.unsigned.tag))).toContain(UNSIGNED)
  })

  test('what was narrowed by hand outlasts an apply, and goes with the replace that the doctor names', async () => {
    await stage.install(named('signed'))
    const { stdout: name } = await stage.plane.kubectl(
      'get validatingwebhookconfigurations -l countersign.dev/cluster=prod-eu -o name',
    )
    const patch = [
      { op: 'add', path: '/webhooks/0/objectSelector/matchLabels', value: { app: 'one' } },
    ]
    succeeded(
      await stage.plane.kubectl(`patch ${name.trim()} --type=json -p ${JSON.stringify(patch)}`),
    )
    await apply()
    expect((await follow('Check the applied webhooks')).stdout).toMatch(
      new RegExp(
        `^FAIL +coverage .* ${DOCTOR_SAYS.requires('objectSelector', 'app')} \\(one\\)\n.*\`kubectl replace -f -\``,
        'm',
      ),
    )
    succeeded(await stage.plane.kubectl('replace -f -', await stage.project.webhooks()))
    expect(await coverage()).toMatch(/^ok [^\n]*$/)
  })

  test('the doctor finds nothing missing in webhooks that the API server has defaulted', async () => {
    const constrained = (more: object) => ({
      matchConstraints: { ...matching(['pods']), ...more },
    })
    const policies = [
      stage.policy('signed'),
      stage.policy('open', { failurePolicy: 'Ignore', ...ownWebhooks('open') }),
      stage.policy('exact', constrained({ matchPolicy: 'Exact' })),
      stage.policy('gold', constrained({ objectSelector: { matchLabels: { b: 'x', a: '1' } } })),
      stage.policy('prod', constrained({ namespaceSelector: { matchLabels: { env: 'prod' } } })),
      stage.policy('once', {
        matchConstraints: matching(['replicationcontrollers'], ['CREATE']),
      }),
      stage.policy('shop/any', { matchConstraints: matching(['*'], ['*']) }),
      stage.policy('slow', { webhookConfiguration: { timeoutSeconds: 10 } }),
    ]
    const webhooks = { caFile: 'ca.pem', excludeBootstrap: true }
    await stage.install({ policies, cluster: { webhooks }, flags: '--companion' })
    expect(await coverage()).toMatch(/^ok [^\n]*$/)

    // Tools that render manifests drop what is a default, and the API server puts it back.
    const defaults =
      /^ +(failurePolicy: Fail|matchPolicy: Equivalent|objectSelector: \{\}|scope: .\*.|timeoutSeconds: 10)\n/gm
    const printed = await stage.project.webhooks()
    expect(new Set(printed.match(defaults)?.map((line) => line.trim())).size).toBe(5)
    succeeded(await stage.plane.kubectl('replace -f -', printed.replace(defaults, '')))
    expect(await coverage()).toMatch(/^ok [^\n]*$/)
  })

  test('companions are deleted by their labels, and the webhooks stay', async () => {
    await installWithCompanions()
    succeeded(await follow('Apply with kubectl', 1))
    expect(await companions()).toBe('')
    expect(await ns.refusal('create -f -', pod(images.unsigned.tag))).toContain(UNSIGNED)
  })

  test('after the last policy nothing is left, and nobody is asked', async () => {
    await installWithCompanions()
    succeeded(await follow('Remove the webhooks'))
    await stage.neighbours.inForce()
    await ns.create(pod(images.unsigned.tag))
    expect(ns.calls()).toEqual([])
    expect(await companions()).toBe('')
  })
})

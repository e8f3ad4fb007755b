import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { waitForCheckPod } from '#cli/commands/deploy/helm/check-pod.ts'
import { openLock } from '#cli/commands/deploy/helm/lock.ts'
import { openHelmRollout } from '#cli/commands/deploy/helm/rollout.ts'
import { listReplacedKeys, type Secrets } from '#cli/commands/deploy/helm/secrets.ts'
import { CONTAINER } from '#cli/commands/deploy/helm/session.ts'
import type { Job } from '#cli/commands/deploy/job.ts'
import { Tools } from '#cli/commands/deploy/tools.ts'
import { parseWholeConfig } from '#cli/config/parse.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { recorder } from '#test/cli/harness.ts'
import { HELM_SAYS } from '#test/sentences/deploy.ts'

// What a deployment of the chart says. Helm and kubectl are scripts here, and real in the suite `node`.

const PLACE = { context: 'a', namespace: 'b', kubectl: [], helm: [] }
const SERVING = [
  { kind: 'ReplicaSet', metadata: { name: 'first' } },
  {
    kind: 'Pod',
    metadata: { ownerReferences: [{ name: 'first' }] },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  },
]

const print = (value: object) => `echo '${JSON.stringify(value)}'`

async function createJob(kubectl: string) {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const helm = `[ $1 != history ] || ${print([{ revision: 1, status: 'deployed' }])}`
  for (const [name, script] of Object.entries({ kubectl, helm }))
    await writeFile(path.join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o700 })
  const { io, ran } = recorder({ env: { PATH: folder } })
  const outcomes = { key: { secrets: [{ id: 'a', env: 'SEAL' }] } }
  const { config, written } = parseWholeConfig({ ...minimal, outcomes })
  const job: Job = {
    io,
    tools: new Tools(io, folder),
    config,
    written,
    folder,
    configFile: '',
    args: [],
  }
  return { job, ran }
}

/** Deploys a chart with this object beside a serving version. Helm makes no new revision. */
async function deployBeside(object: object): Promise<string> {
  const { job, ran } = await createJob(
    `[ $2 != replicasets,pods ] || ${print({ kind: 'List', items: SERVING })}`,
  )
  const preview: Secrets['preview'] = async () => ({ before: [], after: [] })
  const rollout = openHelmRollout(job, {
    place: PLACE,
    secrets: { preview } as Secrets,
    render: async () => JSON.stringify(object),
    upgrade: async () => undefined,
  })
  await rollout.findServing()
  const error = await rollout.deploy(true).catch(String)
  return ran.err + error
}

const ACCOUNT = { kind: 'ServiceAccount', metadata: { name: 'countersign' } }

test.each([
  ['the new version gets a Pod of its own', { kind: 'ConfigMap' }, HELM_SAYS.checkingInPod],
  ['a new service account cannot be checked first', ACCOUNT, HELM_SAYS.trafficFirst],
  ["the last revision is somebody else's", ACCOUNT, HELM_SAYS.otherRevision],
])('a deployment says that %s', async (_, object, says) => {
  expect(await deployBeside(object)).toContain(says)
})

test('a lock that is taken names the other deployment', async () => {
  const { job } = await createJob('echo "(AlreadyExists)" >&2; exit 1')
  await expect(openLock(job, PLACE).take()).rejects.toThrow(HELM_SAYS.locked)
})

test('a Pod whose image is missing is named with the reason', async () => {
  const container = { name: CONTAINER, state: { waiting: { reason: 'ImagePullBackOff' } } }
  const { job } = await createJob(print({ status: { containerStatuses: [container] } }))
  await expect(waitForCheckPod(job, PLACE, 'check')).rejects.toThrow(
    `${HELM_SAYS.cannotStart} ImagePullBackOff`,
  )
})

test('a replaced sealing key is named, and a password is not', async () => {
  const secret = (value: string) => ({
    metadata: { name: 'a' },
    data: { SEAL: value, PASSWORD: value },
  })
  const { job } = await createJob('')
  expect(listReplacedKeys(job, { before: [secret('1')], after: [secret('2')] })).toEqual([
    `${HELM_SAYS.previous('SEAL')} of Secret a`,
  ])
})

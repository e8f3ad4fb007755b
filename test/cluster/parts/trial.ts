import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { parse } from 'yaml'
import { readBlocks } from './guide.ts'
import { tryCreating, whileAsking } from './load.ts'
import { pod, workload } from './objects.ts'
import { images, ns, stage } from './suite.ts'

const DOWN = { mutate: 'down', validate: 'down' } as const
const NOT_SIGNED = 'Policy signed-images failed: not signed by the key of this project'

const read = (name: string) => readFileSync(path.join(stage.workspace.folder, name), 'utf8')

/** Runs `init`, and gives the function that saves its settings and its policy, with the suite's key and addresses. */
async function initProject(): Promise<(action: string) => void> {
  await stage.project.countersign(`init new --local-key --images ${stage.registry.host}/*`)
  const { pin, staleWebhooks, trialUntilDeny } = parse(read('new/countersign.yaml'))
  return (action) => {
    const policy = parse(read('new/policies/signed-images.yaml').replace('[Audit]', `[${action}]`))
    policy.spec.attestors[0].cosign.key.data = read('team.pub')
    stage.project.write({
      policies: [policy],
      staleWebhooks,
      trialUntilDeny,
      cluster: { context: 'test', pin },
    })
  }
}

async function run(command: string): Promise<{ code: number | null; stdout: string }> {
  const result = await stage.project.shell(
    `mkdir -p tokens && cp cluster.token tokens/prod-eu.token\ncountersign ${command} 2>&1`,
  )
  await stage.neighbours.inForce()
  return result
}

async function expectTrial(): Promise<void> {
  await stage.functions.while(DOWN, async () => {
    await ns.create(workload('Deployment', images.unsigned.tag, { name: 'early' }))
    await expect.poll(() => ns.images('Pod')).toEqual([images.unsigned.tag])
    await ns.kubectl('delete deployment/early')
    await expect.poll(() => ns.images('Pod')).toEqual([])
  })
  const warned = await ns.kubectl(
    'create --dry-run=server -f -',
    workload('Deployment', images.unsigned.tag),
  )
  expect(warned.stderr).toContain(`Warning: ${NOT_SIGNED}`)
  expect((await ns.kubectl('apply -f -', workload('Deployment', images.signed.tag))).stderr).toBe(
    '',
  )
  expect(await ns.images('Deployment')).toEqual([images.signed.tag])
  await expect.poll(() => ns.images('Pod')).toEqual([images.signed.pinned])
}

/** Takes a new project from its trial to Deny, through every mix of the two functions and the webhooks. */
export async function goFromTrialToDeny(): Promise<void> {
  const { project, functions } = stage
  const write = await initProject()
  const deploy = (phase: string, action: string) => async () => {
    write(action)
    await project.deploy(phase)
  }
  write('Audit')
  await project.deploy()
  // Sync must not take webhooks that were applied by hand, and all fail open, for --force-ignore.
  await stage.apply(await project.webhooks())
  await expectTrial()

  const isStillOpen = async () => {
    expect(await tryCreating('Pod', images.unsigned.tag)).toContain(NOT_SIGNED)
    const { code, stdout } = await run('status')
    expect(stdout.replace(/\s+/g, ' ')).toContain(
      readBlocks('deny.md', 'Deploy the policy', 'text')[0].trim(),
    )
    expect(code).toBe(1)
  }
  const sync = async () => {
    write('Deny')
    expect(await run('sync')).toMatchObject({ code: 0 })
  }
  const steps = [
    ...[
      deploy('validate', 'Deny'),
      deploy('mutate', 'Deny'),
      isStillOpen,
      deploy('validate', 'Audit'),
    ],
    sync,
    ...[deploy('mutate', 'Audit'), deploy('validate', 'Deny'), deploy('mutate', 'Deny')],
  ]
  await whileAsking(steps, async () => {
    const kinds = ['Pod', 'Deployment'] as const
    const verdicts = await Promise.all(kinds.map((kind) => tryCreating(kind, images.signed.tag)))
    return verdicts.filter((each) => each !== 'admitted')
  })

  expect(await run('status')).toMatchObject({ code: 0 })
  expect(await tryCreating('Deployment', images.unsigned.tag)).toContain(NOT_SIGNED)
  await functions.while(DOWN, async () => {
    expect(await ns.refusal('create -f -', pod(images.signed.tag))).toContain(
      'failed calling webhook',
    )
  })
  await ns.kubectl('apply -f -', workload('Deployment', images.alsoSigned.tag))
  expect(await ns.images('Deployment')).toEqual([images.alsoSigned.tag])
  await expect.poll(() => ns.images('Pod')).toContain(images.alsoSigned.pinned)
}

import { readdirSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { readBlocks } from '../../cluster/parts/guide.ts'
import { pod } from '../../cluster/parts/objects.ts'
import { succeeded } from '../../cluster/parts/workspace.ts'
import { APPLIED } from './story-releases.ts'
import { type Story, WEBHOOKS_FOLDER } from './tool.ts'
import type { World } from './world.ts'

interface Configuration {
  metadata: { name: string }
  webhooks?: { name: string; failurePolicy: string }[]
}

const readGuide = (heading: string) => readBlocks('gitops.md', heading, 'sh')[0].trim()
const GENERATE = 'Webhooks from Git'

/** Every webhook of these configurations, in an order that does not depend on who wrote them. */
function listWebhooks(configurations: readonly Configuration[]) {
  return configurations
    .flatMap(({ metadata, webhooks = [] }) =>
      webhooks.map((webhook) => ({ id: `${metadata.name}/${webhook.name}`, ...webhook })),
    )
    .toSorted((a, b) => a.id.localeCompare(b.id))
}

async function readStored({ stage }: World) {
  const selector = 'labelSelector=app.kubernetes.io/managed-by=countersign'
  const lists = await Promise.all(
    ['mutating', 'validating'].map((phase) =>
      stage.plane.api(
        'GET',
        `/apis/admissionregistration.k8s.io/v1/${phase}webhookconfigurations?${selector}`,
      ),
    ),
  )
  return listWebhooks(lists.flatMap((list) => JSON.parse(list).items))
}

/** The webhooks in the generated files, with the saved token. */
function readGenerated({ workspace, read }: World) {
  const token = read('tokens/prod-eu.token').trim()
  const texts = readdirSync(path.join(workspace.folder, WEBHOOKS_FOLDER)).map((name) =>
    read(`${WEBHOOKS_FOLDER}/${name}`),
  )
  expect(texts.join()).not.toContain(token)
  const documents = texts.flatMap((text) =>
    parseAllDocuments(text.replaceAll(/\$\{COUNTERSIGN_TOKEN\}/g, token)),
  )
  return listWebhooks(documents.map((document) => document.toJS()))
}

/** Lets the tool apply the generated files, and expects exactly their webhooks in the cluster. */
async function applyGenerated({ world, tool }: Story): Promise<void> {
  expect(await tool.releaseWebhooks()).toMatchObject(APPLIED)
  const generated = readGenerated(world)
  expect(generated).not.toEqual([])
  expect(await readStored(world)).toMatchObject(generated)
  await world.settle()
}

/** Deploys the project's files, and brings their webhooks into the cluster through Git. */
export async function changeThroughGit(story: Story): Promise<void> {
  await Promise.all([story.world.deploy(), story.world.follow(readGuide(GENERATE))])
  await applyGenerated(story)
}

/** The HTTP status with which the API server answers a Pod that has an unsigned image. */
async function tryUnsigned({ stage, shop }: World): Promise<number> {
  const unsigned = pod(stage.images.unsigned.tag, { name: 'unsigned' })
  return (await stage.plane.send('POST', `${shop.pathOf('Pod')}?dryRun=All`, unsigned)).code
}

const ADMITTED = 201
const DENIED = 403

export async function handOver(story: Story): Promise<void> {
  const { world } = story
  await world.follow(readGuide(GENERATE))
  const synced = await readStored(world)
  await applyGenerated(story)
  await world.follow(readGuide('Hand the webhooks over to Git'))
  expect(await readStored(world)).toEqual(synced)
}

export async function goBackToAudit(story: Story): Promise<void> {
  const { world } = story
  const check = () => world.stage.project.shell(`${readGuide(GENERATE)} --check`)
  world.setAction('Audit')
  expect(await check()).toMatchObject({ code: 1 })
  await changeThroughGit(story)
  expect(await check()).toMatchObject({ code: 0 })
  expect(await world.whileDown(() => tryUnsigned(world))).toBe(ADMITTED)
}

export async function rotateToken(story: Story): Promise<void> {
  const { world } = story
  const old = world.read('tokens/prod-eu.token').trim()
  await world.follow(readBlocks('rotating.md', 'Add a new token', 'sh')[0])
  await world.deploy()
  await applyGenerated(story)
  expect(JSON.stringify(await readStored(world))).not.toContain(old)
  // The next step deploys this, and then needs the functions to answer.
  await world.follow(readBlocks('rotating.md', 'Revoke the old token', 'sh')[0])
}

export async function turnOnList(story: Story): Promise<void> {
  const { world } = story
  world.setAction('Deny')
  await world.follow(readBlocks('outage.md', 'Turn it on', 'sh')[0])
  await changeThroughGit(story)
  succeeded(await world.run('sync --refresh-only'))
  await world.settle()
  expect(await tryUnsigned(world)).toBe(DENIED)

  const image = `--image ${world.stage.images.signed.pinned}`
  const check = readGuide('Check the applied webhooks').replace('countersign doctor', `$& ${image}`)
  expect(await world.follow(check)).toMatch(/^ok +applied /m)
}

export async function takeBack({ world, tool }: Story): Promise<void> {
  await tool.leaveWebhooks()
  const left = await readStored(world)
  expect(left).toMatchObject(readGenerated(world))
  await world.follow(readGuide('Take the webhooks back'))
  expect(await readStored(world)).toEqual(left)

  world.setAction('Audit')
  await world.deploy()
  succeeded(await world.run('sync'))
  const policies = (await readStored(world)).map(({ failurePolicy }) => failurePolicy)
  expect(new Set(policies)).toEqual(new Set(['Ignore']))
}

export async function removeWebhooks({ world }: Story): Promise<void> {
  await world.follow(readGuide('Remove the webhooks'))
  expect(await readStored(world)).toEqual([])
}

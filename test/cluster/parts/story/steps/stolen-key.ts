import { expect } from 'vitest'
import { parse } from 'yaml'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { readBlocks } from '../../guide.ts'
import { imagesOf, pod } from '../../objects.ts'
import { waitForRbac } from '../../rbac.ts'
import { succeeded } from '../../workspace.ts'
import { deniesByDefault } from '../application-team/platform.ts'
import type { Build } from '../builds.ts'
import { nameOther, nameOtherPolicy, nameVendorPolicy, SIGNED_BY } from '../default-deny/vendors.ts'
import { deployInFullRun } from '../deploying.ts'
import { listBlocked, listFailing, sortNames, tryNextPods } from '../invariants.ts'
import { listRefused } from '../outages.ts'
import { INTRUDER, MADE_UP_OWNER } from '../rules.ts'
import { DOWN, type Story } from '../story.ts'
import { locateKind, VENDORS, type Workload } from '../workloads.ts'

const PAGE = 'operations.md'
const HEADING = "A vendor's key was stolen"
const NOT_SIGNED = 'not signed by its publisher'

/** Operators make the Pods of the first vendor, and the second has workloads with templates. */
type Vendor = 'streams' | 'monitoring'

interface Theft {
  vendor: Vendor
  /** The workloads whose builds the vendor confirms. */
  confirmed: Workload[]
  /** The workload that runs the thief's build. */
  victim: Workload
  /** The thief's build, which is on the verified list. */
  forged: Build
  /** The victim's next release, which has the new key. */
  release: Build
  /** A second policy has the key, for this image, of which there is no new release. */
  other: Build
}

const nameException = (vendor: Vendor) => `policies/${vendor}-confirmed.yaml`

/** Follows the runbook's steps, and tries each kind of image with the functions up and down. */
export async function followRunbook(story: Story, vendor: Vendor): Promise<void> {
  const theft = await stealKey(story, vendor)
  const { confirmed, victim, forged, release, other } = theft
  const { project, builds, stage } = story
  const [find, trust, list, search, deploy, confirm] = readCommands(story, theft)
  const outputs: string[] = []
  async function run(lines = '', exitCode = 0): Promise<string> {
    const { code, stdout } = await stage.project.shell(`exec 2>&1\n${lines}`)
    expect(code, lines + stdout).toBe(exitCode)
    outputs.push(stdout)
    return stdout
  }

  await revokeInOutage(story, theft)
  const found = (await run(find)).trim().split('\n')
  expect(found.sort()).toEqual([nameOtherPolicy(vendor), nameVendorPolicy(vendor)])
  await run(trust)
  removeOldKey(story, vendor)
  await run(find, 1)

  const listed = await run(list, 1)
  expect(listed).toMatch(readOutput(story, theft))
  const running = [...confirmed, victim]
  for (const { image } of running) expect(listed).toContain(builds.find(image).pinned)
  expect(listFailing(await story.whatIf())).toEqual(sortNames(running))
  expect(await run(search, 1)).toContain(forged.digest)
  writeException(story, theft)
  expect(listFailing(await story.whatIf())).toEqual([victim.name])

  expect(deploy).toBe('npm run deploy -- --force\ncountersign sync\n')
  await deployInFullRun(story, {}, { forced: [victim.name], lostInOutage: [victim.name] })
  await run('countersign audit', 1)
  expect(await tryNextPods(story)).toEqual({ refused: [victim.name], warned: [] })
  expect(listBlocked(await project.audit())).toEqual([victim.name])
  expect(await stage.functions.while(DOWN, () => listRefused(story))).toEqual([victim.name])
  await expectKeptOut(story, [forged.tag, forged.pinned, other.tag, other.pinned])

  victim.image = release.tag
  for (const each of confirmed) each.image = builds.find(each.image).pinned
  await replaceImages(story, running)
  await run(confirm)
  await waitForRbac(stage.plane.api)
  await moveConfirmedTag(story, theft)
  expect(outputs.join(''), 'advice for a whole repository').not.toMatch(/[A-Z][:@]\*/)

  // The vendor signs the confirmed builds again, which ends the need for the exception.
  for (const { image } of confirmed) await builds.sign(builds.find(image), `${vendor}-new`)
  project.remove(nameException(vendor))
  expect(listFailing(await story.whatIf())).toEqual([])
}

/** The thief moves a tag to a build of their own, and a new Pod runs it. The vendor then releases with a new key. */
async function stealKey(story: Story, vendor: Vendor): Promise<Theft> {
  const { builds, project, stage } = story
  const confirmed = story.pick(...SIGNED_BY[vendor])
  const victim = confirmed.pop()!
  const forged = await builds.push(victim.image, vendor)
  await project.recycle()
  await story.replacePods([victim])
  expect(story.listStarted(victim.name)).toEqual([forged])
  await project.refresh()
  stage.workspace.write(`${vendor}-new.pub`, project.createKey(`${vendor}-new`))
  const release = await builds.push(victim.image.replace(/:1$/, ':2'), `${vendor}-new`)
  const other = builds.find(nameOther(story, vendor))
  return { vendor, confirmed, victim, forged, release, other }
}

const toOwnedPod = (image: string) => pod(image, { ...INTRUDER, ...MADE_UP_OWNER })

const tryOwnedPod = async (story: Story, image: string) =>
  (await story.tryCreating(toOwnedPod(image), VENDORS)).refusal

/** While the functions are down, the list admits the thief's build until it is revoked. */
async function revokeInOutage(story: Story, { forged }: Theft): Promise<void> {
  const { project, stage } = story
  const { text } = blockUnder(readPage('docs/guides/outage.md'), 'Revoke the verified list')
  await stage.functions.while(DOWN, async () => {
    expect(await tryOwnedPod(story, forged.pinned)).toBeUndefined()
    succeeded(await stage.project.shell(text))
    await expect.poll(() => tryOwnedPod(story, forged.pinned)).toContain('failed calling webhook')
  })
  // With the binding in place, the steps alone have to take the build off the list.
  succeeded(await project.run('clusters add prod-eu --with replacements --yes'))
}

/** The runbook's commands, with the story's names. */
function readCommands({ stage }: Story, { vendor, release }: Theft): string[] {
  const globs = SIGNED_BY[vendor].map((name) => `'${stage.registry.host}/${VENDORS}/${name}:*'`)
  const blocks = readBlocks(PAGE, HEADING, 'sh').map((lines) =>
    lines
      .replace(/verify \S+/, `verify ${release.tag}`)
      .replace(/--images \S+/, `--images ${globs.join(' ')}`)
      .replace(/--image \S+/, globs.map((glob) => `--image ${glob}`).join(' '))
      .replaceAll('acme', vendor),
  )
  expect(blocks).toHaveLength(6)
  return blocks
}

/** The output that the runbook shows for the what-if, with the story's names. */
function readOutput(story: Story, { vendor, victim }: Theft): RegExp {
  const page = readPage(`docs/guides/${PAGE}`)
    .replace('shop/StatefulSet/db', `${VENDORS}/${victim.kind}/${victim.name}`)
    .replace('signed-acme-shop', readPolicyName(story, vendor))
    .replace('ghcr.io/acme/db:1.4', victim.image)
  return blockUnder(page, HEADING, 2).output!
}

const readPolicyName = ({ project }: Story, vendor: Vendor): string =>
  parse(project.read(nameVendorPolicy(vendor))).metadata.name

/** Applies the runbook's diff to one policy, and pastes the new key into the other. */
function removeOldKey({ project, stage }: Story, vendor: Vendor): void {
  const [diff] = readBlocks(PAGE, HEADING, 'diff')
  const [, before = '', after = ''] = /^-(.*\.filter.*)\n\+(.*)/m.exec(diff) ?? []
  const file = nameVendorPolicy(vendor)
  expect(project.read(file)).toContain(before)
  stage.workspace.write(file, project.read(file).replace(before, after))
  project.edit(file, (policy) => policy.deleteIn(['spec', 'attestors', 0]))
  const data = ['spec', 'attestors', 0, 'cosign', 'key', 'data']
  project.edit(nameOtherPolicy(vendor), (policy) =>
    policy.setIn(data, project.read(`${vendor}-new.pub`)),
  )
}

function writeException(story: Story, { vendor, confirmed }: Theft): void {
  const name = readPolicyName(story, vendor)
  const [text] = readBlocks(PAGE, HEADING, 'yaml')
  const exception = parse(
    text.replace('signed-acme-shop', name).replaceAll('acme', vendor).replaceAll('shop', VENDORS),
  )
  const { spec } = exception
  expect(spec.images).toEqual([expect.stringMatching(/^[^*]+:[\d.]+@sha256:\w{64}$/)])
  spec.images = confirmed.map(({ image }) => story.builds.find(image).pinned)
  spec.expiresAt = new Date(Date.now() + 30 * 86_400_000).toISOString()
  if (!deniesByDefault(story)) spec.policyRefs.pop()
  story.project.write(nameException(vendor), exception)
}

async function replaceImages(story: Story, workloads: readonly Workload[]): Promise<void> {
  story.ask(...workloads)
  succeeded(await story.tools.gitops.apply())
  await story.settle()
}

/** The thief pushes to a tag whose earlier digest was confirmed. That stops no workload, and the new build never runs. */
async function moveConfirmedTag(story: Story, { vendor, confirmed, forged }: Theft): Promise<void> {
  const { builds, project, stage } = story
  const kept = builds.find(confirmed[0]!.image)
  const moved = await builds.push(kept.tag, vendor)
  await project.recycle()
  expect(await tryNextPods(story)).toEqual({ refused: [], warned: [] })
  expect(await tryOwnedPod(story, moved.tag)).toContain(NOT_SIGNED)
  await expectKeptOut(story, [moved.pinned, forged.tag, forged.pinned])
  await stage.functions.while(DOWN, async () => {
    expect(await listRefused(story)).toEqual([])
    const where = `${locateKind('Pod', VENDORS)}?dryRun=All`
    const { code, text } = await stage.plane.send('POST', where, toOwnedPod(moved.tag))
    // The digest map keeps an operator's tag, because no template shows that it has a digest now.
    const isMapped = confirmed[0]!.kind === 'Database'
    expect(code < 300 && imagesOf(JSON.parse(text))).toEqual(isMapped && [kept.pinned])
  })
  await builds.setTag(kept)
}

/** No image with only the stolen key's signature gets in, by tag or by digest. */
async function expectKeptOut(story: Story, images: readonly string[]): Promise<void> {
  for (const image of images) expect(await tryOwnedPod(story, image), image).toContain(NOT_SIGNED)
  await story.stage.functions.while(DOWN, async () => {
    for (const image of images)
      expect(await tryOwnedPod(story, image), image).toContain('failed calling webhook')
  })
}

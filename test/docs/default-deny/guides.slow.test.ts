import { expect, test } from 'vitest'
import { attest } from '#cli/emulators/publish/sign.ts'
import { readBlocks } from '#test/cluster/parts/guide.ts'
import { runningPod } from '#test/fakes/running.ts'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { blockUnder, patternOf, readPage } from '../pages.ts'
import { deploy, toDeployment, toPod } from './cluster.ts'
import { DEFAULT_DENY, inDays, type Project, SIGNER, startProjects } from './project.ts'

const { world, images, createProject, stopRegistry } = await startProjects()
const { signed, urgent, stranger } = images
const SIGNED = ['signed', 'vendor']
const SCAN = 'https://cosign.sigstore.dev/attestation/vuln/v1'

/** Gives a page's text the names of the test's registry and images. */
const localize = (text: string) =>
  text
    .replace(/registry\.example\.com|ghcr\.io/g, world.registry.host)
    .replaceAll('shop/legacy:2.1', 'shop/api:1.0')
    .replaceAll('tools/redis:7', 'stranger/shell:1.0')
    .replaceAll('2027-03-31', inDays(30))
    .replace(/\^{2,}/g, '…')

/** Runs the last command of a block, and expects the output that the page shows. */
async function follow(project: Project, page: string, heading: string, more = '') {
  const { text, output } = blockUnder(localize(readPage(`docs/guides/${page}`)), heading)
  const ran = await project.run(`${text.split('countersign ').at(-1)} ${more}`)
  expect(ran.text).toMatch(output!)
  return ran
}

/** Applies a page's diff, in which `…` separates the parts. Each part has to be found. */
function applyDiff(text: string, diff: string): string {
  return diff.split(/^ *…\n/m).reduce((changed, part) => {
    const without = (sign: string) =>
      part.replace(new RegExp(`^[${sign}].*\n`, 'gm'), '').replace(/^./gm, '')
    expect(changed).toContain(without('+'))
    return changed.replace(without('+'), () => without('-'))
  }, text)
}

const withKey = (text: string, reference: string, key: string) =>
  text.replace(new RegExp(`kms: "?${reference}"?`), `data: ${JSON.stringify(key)}`)

const attestBy = (image: PushedImage, predicateType: string, predicate = {}) =>
  attest(image.target, image, world.signers.other, { predicateType, predicate, layout: 'dsse' })

test('"Granting an exception" prints what it shows, and admits one image until it ends', async () => {
  const PAGE = 'exceptions.md'
  const project = createProject()
  // The page counts the verdicts of two policies.
  project.remove('policies/vendor.yaml')
  project.write('legacy.yaml', localize(readBlocks(PAGE, 'See what is denied', 'yaml')[0]))
  expect((await follow(project, PAGE, 'See what is denied')).code).toBe(1)

  const [exception] = readBlocks(PAGE, 'Write the exception', 'yaml')
  project.write('policies/legacy-builds.yaml', localize(exception))
  project.set('policies/legacy-builds.yaml', 'spec.expiresAt', `${inDays(30)}T00:00:00Z`)
  expect((await follow(project, PAGE, 'Write the exception')).code).toBe(0)
  expect(await (await deploy(project)).listAdmitted(images)).toEqual(['signed', 'urgent'])

  project.set('policies/legacy-builds.yaml', 'spec.images', [])
  expect((await project.run('lint')).code).toBe(1)
  project.remove('policies/legacy-builds.yaml')
  expect((await follow(project, PAGE, 'End the exception')).code).toBe(1)
})

test('an exception for every namespace loads only once the config lists it', async () => {
  const heading = 'Keep exceptions in their namespaces'
  const project = createProject()
  const [config, exception] = readBlocks('exceptions.md', heading, 'yaml')
  project.write('policies/sidecar.yaml', exception!)
  project.set('policies/sidecar.yaml', 'spec.images', [stranger.tagged])
  const [shown] = readBlocks('exceptions.md', heading, 'text')
  const { code, text } = await project.run('lint')
  expect([code, text]).toEqual([1, expect.stringMatching(patternOf(shown))])
  project.write('countersign.yaml', project.read('countersign.yaml') + config)
  expect((await project.run('lint --strict')).code).toBe(0)
  expect(await (await deploy(project)).listAdmitted(images, 'lab')).toEqual([...SIGNED, 'stranger'])
})

test(
  'the printed exception admits its image, also while the registry is down',
  FULL_ONLY,
  async () => {
    const heading = 'Print the exception for an image without a signer'
    const project = createProject()
    project.write('redis.yaml', toDeployment(stranger.tagged))
    project.set('redis.yaml', 'metadata.name', 'redis')
    const { text } = await follow(project, 'exceptions.md', heading)
    project.write('policies/redis.yaml', text.replace(/^countersign audit: .*\n/gm, ''))
    expect(await (await deploy(project)).listAdmitted(images)).toEqual([...SIGNED, 'stranger'])
    stopRegistry()
    expect(await (await deploy(project)).send(toPod(stranger.tagged))).toBe('admitted')

    world.reset()
    project.write('legacy.yaml', toPod(urgent.tagged))
    const refused = await project.run(
      `audit -f legacy.yaml --print-exceptions --expires ${inDays(9)}`,
    )
    expect([refused.code, refused.text]).toEqual([1, expect.stringContaining('no exception for')])
  },
)

test.each([
  ["a vendor's", 'audit', 'policies/vendor.yaml'],
  ["the project's own", 'release', SIGNER],
] as const)(
  'the line in place of an exception extends %s policy to one repository',
  async (_, key, file) => {
    const exporter = await world.push(`${key}/exporter`, [key])
    const sibling = await world.push(`${key}/sibling`, [key])
    const project = createProject()
    project.write('exporter.yaml', toDeployment(exporter.tagged))
    const print = () =>
      project.run(`audit -f exporter.yaml --print-exceptions --expires ${inDays(9)}`)
    const line = readBlocks('exceptions.md', 'Extend a policy in place of an exception', 'sh')[0]
      .trim()
      .replaceAll('ghcr.io/globex/exporter', exporter.reference)
      .replace(':3 ', ':1.0 ')
      .replace('policies/globex.yaml', file)
      .replaceAll("'", '')
    expect((await print()).text.replaceAll("'", '')).toContain(line)
    const extended = await project.run(line.replace('countersign ', ''))
    expect(extended.code, extended.text).toBe(0)
    expect((await print()).text).toContain(
      'no exception is printed: the audited images are verified',
    )
    const { listAdmitted } = await deploy(project)
    expect(await listAdmitted({ ...images, exporter, sibling })).toEqual([...SIGNED, 'exporter'])
  },
)

test('a required scan adds no trust, and annotated provenance does', FULL_ONLY, async () => {
  const PAGE = 'known-signers.md'
  const unscanned = await world.push('shop/unscanned', ['release'])
  const built = await world.push('builder/app', [])
  const clean = {
    metadata: { scanFinishedOn: new Date().toISOString() },
    scanner: { result: { Results: [{ Class: 'os-pkgs' }] } },
  }
  for (const image of Object.values(images)) await attestBy(image, SCAN, clean)
  await attestBy(built, PROVENANCE, clean)
  const all = { ...images, unscanned, built }
  const [annotation] = readBlocks(PAGE, 'Require a scan', 'diff')
  const scanned = localize(readPage('examples/pipeline/policies/scanned.yaml'))
    .replace('/api:*', '/shop/*')
    .replace(/data: \|.*END PUBLIC KEY-----/s, `data: ${JSON.stringify(world.keys.other)}`)
  const project = createProject()
  project.write('policies/scanned.yaml', scanned)
  project.write('running.yaml', runningPod('web', [[signed.tagged, signed.pinned]]))
  expect((await follow(project, PAGE, 'Require a scan', '-f running.yaml')).code).toBe(0)
  expect((await project.run('lint --strict')).code).toBe(0)
  expect(await (await deploy(project)).listAdmitted(all)).toEqual(SIGNED)

  project.set('policies/scanned.yaml', 'spec.matchImageReferences', [{ glob: '*' }])
  expect(await (await deploy(project)).listAdmitted(all)).toEqual(SIGNED)

  project.remove('policies/scanned.yaml')
  const provenance = scanned
    .replace('/shop/*', '/builder/*')
    .replace(SCAN, PROVENANCE)
    .replace(/\bscan\b/g, 'provenance')
  project.write('policies/built.yaml', provenance)
  expect(await (await deploy(project)).listAdmitted({ built })).toEqual([])
  project.write('policies/built.yaml', applyDiff(provenance, annotation))
  expect(await (await deploy(project)).listAdmitted({ built, stranger })).toEqual(['built'])
})

test('default deny for one namespace leaves the signers checked in all', FULL_ONLY, async () => {
  const [diff] = readBlocks('known-signers.md', 'Limit default deny to some namespaces', 'diff')
  const project = createProject()
  project.write(DEFAULT_DENY, applyDiff(project.read(DEFAULT_DENY), diff))
  expect((await project.run('lint --strict')).code).toBe(0)
  const { listAdmitted } = await deploy(project)
  expect(await listAdmitted(images)).toEqual(SIGNED)
  expect(await listAdmitted(images, 'lab')).toEqual([...SIGNED, 'stranger'])
})

test(
  'a rotation of the signing key stops no signed image, and then ends the old key',
  FULL_ONLY,
  async () => {
    const all = { ...images, renewed: await world.push('shop/renewed', ['other']) }
    const [diff] = readBlocks('rotating.md', 'Trust both keys', 'diff')
    const project = createProject()
    const old = project.read(SIGNER).replace(/(name: |attestors\.)project\b/g, '$1old')
    // The policy has a comment between these two lines, which the page leaves out.
    const both = applyDiff(old.replace(/(?<= {2}variables:\n) *#.*\n/, ''), diff)
    project.write(SIGNER, withKey(both, 'awskms:///alias/image-signing-2', world.keys.other))
    expect(await (await deploy(project)).listAdmitted(all)).toEqual([...SIGNED, 'renewed'])

    project.write(SIGNER, project.read(SIGNER).replace('attestors.old, ', ''))
    project.edit(SIGNER, (policy) => policy.deleteIn(['spec', 'attestors', 0]))
    expect(await (await deploy(project)).listAdmitted(all)).toEqual(['vendor', 'renewed'])
  },
)

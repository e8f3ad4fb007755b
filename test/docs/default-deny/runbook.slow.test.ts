import { execFileSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { withMetadata } from '#shared/json/fields.ts'
import { readBlocks, readSection } from '#test/cluster/parts/guide.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants, testVariants } from '#test/runner/variants.ts'
import { deploy, toPod } from './cluster.ts'
import { CONFIG, DEFAULT_DENY, inDays, type Project, SIGNER, startProjects } from './project.ts'

const { world, images, createProject, stopRegistry, startRegistry } = await startProjects()
const { signed, urgent, stranger } = images
const PAGE = 'operations.md'
const SIGNED = ['signed', 'vendor']
const ALL = Object.keys(images)

/** Saves the exception of "Let one image in", for these images and until the day after tomorrow. */
function letIn(project: Project, ...names: string[]): void {
  const exception = parse(readBlocks(PAGE, 'Let one image in', 'yaml')[0])
  const spec = { ...exception.spec, images: names, expiresAt: `${inDays(2)}T00:00:00Z` }
  project.write('policies/incident.yaml', { ...exception, spec })
}

const toAudit = (project: Project, ...files: string[]) => {
  for (const file of files) project.set(file, 'spec.validationActions', ['Audit'])
}

describe('"A policy denies too much"', () => {
  const section = readSection(PAGE, 'A policy denies too much')
  const glob = /as `images`, such as `registry.example.com(.*?)`/.exec(section)?.[1]

  testVariants<[string, (project: Project) => void, inShop: string[], elsewhere: string[]]>(
    [
      ['no step admits the signed images', () => undefined, SIGNED, SIGNED],
      [
        'an exception admits the denied image in its namespace',
        (project) => letIn(project, urgent.tagged),
        [...SIGNED, 'urgent'],
        SIGNED,
      ],
      [
        "an exception for the policy's glob admits nothing outside it",
        (project) => letIn(project, `${world.registry.host}${glob}`),
        [...SIGNED, 'urgent', 'unsigned'],
        SIGNED,
      ],
      [
        "Audit in both policies admits all but what another signer's policy denies",
        (project) => toAudit(project, SIGNER, DEFAULT_DENY),
        [...SIGNED, 'urgent', 'unsigned', 'stranger'],
        [...SIGNED, 'urgent', 'unsigned', 'stranger'],
      ],
      [
        'Audit in default-deny alone admits only what no other policy matches',
        (project) => toAudit(project, DEFAULT_DENY),
        [...SIGNED, 'stranger'],
        [...SIGNED, 'stranger'],
      ],
      [
        "Audit in a signer's policy alone stops its signed images, as the page warns",
        (project) => toAudit(project, SIGNER),
        ['vendor'],
        ['vendor'],
      ],
    ],
    (_, at) => [1, 3].includes(at),
  )('%s', async (_, step, inShop, elsewhere) => {
    const project = createProject()
    step(project)
    const { listAdmitted } = await deploy(project)
    expect([await listAdmitted(images), await listAdmitted(images, 'lab')]).toEqual([
      inShop,
      elsewhere,
    ])
  })

  test(
    'Audit in both policies admits their images while the registry is down too',
    FULL_ONLY,
    async () => {
      const project = createProject()
      toAudit(project, SIGNER, DEFAULT_DENY)
      stopRegistry()
      const { listAdmitted } = await deploy(project)
      expect(await listAdmitted(images)).toEqual(['signed', 'urgent', 'unsigned', 'stranger'])
    },
  )

  test(
    'on its date, the exception for a glob ends and stops no signed image',
    FULL_ONLY,
    async () => {
      const project = createProject()
      letIn(project, `${world.registry.host}${glob}`)
      const { listAdmitted } = await deploy(project, { now: Date.parse(inDays(3)) })
      expect(await listAdmitted(images)).toEqual(SIGNED)
    },
  )

  test('going back to earlier policies brings back the signed images, and no other', async () => {
    const project = createProject()
    const env = { PATH: process.env.PATH, HOME: project.locate('.'), GOOD: 'HEAD' }
    const shell = (script: string) =>
      execFileSync('sh', ['-ec', script], { cwd: project.locate('.'), env })
    shell('git init -q; git add policies; git -c user.name=a -c user.email=a@b.test commit -qm a')
    project.set(SIGNER, 'spec.attestors.0.cosign.key.data', world.keys.other)
    expect(await (await deploy(project)).listAdmitted(images)).toEqual(['vendor'])
    shell(readBlocks(PAGE, 'Go back to earlier policies', 'sh')[0].split('\n')[0]!)
    expect(await (await deploy(project)).listAdmitted(images)).toEqual(SIGNED)
  })
})

describe('"A registry is down"', () => {
  test.each([
    ['its tag', urgent.tagged],
    ['its tag and digest', urgent.pinned],
    ['its digest', `${urgent.reference}@${urgent.digest}`],
  ])('the exception admits an image by %s, and no other', async (_, name) => {
    const project = createProject()
    const { urgent: __, ...others } = images
    const written = { ...urgent, tagged: name, pinned: name }
    letIn(project, name)
    stopRegistry()
    expect(await (await deploy(project)).listAdmitted({ written, ...others })).toEqual(['written'])
    startRegistry()
    const { listAdmitted } = await deploy(project)
    expect(await listAdmitted({ written, ...others })).toEqual(['written', ...SIGNED])
    expect(await listAdmitted({ written }, 'lab')).toEqual([])
  })

  test(
    'an exception for a tag does not admit a Pod that has a digest, as the page says',
    FULL_ONLY,
    async () => {
      const project = createProject()
      letIn(project, signed.tagged)
      stopRegistry()
      expect(await (await deploy(project)).send(toPod(signed.pinned))).toMatch(/^503 /)
    },
  )
})

describeVariants<[string, () => unknown, string[]]>(
  [
    ['up', () => undefined, SIGNED],
    ['down', stopRegistry, []],
  ],
  (_, at) => at === 1,
)('while the registry is %s', (_, setRegistry, verified) => {
  test('the break-glass label admits any image, and only in its namespace', async () => {
    const [, command = ''] = readBlocks(PAGE, 'Let workloads in now', 'sh')
    const [, key = '', value = ''] = /namespace shop (\S+)=(\S+)/.exec(command) ?? []
    setRegistry()
    const { listAdmitted } = await deploy(createProject(), { labels: { [key]: value } })
    expect([await listAdmitted(images), await listAdmitted(images, 'lab')]).toEqual([ALL, verified])
  })

  test('mode: audit admits any image', async () => {
    const project = createProject()
    project.set(CONFIG, 'clusters.0.mode', 'audit')
    setRegistry()
    expect(await (await deploy(project)).listAdmitted(images)).toEqual(ALL)
  })

  test('the annotation admits its Pod, and only in the namespace of the exception', async () => {
    const heading = 'Let one Pod in by annotation'
    const [, key = '', ticket = ''] =
      /--annotations (\S+)=(\S+)/.exec(readBlocks(PAGE, heading, 'sh')[0]) ?? []
    const annotate = (image: string, namespace = 'shop') =>
      withMetadata(toPod(image, namespace), { annotations: { [key]: ticket } })
    const project = createProject()
    project.write('policies/break-glass.yaml', readBlocks(PAGE, heading, 'yaml')[0])
    setRegistry()
    const { send, listAdmitted } = await deploy(project)
    for (const image of [urgent.tagged, urgent.pinned, stranger.tagged]) {
      expect(await send(annotate(image))).toBe('admitted')
      expect(await send(annotate(image, 'lab'))).toContain('denied the request')
    }
    expect(await send(annotate(images.unsignedOfVendor.tagged))).toContain('denied the request')
    expect(await listAdmitted(images)).toEqual(verified)
  })
})

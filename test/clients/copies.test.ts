// @module-tag full
import { mkdir, readFile } from 'node:fs/promises'
import { beforeAll, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { writeProject } from '#test/cli/commands/bundle-project.ts'
import { countersign } from '#test/cli/harness.ts'
import { blocksOf, markdownTable, readPage } from '#test/docs/pages.ts'
import { pod } from '#test/fakes/review.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { ORAS_COPY, REGISTRIES } from './parts/registries.ts'
import {
  CLI,
  cosign,
  describeSigning,
  hosts,
  LAYOUTS,
  type Layout,
  passes,
  workspace,
  writeKey,
} from './parts/signing.ts'

const PAGE = readPage('docs/guides/copies.md')
const OFFLINE = '--yes --tlog-upload=false --use-signing-config=false --key acme.key'

/** By the name in the guide, the command that copies from one repository to another. */
const WAYS: Record<string, (from: string, to: string) => string> = {
  'crane copy': (from, to) => `crane copy ${from}:1.4.2 ${to}:1.4.2`,
  'crane copy --all-tags': (from, to) => `crane copy --all-tags ${from} ${to}`,
  'cosign copy': (from, to) => `cosign copy ${from}:1.4.2 ${to}:1.4.2`,
  'oras cp': (from, to) => `oras cp --from-plain-http --to-plain-http ${from}:1.4.2 ${to}:1.4.2`,
  'oras cp --recursive': (from, to) => `oras ${ORAS_COPY} ${from}:1.4.2 ${to}:1.4.2`,
}

/** The guide's words for the results from Distribution to both registries, and then from olareg. */
const CELLS: Record<string, string> = {
  'kept kept kept kept': 'kept',
  'lost lost lost lost': 'lost',
  'kept kept lost lost': 'kept if the origin lacks the API',
}

describeSigning('copies of images that cosign has signed', ['crane', 'oras'], () => {
  const shell = (script: string) => workspace.run('bash', ['-c', script])
  const verify = (image: string, key: string, ...flags: string[]) =>
    countersign([
      'verify',
      image,
      '--key',
      `${workspace.folder}/${key}.pub`,
      '--plain-http',
      ...flags,
    ])
  const push = (host: string, repository: string) =>
    pushImage({ url: `http://${host}`, repository }, { text: host + repository, tag: '1.4.2' })
  let copied = 0

  beforeAll(async () => {
    await passes(cosign(3, 'generate-key-pair --output-key-prefix=acme'))
    for (const host of Object.values(hosts)) {
      for (const layout of LAYOUTS) {
        const image = `${host}/acme/${layout}@${(await push(host, `acme/${layout}`)).digest}`
        await passes(
          cosign(3, `sign ${image} ${OFFLINE} --new-bundle-format=${layout === 'bundle'}`),
        )
      }
    }
  })

  /** Writes a project whose one policy matches these globs, and returns its `--config`. */
  async function configure(prefix: string, origin: string, globs = ['*']): Promise<string> {
    const folder = `${workspace.folder}/project`
    const registries = { plainHttp: Object.values(hosts), copies: [{ prefix, origin }] }
    const key = { data: await readFile(`${workspace.folder}/acme.pub`, 'utf8') }
    const policies = [
      policyDocument({
        matchImageReferences: globs.map((glob) => ({ glob })),
        attestors: [{ name: 'acme', cosign: { key, ctlog: { insecureIgnoreTlog: true } } }],
        validations: [
          {
            expression: 'images.containers.all(i, verifyImageSignatures(i, [attestors.acme]) > 0)',
          },
        ],
      }),
    ]
    await mkdir(folder, { recursive: true })
    await writeProject(folder, { bundle: null, members: { registries }, policies })
    return `--config=${folder}/countersign.yaml`
  }

  /** Copies between all registries. Each copy that has lost its signature must pass through its origin. */
  async function tryWay(way: string, layout: Layout): Promise<string> {
    const results: string[] = []
    for (const from of REGISTRIES) {
      for (const to of REGISTRIES) {
        const [prefix, origin] = [`${hosts[to]}/copy-${copied++}`, `${hosts[from]}/acme`]
        await passes(shell(WAYS[way]!(`${origin}/${layout}`, `${prefix}/${layout}`)))
        const image = `${prefix}/${layout}:1.4.2`
        const alone = await verify(image, 'acme')
        results.push(alone.code === 0 ? 'kept' : 'lost')
        if (alone.code === 0) continue
        expect(alone.out).toContain(SIGNATURE_SAYS.unsigned)
        expect(await verify(image, 'acme', await configure(prefix, origin))).toMatchObject({
          code: 0,
        })
      }
    }
    return CELLS[results.join(' ')] ?? results.join(' ')
  }

  test('keep their signatures as the guide says, and pass through their origin otherwise', async () => {
    const rows: string[][] = []
    for (const way of Object.keys(WAYS))
      rows.push([`\`${way}\``, await tryWay(way, 'tag'), await tryWay(way, 'bundle')])
    const [shown = ''] = /^\| Command .*?\n\n/ms.exec(PAGE) ?? []
    expect(shown.trim()).toBe(markdownTable(['Command', '`.sig` tag', 'Bundle'], rows).trim())
  })

  test.each(REGISTRIES)(
    "do not make a stranger's image pass, with the origin in %s",
    async (name) => {
      const config = await configure(`${hosts.olareg}/strange`, `${hosts[name]}/acme`)
      for (const repository of ['strange/tag', 'strange/unknown']) {
        await push(hosts.olareg, repository)
        const { code, out } = await verify(`${hosts.olareg}/${repository}:1.4.2`, 'acme', config)
        expect([code, out]).toEqual([
          1,
          expect.stringContaining(`at its origin: ${SIGNATURE_SAYS.unsigned}`),
        ])
      }
    },
  )

  test('pass a scan through their origin, also from OCI layouts', async () => {
    const [prefix, origin] = [`${hosts['docker-registry']}/scanned`, `${hosts.olareg}/acme`]
    await passes(shell(`crane copy ${origin}/bundle:1.4.2 ${prefix}/bundle:1.4.2`))
    for (const name of [`${prefix}/bundle`, `${origin}/bundle`]) {
      const layout = `layouts/${name.replace(':', '_')}`
      await passes(
        shell(`oras cp -r --from-plain-http --to-oci-layout ${name}:1.4.2 ${layout}:1.4.2`),
      )
    }
    const file = workspace.write('pod.json', JSON.stringify(pod(`${prefix}/bundle:1.4.2`)))
    for (const flag of ['--verify-images', `--registry=${workspace.folder}/layouts`]) {
      const { out, err } = await countersign([
        'scan',
        file,
        await configure(prefix, origin),
        flag,
        '-o',
        'json',
      ])
      expect(JSON.parse(out).objects, out + err).toMatchObject([{ verdict: 'pass' }])
    }
  })

  test('need both globs in a policy, as lint says', async () => {
    const lint = async (...globs: string[]) =>
      (await countersign(['lint', await configure('r.io/ghcr', 'ghcr.io', globs)])).out
    expect(await lint('ghcr.io/acme/*')).toMatch(/warning: .* add the glob 'r.io\/ghcr\/acme\/\*'/)
    expect(await lint('ghcr.io/acme/*', 'r.io/ghcr/acme/*')).not.toContain('registries.copies')
  })

  test.each([
    ['get the signature of the company by the recipe', 'bundle', 0],
    ['are not made by the recipe if the original is unsigned', 'unsigned', 1],
  ])('%s', async (_, name, code) => {
    writeKey('company')
    await push(hosts.olareg, 'acme/unsigned')
    const copy = `${hosts['docker-registry']}/vetted/${name}`
    const recipe = blocksOf(PAGE)
      .find(({ language }) => language === 'sh')!
      .text.replace(/^original=.*\ncopy=.*/, `original=${hosts.olareg}/acme/${name} copy=${copy}`)
    expect(recipe).not.toContain('ghcr.io')
    const command = `countersign() { '${process.execPath}' '${CLI}' "$@" --plain-http; }`
    expect(await shell(`${command}\n${recipe}`)).toMatchObject({ code })
    expect(await verify(`${copy}:1.4.2`, 'company')).toMatchObject({ code })
  })
})

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { pod } from '#test/cluster/parts/objects.ts'
import { saved } from './saved-project.ts'

const SIGNER = 'policies/signed-images.yaml'
const DEFAULT_DENY = 'policies/default-deny.yaml'
const CONFIG = '--config @/countersign.yaml'
const IMAGES = '--images registry.shop.dev/shop/*'
const PIN = '--package https://packages.example.com/countersign.tgz'

async function init(flags: string, files = {}) {
  const { run, at } = await saved(files)
  const read = (name: string) => readFileSync(at(name), 'utf8')
  const deny = (name: string) => writeFileSync(at(name), read(name).replace('[Audit]', '[Deny]'))
  return { ...(await run(`init @ ${flags}`)), run, at, read, deny }
}

/** A project in which the team has signed `shop/api` and `stranger/api`, and only owns the first. */
async function initWithImages() {
  const registry = await startRegistry()
  onTestFinished(() => registry.close())
  const project = await init(`--default-deny --local-key --images ${registry.host}/shop/*`)
  const config = parse(project.read('countersign.yaml'))
  config.registries.plainHttp = [registry.host]
  writeFileSync(project.at('countersign.yaml'), stringify(config))
  async function push(repository: string, isSigned = true): Promise<string> {
    await pushImage({ url: registry.url, repository }, { text: repository, tag: '1' })
    const image = `${registry.host}/${repository}:1`
    if (!isSigned) return image
    const { code, err } = await project.run(`sign ${image} --key @/image-signing.key --plain-http`)
    expect(code, err).toBe(0)
    return image
  }
  return { ...project, push, own: await push('shop/api'), stranger: await push('stranger/api') }
}

describe('init --default-deny', () => {
  test('writes a second policy on trial, with the rules and the extractor of the first', async () => {
    const { code, out, read } = await init(`--default-deny ${IMAGES}`)
    expect([code, out]).toEqual([0, expect.stringContaining(`wrote @/${DEFAULT_DENY}\n`)])
    const { matchConstraints, matchConditions, images } = parse(read(SIGNER)).spec
    expect(parse(read(DEFAULT_DENY)).spec).toMatchObject({
      validationActions: ['Audit'],
      failurePolicy: 'Fail',
      matchConstraints,
      matchConditions,
      images,
    })
  })

  test.each([
    ['README.md', '-o text'],
    ['COUNTERSIGN.md', `--target terraform ${PIN}`],
  ])('is mentioned in %s and the first policy only if it is given', async (guide, flags) => {
    const given = await init(`--default-deny ${IMAGES} ${flags}`)
    expect(given.read(guide)).toContain(DEFAULT_DENY)
    expect(given.read(SIGNER)).not.toContain('admitted without a check')
    const plain = await init(`${IMAGES} ${flags}`)
    expect(plain.out + plain.read(guide) + plain.read(SIGNER)).not.toContain('default-deny')
    expect(existsSync(plain.at(DEFAULT_DENY))).toBe(false)
  })

  test.each([
    ['without --images', '--default-deny', {}, 'requires --images'],
    ['with a glob for every image', `--default-deny ${IMAGES} *`, {}, 'requires --images'],
    ['with an example', '--default-deny --example key', {}, 'cannot be used with'],
    [
      'where its file exists',
      `--default-deny ${IMAGES}`,
      { [DEFAULT_DENY]: '# Mine.' },
      'already exists',
    ],
  ])('writes nothing %s', async (_, flags, files, reason) => {
    const { code, err, at } = await init(flags, files)
    expect([code, err]).toEqual([2, expect.stringContaining(reason)])
    expect(existsSync(at(SIGNER))).toBe(false)
  })

  test.each([[[]], [[SIGNER]], [[SIGNER, DEFAULT_DENY]]])(
    'passes lint --strict with Deny in %j',
    async (denying) => {
      const { run, deny } = await init(`--default-deny ${IMAGES}`)
      for (const name of denying) deny(name)
      expect(await run(`lint --strict ${CONFIG}`)).toMatchObject({
        code: 0,
        out: '2 files, 2 policies: no errors, 0 warnings\n',
      })
    },
  )

  test.each([[[]], [[SIGNER, DEFAULT_DENY]]])(
    'has verify pass only the own image with Deny in %j',
    async (denying) => {
      const { run, deny, own, stranger } = await initWithImages()
      for (const name of denying) deny(name)
      const passed = await run(`verify ${own} ${CONFIG}`)
      expect(passed.code, passed.out + passed.err).toBe(0)
      expect(await run(`verify ${stranger} ${CONFIG}`)).toMatchObject({
        code: 2,
        err: expect.stringContaining('no policy names a signer'),
      })
    },
  )

  test.each<[string, (image: string) => Record<string, unknown>]>([
    ['a container', (image) => ({ containers: [{ name: 'app', image }] })],
    ['an init container', (image) => ({ initContainers: [{ name: 'init', image }] })],
    ['a volume', (reference) => ({ volumes: [{ name: 'data', image: { reference } }] })],
  ])("has simulate refuse a stranger's image as %s, under Deny", async (_, place) => {
    const { run, at, deny, own, stranger } = await initWithImages()
    for (const name of [SIGNER, DEFAULT_DENY]) deny(name)
    const simulate = (image: string) => {
      writeFileSync(at('pod.json'), JSON.stringify(pod(own, {}, place(image))))
      return run(`simulate -f @/pod.json ${CONFIG} --kubernetes 1.35`)
    }
    const admitted = await simulate(own)
    expect(admitted.code, admitted.out + admitted.err).toBe(0)
    expect(await simulate(stranger)).toMatchObject({
      code: 1,
      out: expect.stringContaining('Policy default-deny failed'),
    })
  })

  test('has scan print the failure of an unsigned image once, and keep both in its data', async () => {
    const { run, at, deny, push } = await initWithImages()
    for (const name of [SIGNER, DEFAULT_DENY]) deny(name)
    writeFileSync(at('pod.json'), JSON.stringify(pod(await push('shop/new', false))))
    const scan = (flags: string) => run(`scan @/pod.json ${CONFIG} --verify-images ${flags}`)
    const { code, out } = await scan('-o text')
    expect([code, out.match(/^ +fail /gm)?.length], out).toEqual([1, 1])
    expect(out).toContain('Policy default-deny fails too, for the same cause: 1 finding left out')
    expect((await scan('--verbose')).out).toContain('policy signed-images has not verified')
    expect(JSON.parse((await scan('-o json')).out).objects[0].findings).toMatchObject([
      { policy: 'signed-images' },
      { policy: 'default-deny', sameCauseAs: ['signed-images'] },
    ])
  })
})

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { GUIDE } from '#cli/commands/lint/names/rule.ts'
import { scan } from '#cli/module/countersign.ts'
import { EXAMPLES } from '#cli/pages/playground/examples/all.ts'
import { scratch } from '#test/cli/commands/simulate/scratch.ts'
import { countersign } from '#test/cli/harness.ts'
import { yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'
import { blocksOf, PAGES, patternOf, ROOT, readPage } from './pages.ts'
import { exampleProject } from './project.ts'

const HEADING = "Rules about an image's name"
const PINNING = readPage('docs/guides/pinning.md')
const MIGRATING = readPage('docs/guides/migrating-validate-rules.md')

const findBlock = (page: string, heading: string, language = 'yaml') =>
  blocksOf(page).find((each) => each.heading === heading && each.language === language)?.text ?? ''

/** The project that `init` writes, with its image policy under Deny. */
async function openProject() {
  const files = scratch({})
  await exampleProject(files.at('.'))
  const policy = 'policies/signed-images.yaml'
  writeFileSync(files.at(policy), files.read(policy).replace('[Audit]', '[Deny]'))
  return { ...files, lint: () => files.run('lint --config @countersign.yaml') }
}

test('lint warns of the policy on the page about pinning only if it lacks its split', async () => {
  const { write, lint, at } = await openProject()
  const policy = findBlock(PINNING, HEADING)
  write('policies/no-latest.yaml', policy)
  expect((await lint()).out).toContain('no errors, 0 warnings')
  write('policies/no-latest.yaml', policy.replace(".split('@')[0]", ''))
  expect((await lint()).out.replaceAll(at('/'), '')).toMatch(
    patternOf(findBlock(PINNING, HEADING, 'text')),
  )
})

test('lint gives the advice that the page about migrating names for its rule', async () => {
  const { write, run, lint, read } = await openProject()
  write('old/policies.yaml', findBlock(MIGRATING, 'Export the rules'))
  await run('migrate @old --validate --kyverno-version 1.18 --out @migrated')
  write('policies/fixed-tags.yaml', read('migrated/policies/fixed-tags.yaml'))
  const [, advice] = /says to write `(.*?)`/.exec(MIGRATING) ?? []
  expect((await lint()).out).toContain(`as in ${advice} `)
})

test('lint names no condition of the policies in infra/', async () => {
  const { code, out, err } = await countersign([
    'lint',
    '--config',
    `${ROOT}/infra/countersign.yaml`,
  ])
  expect(code).toBe(0)
  expect(out + err).not.toContain(GUIDE)
})

const DIGEST = `sha256:${'ab'.repeat(32)}`
const TAGS = [
  'registry.example.com/shop/api:1.4',
  'registry.example.com/shop/api:latest',
  'nginx:1',
]

const printLibrary = async (name: string, ...params: string[]) =>
  (await countersign(['library', name, ...params.flatMap((each) => ['--param', each])])).out

const readFolder = (folder: string) =>
  readdirSync(`${ROOT}/${folder}`).map((name) => readFileSync(`${ROOT}/${folder}/${name}`, 'utf8'))

/** A block of JavaScript has its policies in a template literal. */
const listYaml = (page: string) =>
  blocksOf(readPage(page)).flatMap(({ language, text }) =>
    language === 'yaml' ? text : (text.match(/(?<=`\n)apiVersion:[^`]*/g) ?? []),
  )

/** The policies of these texts that decide without a registry. */
function listPolicies(texts: readonly string[]): { metadata: { name: string } }[] {
  return texts
    .flatMap((text) => parseAllDocuments(text).map((each) => each.toJS()))
    .filter((each) => /Validating(Admission)?Policy$/.test(each?.kind) && each.spec?.validations)
    .filter(({ kind, spec }) => !kind.includes('Image') || spec.attestors?.length === 0)
}

/** Scans a plain and a privileged Pod with the image, and lists the results of the policies. */
async function listVerdicts(image: string, options: Parameters<typeof scan>[1]) {
  const pods = [false, true].map((privileged) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `privileged-${privileged}` },
    spec: { containers: [{ name: 'app', image, securityContext: { privileged } }] },
  }))
  const { objects, faults } = await scan(yamlOf(...pods), options)
  expect(faults).toEqual([])
  return objects.map(({ passed, findings }) => ({
    passed,
    others: findings.map(({ policy, verdict }) => `${policy} ${verdict}`),
  }))
}

const OURS = {
  'the manual': listPolicies(PAGES.flatMap(listYaml)),
  'the examples': listPolicies(
    [...readdirSync(`${ROOT}/examples`).map((name) => `examples/${name}`), 'infra'].flatMap(
      (folder) => readFolder(`${folder}/policies`),
    ),
  ),
  'the playground': listPolicies(EXAMPLES.map(({ state }) => state.cluster ?? '')),
}

describe.each(TAGS)('%s has the same verdicts with and without a digest', (tag) => {
  async function expectSame(options: Parameters<typeof scan>[1]) {
    const verdicts = await listVerdicts(tag, options)
    expect(await listVerdicts(`${tag}@${DIGEST}`, options)).toEqual(verdicts)
    return verdicts.flatMap(({ passed, others }) => [...passed, ...others])
  }

  test.each(Object.entries(OURS))('under each policy of %s', async (_, policies) => {
    const results: string[] = []
    for (const policy of policies) results.push(...(await expectSame({ policies: yamlOf(policy) })))
    expect(results).not.toEqual([])
  })

  test('under the built-in library', async () => {
    const library = [
      await printLibrary('restricted'),
      await printLibrary(
        'good-practices',
        'allowedRegistries=registry.example.com/shop/api',
        'requiredLabels=team',
      ),
    ]
    const results = await expectSame({ policies: library.join('---\n') })
    expect(results.join()).toMatch(/allowed-registries.*image-version|image-version.*allowed-reg/)
  })
})

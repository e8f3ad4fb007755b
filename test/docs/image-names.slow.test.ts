import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { scan } from '#cli/module/countersign.ts'
import { EXAMPLES } from '#cli/pages/playground/examples/all.ts'
import { countersign } from '#test/cli/harness.ts'
import { yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'
import { blocksOf, PAGES, ROOT, readPage } from './pages.ts'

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

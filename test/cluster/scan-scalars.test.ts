// @module-tag full
import path from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { type JsonValue, stringifyJson } from '#shared/json.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { readYamlDocuments } from '#shared/yaml/reader.ts'
import { ENTRIES, LAYOUTS, REFUSED, TOLERATED, toManifest } from '#test/shared/yaml/scalar-table.ts'
import { YamlTexts } from '#test/shared/yaml/texts.ts'
import { isMissing } from './parts/programs.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

describe.skipIf(isMissing('kubectl'))('the reader of YAML', () => {
  const workspace = new Workspace()
  afterAll(() => workspace.close())

  /** Lets kubectl print the `spec` of each object as a line of JSON. It needs no cluster for that. */
  function printSpecs(manifests: readonly string[]) {
    const file = workspace.write('objects.yaml', manifests.join('---\n'))
    const output = '--output=jsonpath={.spec}{"\\n"}'
    return workspace.run('kubectl', ['label', '--local', '--filename', file, 'read=true', output])
  }

  async function readSpecs(entries: readonly string[]): Promise<string[]> {
    const { stdout } = succeeded(await printSpecs(entries.map(toManifest)))
    return stdout.trimEnd().split('\n')
  }

  /** Writes JSON as Go does, which escapes `<` and gives a whole double no `.0`. */
  const toGoJson = (value: JsonValue) =>
    stringifyJson(value)
      .replaceAll('<', '\\u003c')
      .replace(/(?<=:-?\d+)\.0(?=\}$)/, '')

  test('kubectl reads each value and key as the table says', async () => {
    const specs = await readSpecs(ENTRIES.map(([entry]) => entry))
    expect(ENTRIES.map(([entry], at) => [entry, specs[at]])).toEqual(
      ENTRIES.map(([entry, spec]) => [entry, toGoJson(spec)]),
    )
  })

  test('kubectl reads each of them as text when Countersign writes it as text', async () => {
    const texts = ENTRIES.map(([entry]) => ({
      v: entry.replace(/^v: |: v$/, '').replace('\n', ''),
    }))
    expect(await readSpecs(texts.map((each) => kubernetesYaml(each)))).toEqual(texts.map(toGoJson))
  })

  test('kubectl reads each layout as the table says', async () => {
    const specs = await readSpecs(LAYOUTS.map(([entry]) => entry))
    expect(specs.map((each) => JSON.parse(each))).toEqual(LAYOUTS.map(([, spec]) => spec))
  })

  test('kubectl and the reader refuse the same damaged texts, and read the same from all others', async () => {
    // The seed is fixed, since chance decides in kubectl if a map has both `1` and `"1"`.
    const made = new YamlTexts(1)
    const texts = Array.from({ length: 1000 }, (_, at) => {
      const body = made.mutated(made.written({ a: made.value(2), b: made.value(1) }))
      const head = `apiVersion: example.com/v1\nkind: Sample\nmetadata: {name: t${at}}\n`
      return `${head}${body.startsWith('{') ? 'spec: ' : ''}${body}`
    })
    const [first = ''] = texts.map((text, at) => workspace.write(`damaged/${at}.yaml`, text))
    const args = ['--local', '--filename', path.dirname(first), '--output=jsonpath={@}{"\\n"}']
    // kubectl goes on after a file that it cannot read.
    const { stdout } = await workspace.run('kubectl', ['label', ...args, 'absent-'])
    const printed = new Map(
      stdout
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line))
        .map(({ metadata, ...rest }) => [metadata.name, rest]),
    )
    for (const [at, text] of texts.entries()) {
      const [document] = readYamlDocuments(text, { maxValues: 10_000, repeats: 'any' })
      const value = document?.errors.length === 0 ? document.root?.value : undefined
      const ours = value && { ...JSON.parse(stringifyJson(value)), metadata: undefined }
      expect(ours, text).toEqual(printed.get(`t${at}`))
    }
    expect(printed.size).toBeGreaterThan(texts.length / 3)
    expect(printed.size).toBeLessThan(texts.length)
  })

  const refused = [...REFUSED, ...TOLERATED].map(([entry]) => entry)
  test.each(refused)('kubectl refuses %j', async (entry) => {
    const { code, stderr } = await printSpecs([toManifest(entry)])
    expect([code, stderr]).toEqual([1, expect.stringContaining('error converting YAML to JSON')])
  })
})

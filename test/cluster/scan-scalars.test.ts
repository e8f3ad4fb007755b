// @module-tag full
import { afterAll, describe, expect, test } from 'vitest'
import { type JsonValue, stringifyJson } from '#shared/json.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { ENTRIES, REFUSED, toManifest } from '#test/shared/yaml/scalar-table.ts'
import { isMissing } from './parts/programs.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

describe.skipIf(isMissing('kubectl'))('the table of YAML scalars', () => {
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

  test.each(REFUSED)('kubectl refuses %j', async (entry) => {
    const { code, stderr } = await printSpecs([toManifest(entry)])
    expect([code, stderr]).toEqual([1, expect.stringContaining('error converting YAML to JSON')])
  })
})

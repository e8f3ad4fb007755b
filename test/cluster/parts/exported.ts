import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Report } from '#cli/commands/migrate/report.ts'
import { MAX_DOCUMENT_CHARS } from '#shared/limits/inputs.ts'
import { variable } from '#test/cli/commands/migrate/repositories.ts'
import { kinds, oldException, oldPolicy } from '#test/cli/commands/migrate/validate/setup.ts'
import { clusterPolicy } from '#test/cli/commands/migrate/world.ts'
import { waitForCrds } from './crds.ts'
import { openGuide, readBlocks } from './guide.ts'
import { findProgram, isMissing } from './programs.ts'
import { stage } from './suite.ts'
import { succeeded } from './workspace.ts'

const GUIDE = 'migrating-validate-rules.md'
const EXPORT = 'Export the rules'
const START = 'apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\n'

/** Kyverno's CLI embeds the files of its CRDs. Each ends where a line is no longer YAML of it. */
export function readDefinitions(): Map<string, string> {
  const program = readFileSync(findProgram('kyverno') ?? '')
  const found = new Map<string, string>()
  for (let at = program.indexOf(START); at >= 0; at = program.indexOf(START, at + 1)) {
    const text = program.toString('utf8', at, at + MAX_DOCUMENT_CHARS)
    const file = text.slice(0, text.search(/\n(?![ \n]|(kind|metadata|spec):)/) + 1)
    const name = /^ {2}name: (\w+\.(?:policies\.)?kyverno\.io)$/m.exec(file)?.[1]
    if (name !== undefined) found.set(name, file)
  }
  return found
}

/** The admission controller as Kyverno's chart names and labels it. It gets no Pod. */
function createController(): object {
  const metadata = {
    name: 'kyverno-admission-controller',
    namespace: 'kyverno',
    labels: { 'app.kubernetes.io/component': 'admission-controller' },
  }
  const image = 'registry.example/kyverno/kyverno:v1.18.0'
  const args = ['--enablePolicyException=true', '--exceptionNamespace=kyverno']
  const { labels } = metadata
  const template = {
    metadata: { labels },
    spec: { containers: [{ name: 'kyverno', image, args }] },
  }
  const spec = { replicas: 0, selector: { matchLabels: labels }, template }
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec }
}

const NO_HOST = { pattern: { spec: { '=(hostNetwork)': false } } }

/** The last rule is about one of Kyverno's own kinds, whose types only the export has. */
const OBJECTS = [
  oldPolicy(NO_HOST),
  oldPolicy(
    NO_HOST,
    {},
    { validationFailureAction: undefined },
    { name: 'own', namespace: 'kyverno' },
  ),
  oldException({ match: { any: [{ resources: { kinds: ['Pod'], names: ['agent-*'] } }] } }),
  clusterPolicy({ failureAction: 'Enforce' }),
  oldPolicy(
    { pattern: { spec: { background: false } } },
    { match: kinds('kyverno.io/v2/PolicyException') },
    {},
    { name: 'typed' },
  ),
]

/** The written policies by file name, without the comments that name their source. */
function readWritten(out: string): Record<string, string> {
  const folder = path.join(stage.workspace.folder, out, 'policies')
  const read = (name: string) => readFileSync(path.join(folder, name), 'utf8')
  return Object.fromEntries(
    readdirSync(folder).map((name) => [name, read(name).replaceAll(/^#.*\n/gm, '')]),
  )
}

/** The guide's export on an API server with Kyverno's CRDs. The tests build on each other. */
export function describeExport(): void {
  describe.skipIf(isMissing('kyverno'))("that are exported from Kyverno's CRDs", () => {
    const kubectl = async (line: string, input?: string | object) =>
      succeeded(await stage.plane.kubectl(line, input))
    const shell = async (script: string) => succeeded(await stage.project.shell(script)).stdout
    const exportRules = () => shell(`rm -rf old\n${readBlocks(GUIDE, EXPORT, 'sh')[0]}`)
    let definitions: Map<string, string>

    async function install(names: readonly string[]): Promise<void> {
      const text = names.map((name) => definitions.get(name)).join('---\n')
      await kubectl('create --validate=false -f -', text)
      await waitForCrds(stage.plane.api)
    }

    beforeAll(async () => {
      definitions = readDefinitions()
      await install(['clusterpolicies.kyverno.io', 'policies.kyverno.io'])
      await kubectl('create namespace kyverno')
      await kubectl('create -f -', createController())
      await kubectl('apply -f -', readBlocks(GUIDE, EXPORT, 'yaml')[0])
    })

    afterAll(async () => {
      await kubectl(`delete crd --ignore-not-found ${[...definitions.keys()].join(' ')}`)
      await kubectl('delete deployment --namespace=kyverno --all')
      await shell('rm -rf old migrated')
    })

    test('the guide works as written where Kyverno has no CRD for exceptions', async () => {
      await exportRules()
      await openGuide(stage.project, GUIDE)('Translate them')
    })

    test("the guide's commands show the version and the flags", async () => {
      const [, version = '', flags = ''] = readBlocks(GUIDE, EXPORT, 'sh')
      expect(await shell(version)).toMatch(/^kyverno +kyverno-admission-controller +\S+:v1.18.0$/m)
      expect(await shell(flags)).toContain('--exceptionNamespace=kyverno')
    })

    test('an export with defaults and a status gives the same policies as their files', async () => {
      await install([...definitions.keys()].filter((name) => !/^(cluster)?policies\./.test(name)))
      await kubectl('delete clusterpolicy fixed-tags')
      const list = { apiVersion: 'v1', kind: 'List', items: OBJECTS }
      await kubectl('apply -f -', list)
      const rules = [{ name: 'autogen-check', match: kinds('Deployment'), validate: { deny: {} } }]
      const status = JSON.stringify({ status: { ready: true, autogen: { rules } } })
      await kubectl(`patch clusterpolicy old --subresource=status --type=merge -p ${status}`)
      await exportRules()
      stage.workspace.write('files.json', list)
      const flags = '--validate --kyverno-version 1.18 --exception-namespace kyverno -o json'
      const report: Report = JSON.parse(await shell(`countersign migrate old ${flags} --out a`))
      await shell(`countersign migrate files.json old/definitions.json ${flags} --out b`)
      expect(report).toMatchObject({ notes: [], exceptions: [{ policies: ['old'] }] })
      expect(report.policies.map(({ name }) => name).sort()).toEqual([
        'old',
        'own',
        'signed',
        'typed',
      ])
      expect(readWritten('a')).toEqual(readWritten('b'))
    })

    test('what looks like a Flux variable is plain text, in the other served version too', async () => {
      const pattern = { metadata: { annotations: { path: variable('HOME') } } }
      await kubectl('create -f -', oldPolicy({ pattern }, {}, {}, { name: 'text' }))
      const get =
        'kubectl get clusterpolicies.v2beta1.kyverno.io text --show-managed-fields -o json'
      await shell(`${get} | countersign migrate - --validate --kyverno-version 1.18 --out c`)
      expect(readWritten('c')['text.yaml']).toContain(variable('HOME'))
    })
  })
}

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import type { ToolResult, ToolRunner } from '../tools.ts'
import { withExactVersions } from './api-versions.ts'
import { listSources, toChart } from './chart.ts'
import { type ChartFile, ChartRefusal, toText, writeChart } from './files.ts'
import { type OutputPart, splitOutput } from './output.ts'
import { RANDOM_FUNCTION, replaceRandomNames } from './random-names.ts'
import type { Release, ValuesFile } from './release.ts'

interface Settings {
  tools: ToolRunner
  /** An empty folder. */
  folder: string
  minor: number
  apiVersions: readonly string[]
}

/** Runs `helm template` on a copy of a chart. Throws `ChartRefusal`. */
export async function runTemplate(
  release: Release,
  files: readonly ChartFile[],
  settings: Settings,
): Promise<OutputPart[]> {
  const { tools, folder, apiVersions } = settings
  const options = [...listOptions(release, settings), ...writeValues(release, files, folder)]
  const own = files
    .filter(({ name }) => !(release.replacesValues && name === 'values.yaml'))
    .map((file) => withBuild(file, release))
  await writeChart(withExactVersions(own, apiVersions), path.join(folder, 'chart'))
  const chart = toChart(files)

  async function run(): Promise<OutputPart[]> {
    // After the two hyphens, a release's name cannot become an option.
    const result = await runHelm(tools, folder, [...options, '--', release.name, './chart'])
    if ('output' in result)
      return splitOutput(result.output, chart).filter(({ text }) => /\S/.test(text))
    const said = result.failure.replace(
      /(?<=parse )values-(\d+)\.yaml/,
      (all, at) => release.values[at]?.name ?? all,
    )
    throw new ChartRefusal(said, 'helm')
  }
  const parts = await run()
  if (!listSources(chart).some((file) => RANDOM_FUNCTION.test(toText(file)))) return parts
  return replaceRandomNames(parts, await run())
}

/** Runs `helm template` without plugins, repositories or logins. Throws `ChartRefusal`. */
export async function runHelm(
  tools: ToolRunner,
  folder: string,
  args: readonly string[],
): Promise<ToolResult> {
  const program = tools.find('helm')
  if (program === undefined)
    throw new ChartRefusal('helm is not on the PATH; install it', 'no-helm')
  // Helm finds all that below these, and the folder does not exist.
  const none = path.join(folder, 'home')
  const homes = { HELM_CACHE_HOME: none, HELM_CONFIG_HOME: none, HELM_DATA_HOME: none }
  const env = { ...homes, HELM_NO_PLUGINS: '1' }
  const result = await tools.run({ program, args: ['template', ...args], folder, env })
  return 'output' in result ? result : { failure: result.failure.replace(/ ?Use --debug .*/, '') }
}

function withBuild(file: ChartFile, { build }: Release): ChartFile {
  if (!build || file.name !== 'Chart.yaml') return file
  const text = toText(file).replace(/^(version: +["']?[\w.-]+)(\+[\w.-]+)?/m, `$1+${build}`)
  return { ...file, bytes: Buffer.from(text) }
}

function listOptions({ namespace, kubeVersion, skips = {} }: Release, settings: Settings) {
  return [
    `--namespace=${namespace}`,
    `--kube-version=${kubeVersion || `1.${settings.minor}.0`}`,
    // The list can be longer than one argument may be.
    ...settings.apiVersions.map((each) => `--api-versions=${each}`),
    !skips.crds && '--include-crds',
    skips.tests && '--skip-tests',
    skips.hooks && '--no-hooks',
  ].filter((each) => typeof each === 'string')
}

/** Helm would split a path at its commas, and fetch one that looks like a URL, so it gets copies. */
function writeValues(release: Release, files: readonly ChartFile[], folder: string): string[] {
  function write(file: ValuesFile, copy: string): string {
    writeFileSync(path.join(folder, copy), readValues(file, files))
    return copy
  }
  const values = release.values.map((file, at) => `--values=${write(file, `values-${at}.yaml`)}`)
  const parameters = (release.parameters ?? []).map((each, at) => {
    if ('value' in each) return `--set${each.isString ? '-string' : ''}=${each.path}=${each.value}`
    // With these, the name could make Helm read any file or URL.
    if (/[=,{]|\\$/.test(each.path))
      throw new ChartRefusal(`${JSON.stringify(each.path)} is not the name of a value`)
    return `--set-file=${each.path}=${write(each, `parameter-${at}`)}`
  })
  return [...values, ...parameters]
}

function readValues(file: ValuesFile, files: readonly ChartFile[]): string {
  if ('text' in file) return file.text
  const found = files.find(({ name }) => name === path.posix.normalize(file.name))
  if (found || file.isOptional) return toText(found)
  throw new ChartRefusal(`the chart has no file ${file.name}`, 'missing')
}

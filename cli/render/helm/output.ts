import type { JsonObject } from '#shared/json.ts'
import type { InputPlace } from '#shared/tools/apiserver/source.ts'
import type { Rendering, ScanFile, ScanManifest } from '#shared/tools/scan/input.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'
import { placeInFile } from '#shared/tools/scan/rendered.ts'
import type { RenderSource, ScanRegion } from '#shared/tools/scan/report.ts'
import { type Chart, findSource } from './chart.ts'
import { type ChartFile, toText } from './files.ts'
import { mapTemplateLines } from './lines.ts'

/** `---` and `# Source:`. */
const HEADER_LINES = 2
const LINE_END = /\r\n?|\n/

/** What Helm printed below one `# Source:` comment. */
export interface OutputPart {
  source: string
  /** Undefined if it is not certain which file the comment names. */
  file: ChartFile | undefined
  /** With Helm's two lines before it. */
  text: string
}

export function splitOutput(output: string, chart: Chart): OutputPart[] {
  const parts: OutputPart[] = []
  for (const text of output.split(/^(?=---\n# Source: )/m)) {
    const source = /^---\n# Source: (.*)/.exec(text)?.[1] ?? ''
    const file = findSource(chart, source)
    const last = parts.at(-1)
    // Helm copies a file of CRDs as it is, and an earlier `helm template` may have written that.
    if (file === undefined && last?.file?.name.startsWith('crds/')) last.text += text
    else parts.push({ source, file, text })
  }
  return parts
}

export function listObjects(text: string): JsonObject[] {
  return listManifests([{ name: '', text }]).map(({ object }) => object)
}

/** All that one template printed. A subchart with two aliases has two of these for each file. */
class TemplateOutput {
  readonly source: ScanFile
  readonly lines: string[] = []
  readonly #file: ChartFile | undefined
  #mapped: { lines: string[]; numbers: Map<number, number> } | undefined

  constructor(file: ChartFile | undefined, from: RenderSource) {
    this.#file = file?.isPacked ? undefined : file
    this.source = { name: file?.disk.name ?? from.file, text: toText(this.#file) }
  }

  /** Moves a region of `lines` into the template. */
  locate(line: number, { column, endColumn }: Omit<ScanRegion, 'file' | 'line'>): ScanRegion {
    const { name: file, text } = this.source
    const isCopied = this.#file?.name.startsWith('crds/') === true
    this.#mapped ??= {
      lines: text.split(LINE_END),
      numbers: isCopied ? new Map() : mapTemplateLines(text, this.lines),
    }
    const number = isCopied ? line : this.#mapped.numbers.get(line)
    const written = number && this.#mapped.lines[number - 1]
    if (!number || !written) return placeInFile(file)
    if (written === this.lines[line - 1]) return { file, line: number, column, endColumn }
    // The two lines are the same only up to the first action.
    const literal = written.slice(0, Math.max(written.indexOf('{{'), 0)).replace(/:? *["']?$/, '')
    if (column > literal.length) return placeInFile(file)
    return { file, line: number, column, endColumn: Math.min(endColumn, literal.length + 1) }
  }
}

/** Joins the parts to a file whose objects lead back to their templates. */
export function toRenderedFile(
  parts: readonly OutputPart[],
  from: RenderSource,
): ScanFile & { rendered: Rendering } {
  const outputs = new Map<string, TemplateOutput>()
  // For each line of the text, the template and the line of its output.
  const owners: { output: TemplateOutput; line: number }[] = []
  for (const { source, file, text } of parts) {
    const output = outputs.getOrInsertComputed(source, () => new TemplateOutput(file, from))
    for (const [index, line] of text.split(LINE_END).slice(0, -1).entries())
      owners.push({ output, line: index < HEADER_LINES ? 0 : output.lines.push(line) })
  }

  function move(place: InputPlace & { endColumn?: number }): ScanRegion {
    const { column, endColumn = column + 1 } = place
    const owner = owners[place.line - 1]
    return owner?.output.locate(owner.line, { column, endColumn }) ?? placeInFile(from.file)
  }

  function trace(manifest: ScanManifest): ScanManifest {
    const { input, locate, directives } = manifest
    const locateInput = input.locate
    return {
      ...manifest,
      locate: (path) => move(locate(path)),
      input: { ...input, locate: locateInput && ((path, at) => move(locateInput(path, at))) },
      directives: directives.map(({ text, place }) => ({ text, place: move(place) })),
    }
  }

  const sources = new Map([...outputs.values()].map(({ source }) => [source.name, source]))
  const rendered: Rendering = { from, sources: [...sources.values()], trace, tracePlace: move }
  return { name: from.name, text: parts.map(({ text }) => text).join(''), rendered }
}

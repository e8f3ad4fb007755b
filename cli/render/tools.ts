import { spawn } from 'node:child_process'
import { accessSync, constants } from 'node:fs'
import { mkdtempDisposable } from 'node:fs/promises'
import { availableParallelism, tmpdir } from 'node:os'
import path from 'node:path'
import pLimit from 'p-limit'
import { fileReason } from '#cli/files/file-reason.ts'
import { isWithin, resolveRealPath, statIfThere } from '#cli/files/paths.ts'
import { KIB, MIB } from '#shared/limits/units.ts'
import { HIDDEN, hideCredentials } from '#shared/url-credentials.ts'

/** One run of a tool, milliseconds. The largest public charts render in a few seconds. */
const MAX_TOOL_MS = 120_000

/** What one run may print, bytes. A bundle of an operator's CRDs has about 15 MiB. */
const MAX_OUTPUT_BYTES = 64 * MIB

/** How much of a tool's error output is read, and quoted, characters. Helm can quote a whole template. */
const MAX_KEPT_CHARS = 64 * KIB
const MAX_ERROR_CHARS = 800

/** Each run takes a core and up to a few hundred MiB. */
const TOOLS_AT_ONCE = Math.min(availableParallelism(), 4)

/** What a program, or a version manager's shim for it, needs in order to start. */
const KEPT_VARIABLES = /^(HOME|USERPROFILE|SYSTEMROOT|(ASDF|MISE|AQUA)_\w*(DIR|VERSION|CONFIG))$/i

export interface ToolRun {
  /** From `find`. */
  program: string
  args: readonly string[]
  /** The working folder. Shims read their settings from it, so it is not in the repository. */
  folder: string
  env?: Readonly<Record<string, string>>
}

/** What a tool printed, or why it has no result. */
export type ToolResult = { output: string } | { failure: string }

interface Settings {
  env: Readonly<Record<string, string | undefined>>
  signal: AbortSignal
  /** The real paths of the scanned repositories. No program is taken from them. */
  repositories: readonly string[]
  timeoutMs?: number
}

/** Runs the user's kustomize, kubectl or Helm: without a shell or credentials, and within bounds. */
export class ToolRunner {
  readonly #settings: Settings
  readonly #folders: string[]
  readonly #limit = pLimit(TOOLS_AT_ONCE)

  constructor(settings: Settings) {
    this.#settings = settings
    const { PATH, Path } = settings.env
    this.#folders = (PATH ?? Path ?? '')
      .split(path.delimiter)
      .filter((folder) => path.isAbsolute(folder) && !this.#isScanned(folder))
  }

  /** Returns the path of a program on the PATH. */
  find(name: string): string | undefined {
    const file = process.platform === 'win32' ? `${name}.exe` : name
    return this.#folders
      .map((folder) => path.join(folder, file))
      .find((each) => isProgram(each) && !this.#isScanned(each))
  }

  /** Waits for a turn, and lends `work` an empty temporary folder. Call `run` inside it. */
  inFolder<Result>(work: (folder: string) => Promise<Result>): Promise<Result> {
    return this.#limit(async () => {
      const prefix = path.join(resolveRealPath(tmpdir()), 'countersign-render-')
      await using folder = await mkdtempDisposable(prefix)
      return await work(folder.path)
    })
  }

  /** Never rejects. */
  run({ program, args, folder, env }: ToolRun): Promise<ToolResult> {
    const { signal, timeoutMs = MAX_TOOL_MS } = this.#settings
    const kept = Object.entries(this.#settings.env).filter(([name]) => KEPT_VARIABLES.test(name))
    const name = path.basename(program)
    return new Promise((resolve) => {
      const child = spawn(program, args, {
        cwd: folder,
        env: {
          ...Object.fromEntries(kept),
          PATH: this.#folders.join(path.delimiter),
          TMPDIR: folder,
          KUBECONFIG: path.join(folder, 'no-kubeconfig'),
          // A kuberc can add flags, such as those that enable plugins.
          KUBERC: 'off',
          GIT_ALLOW_PROTOCOL: 'none',
          ...env,
        },
        stdio: ['ignore', 'pipe', 'pipe'],
        signal,
        killSignal: 'SIGKILL',
      })
      const stop = (why: string) => {
        clearTimeout(timer)
        child.kill('SIGKILL')
        // A child of the tool could hold the pipes open.
        child.stdout.destroy()
        child.stderr.destroy()
        resolve({ failure: `${name} ${why}` })
      }
      const timer = setTimeout(stop, timeoutMs, `did not finish within ${timeoutMs / 1000} s`)
      const chunks: Buffer[] = []
      let size = 0
      let errors = ''
      child.stdout.on('data', (chunk: Buffer) => {
        size += chunk.length
        if (size > MAX_OUTPUT_BYTES) stop(`printed more than ${MAX_OUTPUT_BYTES / MIB} MiB`)
        else chunks.push(chunk)
      })
      child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
        errors = (errors + chunk).slice(-MAX_KEPT_CHARS)
      })
      child.on('error', (thrown) => stop(`could not be run: ${fileReason(thrown)}`))
      child.on('close', (code, killedBy) => {
        clearTimeout(timer)
        if (code === 0) resolve({ output: Buffer.concat(chunks).toString() })
        else resolve({ failure: `${name} failed: ${summarize(errors) || (killedBy ?? code)}` })
      })
    })
  }

  #isScanned(file: string): boolean {
    const real = resolveRealPath(file)
    return this.#settings.repositories.some((each) => isWithin(real, each) || isWithin(file, each))
  }
}

function isProgram(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return statIfThere(file)?.isFile() === true
  } catch {
    return false
  }
}

/** Puts a tool's error on one line, without the warnings before it. */
function summarize(errors: string): string {
  const start = errors.search(/^error: /im)
  const text = start < 0 ? errors : errors.slice(start + 'error: '.length)
  const line = hideInputs(text).trim().replaceAll(/\s+/g, ' ')
  if (line.length <= MAX_ERROR_CHARS) return line
  return `${line.slice(0, MAX_ERROR_CHARS / 4)} … ${line.slice(-MAX_ERROR_CHARS / 2)}`
}

/** Kustomize quotes a generator's literals and lines, and an inline patch, which may be a Secret's. */
function hideInputs(error: string): string {
  return hideCredentials(error)
    .replace(/(?<=literal sources ).*(?=, expected key=value)/s, HIDDEN)
    .replace(/line \[[\d ]*\] has invalid utf8 bytes.*/s, 'a line is not UTF-8')
    .replaceAll(/(?<=with config: `).*\n(?=`: )|(?<=\[patch: ").*(?="\])/gs, (quoted) =>
      /Secret|stringData/.test(quoted) ? HIDDEN : quoted,
    )
}

import {
  type ChildProcess,
  type ChildProcessWithoutNullStreams,
  type StdioOptions,
  spawn,
} from 'node:child_process'
import { existsSync } from 'node:fs'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { stripVTControlCharacters } from 'node:util'
import { DEPLOYING_VARIABLE } from '#cli/common/build/deploying.ts'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { fileReason } from '#cli/files/file-reason.ts'

/** On Windows, npm installs a program as a script that only a shell can run. */
const IS_WINDOWS = process.platform === 'win32'
const EXTENSIONS = IS_WINDOWS ? ['.exe', '.cmd'] : ['']

interface RunOptions {
  /** Standard input. Without it, the program can ask the user. */
  input?: string
  env?: Readonly<Record<string, string>>
  /** True if the program must run after an interruption too, to clean up or to read what serves. */
  cleansUp?: boolean
}

interface QuietOptions extends RunOptions {
  /**
   * Matches the lines of stdout and stderr that are printed. If it is set, the other lines appear
   * briefly in the terminal's status line.
   */
  summary?: RegExp
  /** Matches the standard error of a failure that the caller deals with, which is then not shown. */
  expected?: RegExp
}

/** How many of its last lines a failed program shows. Its errors come last, after a plan or a table. */
const SHOWN_LINES = { stdout: 20, stderr: 200 }

/**
 * The escape sequence for underlining. It is removed from a plan, because our output would print it
 * as escaped text, unlike the plan's other styles.
 */
const UNDERLINE = '\u001b[4m'

/** A program whose errors were read has failed. */
export class ToolFailed extends CommandError {
  readonly stderr: string
  /** The end of its output. Some programs, such as osls, write their errors to stdout. */
  readonly shown: string

  constructor(message: string, stderr: string, shown = stderr) {
    super(message)
    this.shown = shown
    this.stderr = stderr
  }
}

/** Runs the user's deployment tools in the project, with the user's terminal and credentials. */
export class Tools {
  readonly #io: Io
  readonly #folder: string
  readonly #searched: string[]

  constructor(io: Io, folder: string) {
    this.#io = io
    this.#folder = folder
    const others = (io.env.PATH ?? io.env.Path ?? '').split(path.delimiter).filter(Boolean)
    this.#searched = [path.resolve(folder, 'node_modules/.bin'), ...others]
  }

  /** Returns the path of a program of the project, or else of one on the PATH. */
  find(name: string): string | undefined {
    return this.#searched
      .flatMap((folder) => EXTENSIONS.map((extension) => path.resolve(folder, name + extension)))
      .find(existsSync)
  }

  /** Runs the project's build, which then prints its notes and errors, but no sizes. */
  build(env: RunOptions['env'] = {}): Promise<void> {
    return this.run('npm', ['run', '--silent', 'build'], {
      env: { ...env, [DEPLOYING_VARIABLE]: 'true' },
    })
  }

  /** Gives a program the terminal, so that it can ask the user. Throws `CommandError` if it fails. */
  async run(name: string, args: readonly string[], options: RunOptions = {}): Promise<void> {
    await this.#spawn(name, args, 'shown', options)
  }

  /** Like `run`, but returns the standard output instead of showing it. */
  read(name: string, args: readonly string[], options: RunOptions = {}): Promise<string> {
    return this.#spawn(name, args, 'read', options)
  }

  /**
   * Runs a program that cannot ask the user, and returns its standard output without colours. Only the
   * summary is shown, and the errors if it fails. Throws `ToolFailed`.
   */
  async runQuietly(
    name: string,
    args: readonly string[],
    options: QuietOptions = {},
  ): Promise<string> {
    const { out, err, status } = this.#io
    const child = this.#start(name, args, 'pipe', options) as ChildProcessWithoutNullStreams
    child.stdin.on('error', () => undefined).end(options.input)
    const keepLines = (input: NodeJS.ReadableStream) => {
      const lines: string[] = []
      createInterface({ input }).on('line', (text) => {
        const line = stripVTControlCharacters(text)
        lines.push(line)
        if (options.summary === undefined || line.trim() === '') return
        const isShown = options.summary.test(line)
        status?.(isShown ? '' : `${name}: ${line.trim()}`)
        if (isShown) out(`${line}\n`)
      })
      return lines
    }
    const [stdout, stderr] = [keepLines(child.stdout), keepLines(child.stderr)]
    const failure = await waitForEnd(child, name, args)
    status?.('')
    if (failure === undefined) return stdout.join('\n')
    const errors = stderr.join('\n')
    const last = [...stdout.slice(-SHOWN_LINES.stdout), ...stderr.slice(-SHOWN_LINES.stderr)]
    if (last.length > 0 && !options.expected?.test(errors)) err(`${last.join('\n')}\n`)
    throw new ToolFailed(failure, errors, last.join('\n'))
  }

  /**
   * Like `run`, but shows the lines that match `progress` only in the terminal's status line. Throws
   * `ToolFailed`.
   */
  async runWithoutProgress(name: string, args: readonly string[], progress: RegExp): Promise<void> {
    const { out, err, status } = this.#io
    const child = this.#start(name, args, ['inherit', 'pipe', 'pipe'], {})
    let errors = ''
    child.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
      errors += chunk
      status?.('')
      err(chunk.replaceAll(UNDERLINE, ''))
    })
    // Output is passed on in chunks and not in lines, because a prompt does not end with a newline.
    child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
      for (const text of chunk.split(/(?<=\n)/)) {
        const line = stripVTControlCharacters(text)
        const isProgress = progress.test(line)
        if (isProgress || text.endsWith('\n')) status?.(isProgress ? `${name}: ${line.trim()}` : '')
        if (!isProgress) out(text.replaceAll(UNDERLINE, ''))
      }
    })
    const failure = await waitForEnd(child, name, args)
    if (failure !== undefined) throw new ToolFailed(failure, stripVTControlCharacters(errors))
  }

  /** Starts a program, and leaves its stdin, stdout and stderr to the caller as pipes. */
  open(name: string, args: readonly string[]): ChildProcessWithoutNullStreams {
    return this.#start(name, args, 'pipe', {}) as ChildProcessWithoutNullStreams
  }

  #start(name: string, args: readonly string[], stdio: StdioOptions, options: RunOptions) {
    if (!options.cleansUp) refuseInterrupted(this.#io.signal)
    const program = this.find(name)
    if (program === undefined) throw new CommandError(describeMissing(name))
    const shell = program.endsWith('.cmd')
    const quote = (word: string) => (shell ? `"${word.replaceAll('"', '""')}"` : word)
    // No signal is passed on. Ctrl-C reaches the program too, and a second one makes Terraform
    // stop without saving its state.
    return spawn(quote(program), args.map(quote), {
      cwd: this.#folder,
      env: { ...this.#io.env, PATH: this.#searched.join(path.delimiter), ...options.env },
      stdio,
      shell,
    })
  }

  async #spawn(
    name: string,
    args: readonly string[],
    stdout: 'shown' | 'read',
    options: RunOptions,
  ): Promise<string> {
    const { input } = options
    const isRead = stdout === 'read'
    const stdin = input === undefined ? 'inherit' : 'pipe'
    const { out, err, status, isOutputRedirected } = this.#io
    // A program that writes there itself dies halfway when the reader leaves or the disk is full.
    const shown = isOutputRedirected ? 'pipe' : 'inherit'
    const stdio: StdioOptions = [stdin, isRead ? 'pipe' : shown, status ? 'inherit' : shown]
    const child = this.#start(name, args, stdio, options)
    // A program may end without reading its input. Its exit code tells why.
    child.stdin?.on('error', () => undefined).end(input)
    const chunks: string[] = []
    child.stdout?.setEncoding('utf8').on('data', isRead ? (text: string) => chunks.push(text) : out)
    child.stderr?.setEncoding('utf8').on('data', err)
    const failure = await waitForEnd(child, name, args)
    if (failure !== undefined) throw new CommandError(failure)
    return chunks.join('')
  }
}

/** Says how the program has failed, if it has. */
function waitForEnd(child: ChildProcess, name: string, args: readonly string[]) {
  // Later arguments may be secrets, such as `-var=password=…`.
  const command = `${name} ${args[0]}`
  return new Promise<string | undefined>((resolve) => {
    child.on('error', (thrown) => resolve(`${command} could not be run: ${fileReason(thrown)}`))
    child.on('close', (code, signal) =>
      resolve(code === 0 ? undefined : `${command} ended with ${signal ?? `exit code ${code}`}`),
    )
  })
}

function describeMissing(name: string): string {
  return ['cdk', 'osls', 'wrangler'].includes(name)
    ? `${name} is not installed in the project: run npm install`
    : `${name} is not on the PATH: install it`
}

import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { SEARCH_PATH } from './programs.ts'

/** Keeps the AWS SDK from looking for real credentials. */
export const AWS_ENV = {
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
  AWS_REGION: 'eu-central-1',
}

/**
 * Every call that is not to this machine goes to a proxy, and nothing listens there.
 * `TUF_MIRROR` is not enough: parts of cosign ask Sigstore's public repository all the same.
 */
const FENCE = {
  HTTPS_PROXY: 'http://127.0.0.1:1',
  HTTP_PROXY: 'http://127.0.0.1:1',
  NO_PROXY: 'localhost,127.0.0.1',
}

/** What came of a command; `code` is null where a signal ended it. */
export interface Result {
  code: number | null
  stdout: string
  stderr: string
}

export interface RunOptions {
  /** With null, standard input stays open for the caller. */
  input?: string | null
  env?: Record<string, string>
}

export interface Running {
  child: ChildProcess
  ended: Promise<Result>
}

const START_MS = 120_000

/** The result of a command that had to succeed. */
export function succeeded(result: Result): Result {
  if (result.code === 0) return result
  throw new Error(`exit code ${result.code}: ${result.stderr}${result.stdout}`)
}

/** A temporary folder and all that runs in it. Programs see nothing of the user's environment: no kubeconfig and no login. */
export class Workspace {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'countersign-cluster-'))
  /** Further variables of the programs that start from now on. */
  readonly env: Record<string, string> = {}
  readonly #running = new Set<Running>()
  readonly #closers: (() => Promise<void>)[] = []

  static readonly #all = new Set<Workspace>()

  constructor() {
    Workspace.#all.add(this)
    if (Workspace.#all.size === 1) Workspace.#closeAllAtEnd()
  }

  /**
   * An interrupted run calls no hooks, and a frozen function does not hear the signal. Vitest also ends each worker with SIGTERM, and kills it
   * half a second later, so all programs go before the first folder does.
   */
  static #closeAllAtEnd(): void {
    const closeAll = () => {
      for (const each of Workspace.#all) each.#kill()
      for (const each of Workspace.#all) void each.close()
    }
    process.once('exit', closeAll)
    for (const signal of ['SIGINT', 'SIGTERM'] as const) {
      process.once(signal, () => {
        closeAll()
        process.kill(process.pid, signal)
      })
    }
  }

  /** The path of the file as it was written; what is no text becomes JSON. */
  write(name: string, content: string | object): string {
    const file = path.join(this.folder, name)
    mkdirSync(path.dirname(file), { recursive: true })
    writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content))
    return file
  }

  /** All variables of a program that starts now. */
  listVariables(): Record<string, string> {
    return {
      // With Go's default, each short run of kubectl collects garbage many times.
      GOGC: '400',
      PATH: SEARCH_PATH,
      HOME: this.folder,
      NO_COLOR: '1',
      ...AWS_ENV,
      ...FENCE,
      ...this.env,
    }
  }

  run(program: string, args: readonly string[], options: RunOptions = {}): Promise<Result> {
    return this.#spawn(program, args, options).ended
  }

  /** A program that the caller watches itself. */
  start(program: string, args: readonly string[], options: RunOptions = {}): Running {
    return this.#spawn(program, args, options)
  }

  /** A server, once it is ready. Throws the end of its log when it ends first or never is. */
  async serve(
    program: string,
    args: readonly string[],
    isReady: () => Promise<boolean>,
  ): Promise<Running> {
    const server = this.#spawn(program, args, {})
    const deadline = Date.now() + START_MS
    while (this.#running.has(server) && Date.now() < deadline) {
      if (await isReady().catch(() => false)) return server
      await sleep(100)
    }
    server.child.kill('SIGKILL')
    throw new Error(`${program} did not start:\n${(await server.ended).stderr.slice(-4000)}`)
  }

  onClose(close: () => Promise<void>): void {
    this.#closers.push(close)
  }

  /** Kills and removes everything at once; the promise tells when it is gone. */
  async close(): Promise<void> {
    const running = this.#kill()
    const closing = this.#closers.splice(0).map((close) => close())
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 })
    await Promise.allSettled([...running.map(({ ended }) => ended), ...closing])
  }

  #kill(): Running[] {
    for (const { child } of this.#running) child.kill('SIGKILL')
    return [...this.#running]
  }

  #spawn(program: string, args: readonly string[], { input, env }: RunOptions): Running {
    const child = spawn(program, args, {
      cwd: this.folder,
      env: { ...this.listVariables(), ...env },
    })
    const output = { stdout: '', stderr: '' }
    for (const name of ['stdout', 'stderr'] as const) {
      child[name].setEncoding('utf8').on('data', (text: string) => {
        output[name] += text
      })
    }
    child.on('error', ({ message }) => {
      output.stderr += message
    })
    // A program may end without reading; its exit code tells.
    child.stdin.on('error', () => undefined)
    if (input !== null) child.stdin.end(input)
    const ended = new Promise<Result>((resolve) => {
      child.on('close', (code) => {
        this.#running.delete(running)
        resolve({ code, ...output })
      })
    })
    const running = { child, ended }
    this.#running.add(running)
    return running
  }
}

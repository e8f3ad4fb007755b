import { appendFileSync } from 'node:fs'
import { stripVTControlCharacters } from 'node:util'
import { expect, vi } from 'vitest'
import type { Workspace } from '../workspace.ts'

/** The questions of Countersign and of OpenTofu. */
const QUESTION = /\[y\/N\] |Enter a value: /g
const CTRL_C = '\u0003'

/** A user's terminal, on which every question is answered with yes. `STEPS_LOG=FILE` records it. */
export class Terminal {
  readonly #workspace: Workspace
  readonly env: Record<string, string>
  folder: string

  constructor(workspace: Workspace, env: Record<string, string>) {
    this.#workspace = workspace
    this.folder = workspace.folder
    this.env = { ...env, SHELL: '/bin/bash', TERM: 'dumb' }
  }

  /** Returns what a command has shown. It has to end with this code. */
  async run(command: string, expected = 0): Promise<string> {
    const { ended, read } = this.#type(command)
    expect(await ended, `$ ${command}\n${read()}`).toBe(expected)
    return read()
  }

  /** Starts a command that keeps running, and waits for a line that has this text. */
  async start(command: string, text: string) {
    const { child, ended, read } = this.#type(command)
    const find = () =>
      read()
        .split('\n')
        .slice(0, -1)
        .find((line) => line.includes(text))
    await vi.waitUntil(() => find() !== undefined || child.exitCode !== null, 120_000)
    expect(read()).toContain(text)
    return {
      line: find()!,
      async interrupt(): Promise<void> {
        child.stdin?.write(CTRL_C)
        await ended
      },
    }
  }

  #type(command: string) {
    const args = ['-qec', `cd '${this.folder}' && ${command}`, '/dev/null']
    const { child, ended } = this.#workspace.start('script', args, { env: this.env, input: null })
    const started = Date.now()
    let shown = ''
    let answered = 0
    const read = () => stripVTControlCharacters(shown).replaceAll('\r', '')
    child.stdout?.on('data', (text: string) => {
      shown += text
      for (; answered < (shown.match(QUESTION)?.length ?? 0); answered++)
        child.stdin?.write('yes\n')
    })
    const logged = ended.then(({ code }) => {
      const seconds = Math.round((Date.now() - started) / 1000)
      const { STEPS_LOG } = process.env
      if (STEPS_LOG)
        appendFileSync(STEPS_LOG, `$ ${command}\n${read()}[exit code ${code}, ${seconds} s]\n\n`)
      return code
    })
    return { child, read, ended: logged }
  }
}

import { mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'vitest'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { type Block, ROOT } from './pages.ts'

type Variables = Readonly<Record<string, string>>

/** Variables under which Node sends every connection for another host than 127.0.0.1 to this local port. */
export function reroutedTo(port: number): Variables {
  const module = pathToFileURL(path.join(ROOT, 'test/built/reroute.mjs'))
  return { NODE_OPTIONS: `--import ${module}`, OUTSIDE_PORT: String(port) }
}

/** A reader's shell. Its home is the workspace, and it keeps its working folder from one block to the next. */
export function openTerminal(workspace: Workspace, variables: Variables) {
  // The link that `npm link` makes, and the Node that runs the tests.
  const bin = path.join(workspace.folder, 'bin')
  mkdirSync(bin)
  symlinkSync(path.join(ROOT, 'dist/cli/countersign.mjs'), path.join(bin, 'countersign'))
  symlinkSync(process.execPath, path.join(bin, 'node'))
  workspace.write('.cwd', workspace.folder)

  function bashArguments(text: string): string[] {
    const script = [
      'export PATH="$HOME/bin:$PATH" "$@"',
      'cd "$(cat ~/.cwd)"',
      text,
      'pwd > ~/.cwd',
    ]
    const assignments = Object.entries(variables).map((pair) => pair.join('='))
    return ['-eo', 'pipefail', '-c', script.join('\n'), 'bash', ...assignments]
  }

  return {
    /** Runs a block, and expects this exit code and the output that the page shows. */
    async paste({ text, output }: Block, exitCode = 0): Promise<void> {
      const { code, stdout } = await workspace.run('bash', bashArguments(`exec 2>&1\n${text}`))
      expect(code, `${text}${stdout}`).toBe(exitCode)
      if (output !== undefined) expect(stdout, text).toMatch(output)
    },

    /** Runs a block that ends in `countersign dev`, which keeps running. Returns a reader of what `dev` has printed. */
    async startDev({ text }: Block): Promise<() => string> {
      const log = workspace.write('dev.log', '')
      const printed = () => readFileSync(log, 'utf8')
      // With exec, ending the shell ends the server.
      const script = text.replace(/^countersign dev.*/m, 'exec $& > ~/dev.log')
      await workspace.serve('bash', bashArguments(script), async () => printed().includes('Ctrl-C'))
      return printed
    },
  }
}

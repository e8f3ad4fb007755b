import path from 'node:path'
import { countersign } from '#test/cli/harness.ts'
import { CLI, IS_OTHER_CLI } from './programs.ts'
import type { Result, Workspace } from './workspace.ts'

/** The flags whose value is a path. */
const PATH_FLAGS = ['--config', '--kubeconfig', '--policies', '--token-dir', '--token-file']

/**
 * Runs a command on the workspace's project and with its variables, but in this process, since a process of its own would spend most of its
 * CPU on starting. Where the process is the subject, or a guide's text, use the project's `shell`.
 */
export async function runInProcess(workspace: Workspace, line: string): Promise<Result> {
  const words = line.trim().split(/ +/)
  if (IS_OTHER_CLI) return workspace.run(process.execPath, [CLI, ...words])
  if (!words.includes('--config')) words.push('--config', 'countersign.yaml')
  // The working directory is that of all files in this process, so it stays where it is.
  const args = words.map((word, at) =>
    PATH_FLAGS.includes(words[at - 1] ?? '') ? path.resolve(workspace.folder, word) : word,
  )
  const { code, out, err } = await countersign(args, { env: workspace.listVariables() })
  return { code, stdout: out, stderr: err }
}

import { mkdtempSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { parseEnv } from 'node:util'
import { succeeded, type Workspace } from './workspace.ts'

type Variables = Record<string, string>

export interface Job {
  if?: string
  environment?: string
  steps: { uses?: string; with?: { ref?: string }; run?: string; env?: Variables }[]
}

interface Trigger {
  repository: string
  /** The branch that GitHub checks out for this event. */
  ref: string
  /** The values of the job's expressions. */
  context: Variables
  env: Variables
}

/** Runs a job's scripts in a new clone, up to the first that fails. Of its actions, only the checkout is played. */
export async function runJob(workspace: Workspace, { steps }: Job, trigger: Trigger) {
  const temp = mkdtempSync(path.join(workspace.folder, 'runner-'))
  const folder = path.join(temp, 'checkout')
  const exported = workspace.write(`${path.basename(temp)}/exported`, '')
  const summary = workspace.write(`${path.basename(temp)}/summary`, '')
  let log = ''
  const end = (code: number | null) => {
    const text = readFileSync(summary, 'utf8')
    return { code, log, ...(text !== '' && { summary: text }) }
  }
  const evaluate = (text: string) =>
    text.replace(/\$\{\{ (.+?) \}\}/g, (_, name: string) => {
      const value = trigger.context[name]
      if (value === undefined) throw new Error(`the job has no ${name}`)
      return value
    })
  for (const step of steps) {
    if (step.uses?.startsWith('actions/checkout@')) {
      const ref = evaluate(step.with?.ref ?? trigger.ref)
      succeeded(await workspace.run('git', ['clone', '--branch', ref, trigger.repository, folder]))
    }
    if (step.run === undefined) continue
    const own = Object.entries(step.env ?? {}).map(([name, text]) => [name, evaluate(text)])
    const env = {
      ...trigger.env,
      // The workspace's own home has the administrator's kubeconfig.
      HOME: temp,
      RUNNER_TEMP: temp,
      GITHUB_ENV: exported,
      GITHUB_STEP_SUMMARY: summary,
      ...parseEnv(readFileSync(exported, 'utf8')),
      ...Object.fromEntries(own),
    }
    const script = `cd "$0"\nexec 2>&1\n${evaluate(step.run)}`
    const { code, stdout } = await workspace.run(
      'bash',
      ['-eo', 'pipefail', '-c', script, folder],
      { env },
    )
    log += stdout
    if (code !== 0) return end(code)
  }
  return end(0)
}

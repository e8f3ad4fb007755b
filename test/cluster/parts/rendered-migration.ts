import { randomUUID } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Report } from '#cli/commands/migrate/report.ts'
import {
  ENFORCE,
  type Files,
  FLAGS,
  fluxKustomization,
  listed,
  policy,
  UNRENDERED,
  variable,
} from '#test/cli/commands/migrate/repositories.ts'
import { CLI, isMissing } from './programs.ts'
import { succeeded, Workspace } from './workspace.ts'

/** A folder with these files, and a shell in it that has the built command. */
function openShell(workspace: Workspace, files: Files) {
  const folder = randomUUID()
  for (const [name, content] of Object.entries(files)) workspace.write(`${folder}/${name}`, content)
  const env = { NODE: process.execPath, CLI, action: 'Enforce' }
  const shell = (script: string) =>
    workspace.run(
      'bash',
      ['-c', `countersign() { "$NODE" "$CLI" "$@"; }\ncd ${folder}\n${script}`],
      { env },
    )

  /** Runs a command that has to succeed, and returns the action of each policy that it wrote. */
  async function follow(command = 'false') {
    const { policies }: Report = JSON.parse(succeeded(await shell(command)).stdout)
    return Object.fromEntries(policies.map(({ name, actions }) => [name, actions.join()]))
  }
  return { shell, follow }
}

const MIGRATE = (paths: string) => `countersign migrate ${paths} ${FLAGS} -o json`

/** Runs the commands that `migrate` prints for files from Git, as they are printed. */
export function describeRenderedMigration(): void {
  describe.skipIf(['helm', 'kustomize', 'flux'].some(isMissing))('migrate after a renderer', () => {
    let workspace: Workspace
    beforeAll(() => {
      workspace = new Workspace()
    })
    afterAll(() => workspace.close())

    test.each(UNRENDERED)('the command for %s works', async (_, files, paths, __, written) => {
      const { shell, follow } = openShell(workspace, files)
      const { stderr } = await shell(MIGRATE(paths))
      expect(await follow(/^Run:\n(.*)/m.exec(stderr)?.[1])).toEqual(written)
    })

    const VARIABLES = {
      'p/a.yaml': policy(variable('action')).trimEnd(),
      'p/b.yaml': policy(variable('other:=Audit'), 'second'),
      'p/c.yaml': policy('Audit', 'third'),
    }

    test.each([
      ['files', '', 'p'],
      ['a pipe', 'cat p/a.yaml | ', '- p/b.yaml p/c.yaml'],
    ])('the command for Flux variables in %s works', async (_, before, paths) => {
      const { shell, follow } = openShell(workspace, VARIABLES)
      const { stdout } = await shell(before + MIGRATE(`${paths} --dry-run`))
      const { hints }: Report = JSON.parse(stdout)
      const command = hints[0]?.replace(/^[^:]*: /, before)
      expect(await follow(command)).toEqual({ old: 'Deny', second: 'Audit', third: 'Audit' })
    })

    test("the command for the patches of Flux's Kustomization works", async () => {
      const { shell, follow } = openShell(workspace, {
        ...listed('p/rules'),
        'p/flux.yaml': fluxKustomization({ path: './p/rules', patches: ENFORCE }),
      })
      const { notes }: Report = JSON.parse((await shell(MIGRATE('p --dry-run'))).stdout)
      expect(await follow(notes[0]?.message.split('run: ')[1])).toEqual({ old: 'Deny' })
    })
  })
}

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { ROOT } from '#test/docs/pages.ts'
import { Scratch } from '#test/package/scratch.ts'
import { readBlocks } from './guide.ts'
import { succeeded, type Workspace } from './workspace.ts'

export const TO_POLICIES = 'Go back to earlier policies'
const TO_VERSION = 'Go back to an earlier version'

/** Makes the named files the commit that the runbook calls `GOOD`. */
export function commitGood(files: string): string {
  const author = '-c user.name=test -c user.email=test@example.com'
  return `git init -q && git add ${files} && git ${author} commit -q --allow-empty -m good`
}

/** The runbook's commands under a heading, one by one. */
export function listRunbookSteps(heading: string): string[] {
  return toLines(readBlocks('operations.md', heading, 'sh')[0])
}

/** The runbook's commands that go back to an earlier version, in a project with a controller and a bundle. */
export function listStepsToVersion(): string[] {
  return readBlocks('operations.md', TO_VERSION, 'sh').flatMap(toLines)
}

/** The guide's command that signs a policy bundle. */
export function readBundleCommand(): string {
  return toLines(readBlocks('bundles.md', 'Publish a bundle', 'sh')[0])[0]!
}

/** The commands of an upgrade, with the controller's pause and the bundle where the guide puts them. */
export function listUpgradeSteps(): string[] {
  const [pause, resume = ''] = readBlocks('controller.md', 'Pause the controller', 'sh')
  const steps = toLines(readBlocks('upgrading.md', 'Upgrade a project', 'sh')[0])
  const before: Record<string, string[]> = {
    'countersign sync': [readBundleCommand()],
    'countersign status': [resume.trim()],
  }
  return [pause.trim(), ...steps.flatMap((line) => [...(before[line] ?? []), line])]
}

function toLines(script: string): string[] {
  return script.trim().replaceAll('"$GOOD"', 'HEAD').split('\n')
}

/** Builds a release from this repository's history, with its own dependencies. Returns its command. */
export async function buildRelease(workspace: Workspace, commit: string): Promise<string> {
  const outside = new Scratch(workspace.folder, 'release-')
  const folder = outside.path('countersign')
  mkdirSync(folder)
  const script = `git -C '${ROOT}' archive ${commit} | tar -x -C '${folder}' && cd '${folder}' && npm run setup`
  succeeded(await outside.start('sh', ['-c', script], {}))
  return path.join(folder, 'dist/cli/countersign.mjs')
}

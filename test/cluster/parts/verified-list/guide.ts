import { expect } from 'vitest'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { waitForRbac } from '../rbac.ts'
import { stage } from '../suite.ts'
import { SERVER_VERSION } from '../version.ts'

/** The lines of the guide's output that only a cluster with `replacements.tags` prints. */
const OF_THE_MAP = /^ {2}(set replacements\.tags|create \w+ countersign-digests|digest map:).*\n/gm

/** Runs a block of the outage guide, expects the output that it shows, and waits until its roles are in force. */
export async function follow(
  heading: string,
  { index = 0, exitCode = 0, env = '', hasMap = false } = {},
): Promise<void> {
  const markdown = readPage('docs/guides/outage.md')
    .replaceAll('registry.example.com', stage.registry.host)
    .replace(/(?<=^prod-eu: Kubernetes ).*/m, SERVER_VERSION)
    .replace(OF_THE_MAP, (line) => (hasMap ? line : ''))
  const { text, output } = blockUnder(markdown, heading, index)
  const { code, stdout } = await stage.project.shell(`exec 2>&1\n${env}\n${text}`)
  expect(code, text + stdout).toBe(exitCode)
  // A story goes on if only the page is outdated. The map is turned on in a hook, which cannot do that.
  const check = hasMap ? expect : expect.soft
  if (output !== undefined) check(stdout, text).toMatch(output)
  await waitForRbac(stage.plane.api)
}

import { expect } from 'vitest'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { waitForRbac } from '../rbac.ts'
import { stage } from '../suite.ts'
import { SERVER_VERSION } from '../version.ts'

/** The lines of the guide that are only for a cluster with `replacements.tags`. */
const OF_THE_MAP =
  /^ {2}(set replacements\.tags|create \w+ countersign-digests|digest map:|clusterrole\/countersign-digests).*\n/gm

/** Runs a block of the outage guide or its reference, expects the output that it shows, and waits until its roles are in force. */
export async function follow(
  heading: string,
  { index = 0, exitCode = 0, hasMap = false, workload = 'web' } = {},
): Promise<void> {
  const markdown = ['guides/outage', 'reference/verified-list']
    .map((page) => readPage(`docs/${page}.md`))
    .join('\n')
    .replace(/(?<=app=|shop\/)web\b/g, workload)
    .replaceAll('registry.example.com', stage.registry.host)
    .replace(/(?<=^prod-eu: Kubernetes ).*/m, SERVER_VERSION)
    .replace(OF_THE_MAP, (line) => (hasMap ? line : ''))
  const { text, output } = blockUnder(markdown, heading, index)
  const { code, stdout } = await stage.project.shell(`exec 2>&1\n${text}`)
  expect(code, text + stdout).toBe(exitCode)
  // A story goes on if only the page is outdated. The map is turned on in a hook, which cannot do that.
  const check = hasMap ? expect : expect.soft
  if (output !== undefined) check(stdout, text).toMatch(output)
  await waitForRbac(stage.plane.api)
}

import { expect } from 'vitest'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { stage } from '../suite.ts'
import { SERVER_VERSION } from '../version.ts'
import { shop } from './shop.ts'

/** Runs a block of the outage guide, expects the output that it shows, and waits until its roles are in force. */
export async function follow(
  heading: string,
  { index = 0, exitCode = 0, env = '' } = {},
): Promise<void> {
  const markdown = readPage('docs/guides/outage.md')
    .replaceAll('registry.example.com', stage.registry.host)
    .replace(/(?<=^prod-eu: Kubernetes ).*/m, SERVER_VERSION)
  const { text, output } = blockUnder(markdown, heading, index)
  const { code, stdout } = await stage.project.shell(`exec 2>&1\n${env}\n${text}`)
  expect(code, text + stdout).toBe(exitCode)
  // The story goes on if only the page is outdated.
  if (output !== undefined) expect.soft(stdout, text).toMatch(output)
  await shop.awaitRbac()
}

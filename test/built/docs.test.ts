import { expect, onTestFinished, test } from 'vitest'
import { freePort } from '#test/cluster/parts/ports.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import {
  type Block,
  blocksOf,
  blockUnder,
  commandsOf,
  isProjectFile,
  PAGES,
  ROOT,
  readPage,
} from '#test/docs/pages.ts'
import { exampleProject } from '#test/docs/project.ts'
import { openTerminal, reroutedTo } from '#test/docs/terminal.ts'
import { startRelay } from './relay.ts'

/** Commands that need no cloud, cluster or registry. A block is run when it has no others. */
const LOCAL =
  /^(countersign (init|lint|build|bundle|webhooks|test|simulate|scan .*--no-project|cel|tokens)|cd|cp|echo|mkdir|openssl|printf|sed)( |$)/
/** Pages that test/cluster/getting-started.test.ts follows. */
const WALK_THROUGHS = ['README.md', 'docs/start/getting-started.md']

const pages = PAGES.filter((page) => !WALK_THROUGHS.includes(page)).map((page) => ({
  page,
  blocks: blocksOf(readPage(page)),
}))

function isLocal(block: Block): boolean {
  return block.language === 'sh' && commandsOf(block).every((command) => LOCAL.test(command))
}

/** A terminal in which `countersign` reaches no other machine. */
async function offlineTerminal() {
  const workspace = new Workspace()
  onTestFinished(() => workspace.close())
  const outside = await startRelay(() => Promise.reject(new Error('offline')))
  workspace.onClose(outside.close)
  const terminal = openTerminal(workspace, { CLONE: ROOT, ...reroutedTo(outside.port) })
  return { ...terminal, folder: workspace.folder }
}

test('the README leads to a Pod that dev denies, without a cluster or a network', async () => {
  const readme = readPage('README.md').replaceAll('8443', String(await freePort()))
  const terminal = await offlineTerminal()
  const printed = await terminal.startDev(blockUnder(readme, 'Start the webhooks'))
  await terminal.paste(blockUnder(readme, 'Deny a Pod without a cluster'))
  expect(printed()).toContain('validate deny CREATE my-cluster/default/v1/Pod/web')
})

test.each(pages.filter(({ blocks }) => blocks.some(isLocal)))(
  'the local commands of $page succeed and print what it shows',
  async ({ blocks }) => {
    const terminal = await offlineTerminal()
    const project = await exampleProject(terminal.folder)
    for (const block of blocks) {
      if (isProjectFile(block)) await project.save(block)
      if (isLocal(block)) await terminal.paste(block)
    }
  },
)

test('no page shows the output of a command that is not run', () => {
  const shown = pages.flatMap(({ blocks }) => blocks.filter(({ output }) => output !== undefined))
  expect(shown.filter((block) => !isLocal(block))).toEqual([])
})

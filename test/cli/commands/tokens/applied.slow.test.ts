import { mkdir, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { objectAt } from '#shared/json/fields.ts'
import { countersign } from '#test/cli/harness.ts'
import { TOKEN_SAYS } from '#test/sentences/tokens.ts'
import {
  config,
  documents,
  folder,
  hashOf,
  NEWER,
  TOKEN as OLDER,
  useWebhooksProject,
  webhooks,
} from '../webhooks-setup.ts'

// What the commands say about a cluster's tokens. test/cluster/tokens.test.ts checks what they do.

useWebhooksProject()

interface Given {
  /** The token of the cluster's webhooks. */
  applied: string
  listed?: string[]
  saved?: string
  answer?: string
  /** What the API server answers in place of the webhooks. */
  instead?: 'nothing' | 'an error'
  /** More members of the cluster's entry. */
  more?: string
  /** Further labels of the webhook configurations. */
  labels?: Record<string, string>
}

/** Runs a command about a cluster whose functions do not answer. */
async function run(line: string, given: Given) {
  const { applied, listed = [OLDER, NEWER], saved, answer, instead, more = '' } = given
  let objects: { kind: string }[] = []
  const server = createServer(({ url = '' }, response) => {
    const items = objects.filter(({ kind }) => url.includes(`/${kind.toLowerCase()}s`))
    response.writeHead(instead === 'an error' ? 403 : 200, { 'content-type': 'application/json' })
    response.end(JSON.stringify({ metadata: {}, items }))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const view = JSON.stringify({ clusters: [{ cluster: { server: `http://${host}` } }] })
  await writeFile(path.join(folder, 'kubectl'), `#!/bin/sh\necho '${view}'\n`, { mode: 0o700 })
  const list = (tokens: string[]) =>
    writeFile(
      config,
      `policies: policies
endpoint: https://${host}
outcomes: { key: { secrets: [{ id: a, env: SEAL }] } }
clusters: [{ name: prod, tokens: ${JSON.stringify(tokens.map(hashOf))}, ${more} }]
`,
    )
  await list([applied])
  const printed = await webhooks(['--cluster', 'prod'], { env: { COUNTERSIGN_TOKEN: applied } })
  if (instead === undefined) objects = documents(printed.out)
  for (const each of objects) Object.assign(objectAt(each, 'metadata', 'labels'), given.labels)
  await list(listed)
  await mkdir(path.join(folder, 'tokens'), { recursive: true })
  if (saved) await writeFile(path.join(folder, 'tokens/prod.token'), saved)
  const args = [...line.replace('@', folder).split(' '), '--cluster', 'prod', '--config', config]
  const { out, err } = await countersign(args, {
    env: { PATH: folder },
    ...(answer && { ask: async () => answer }),
  })
  return out + err
}

const LOCKS_OUT = /still have the revoked token, so deploying now locks the cluster out/
const labels = { 'kustomize.toolkit.fluxcd.io/name': 'hooks' }
const INTO_SECRET = /put the newest token into the Secret from which Flux's Kustomization hooks/
const ONLY_NEWER = /from then on only the newer token is accepted/

test.each<[string, string, Given, RegExp]>([
  ['the applied token without a terminal', '', { applied: OLDER }, /nothing was revoked.*--yes/],
  ['the applied token after a no', '', { applied: OLDER, answer: 'n' }, /nothing was revoked/],
  ['the applied token after a yes', '', { applied: OLDER, answer: 'y' }, LOCKS_OUT],
  ['the applied token with --yes', ' --yes', { applied: OLDER }, LOCKS_OUT],
  ['the token that Flux has applied', '', { applied: OLDER, labels }, INTO_SECRET],
  ['a token that is not applied', '', { applied: NEWER }, ONLY_NEWER],
  ['an unused newer token', ' --unused', { applied: OLDER }, /that one is still accepted/],
  ['an unused older token', ' --unused', { applied: NEWER }, ONLY_NEWER],
  ['all tokens after a no', ' --all', { applied: NEWER, answer: 'n' }, /nothing was revoked/],
  [
    'a cluster that refuses',
    '',
    { applied: NEWER, instead: 'an error' },
    TOKEN_SAYS.webhooksUnread,
  ],
  ['a cluster without webhooks', '', { applied: NEWER, instead: 'nothing' }, TOKEN_SAYS.noWebhooks],
  [
    'an unseen token after a yes',
    '',
    { applied: NEWER, instead: 'nothing', answer: 'y' },
    /1 token of prod revoked/,
  ],
  ['image reviews', '', { applied: NEWER, more: 'imageReview: true' }, TOKEN_SAYS.inApiServerFile],
])('revoke says what comes of %s', async (_, flags, given, says) => {
  expect(await run(`tokens revoke${flags}`, given)).toMatch(says)
})

test.each<[string, string, Given, RegExp]>([
  [
    'the given token is the older one',
    ' --token-file @/tokens/prod.token',
    { applied: NEWER, saved: OLDER },
    TOKEN_SAYS.givenIsOlder,
  ],
  [
    'the saved token is the older one',
    '',
    { applied: NEWER, saved: OLDER },
    TOKEN_SAYS.savedIsOlder('prod'),
  ],
  [
    'the saved token is revoked',
    '',
    { applied: NEWER, listed: [NEWER], saved: OLDER },
    TOKEN_SAYS.savedIsRevoked('prod'),
  ],
  [
    'the saved token may not be deployed',
    '',
    { applied: OLDER, saved: NEWER },
    /is not written to the webhooks, .*: update these files if they are outdated, or else deploy them first/,
  ],
])('sync says that %s', async (_, flags, given, says) => {
  expect(await run(`sync --dry-run${flags}`, given)).toMatch(says)
})

test.each<[string, Given, RegExp]>([
  [
    'the saved token is outdated',
    { applied: NEWER, listed: [NEWER], saved: OLDER },
    TOKEN_SAYS.savedIsOutdated('prod'),
  ],
  [
    'it takes the saved token',
    { applied: NEWER, saved: NEWER, instead: 'an error' },
    TOKEN_SAYS.usingSaved,
  ],
  [
    'the applied token is revoked',
    { applied: OLDER, listed: [NEWER], saved: NEWER },
    TOKEN_SAYS.webhooksAreRevoked('prod'),
  ],
  ['Flux applies a revoked token', { applied: OLDER, listed: [NEWER], labels }, INTO_SECRET],
])('doctor says that %s', async (_, given, says) => {
  expect(await run('doctor --calls 1', given)).toMatch(says)
})

import { createSocket } from 'node:dgram'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createNameResolver, shareLookups } from '#functions/adapters/http/names.ts'

const HOSTS = `# 192.0.2.66 registry.test
192.0.2.10\tListed.test alias.hangs.test # registry.test
2001:db8::10 listed.test
`

/** The last byte of each name's address. */
const ZONE: Record<string, number> = {
  'registry.test': 1,
  'registry.test.shop.test': 2,
  'harbor.corp.test': 3,
  'listed.test': 4,
}

const [SERVER_FAILURE, NO_SUCH_NAME, REFUSED] = [2, 3, 5]

const CODES: Record<string, number> = {
  'refused.test': REFUSED,
  'fails.test': SERVER_FAILURE,
  'fails.local': SERVER_FAILURE,
}

/** Answers as RFC 1035 section 4.1 says, and never for the names below `hangs.test`. */
function answer(query: Buffer): Buffer | undefined {
  const end = query.indexOf(0, 12)
  const name = query.toString('latin1', 13, end).replace(/[^\w.-]/g, '.')
  if (name.endsWith('.hangs.test')) return undefined
  const last = ZONE[name]
  const code = CODES[name] ?? (last === undefined ? NO_SUCH_NAME : 0)
  const hasRecord = last !== undefined && query.readUInt16BE(end + 1) === 1
  const record = hasRecord ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 192, 0, 2, last] : []
  const header = [0x81, 0x80 | code, 0, 1, 0, Number(hasRecord), 0, 0, 0, 0]
  return Buffer.from([
    ...query.subarray(0, 2),
    ...header,
    ...query.subarray(12, end + 5),
    ...record,
  ])
}

async function start(resolvConf: string | undefined, timeout = 30_000) {
  const server = createSocket('udp4').on('message', (query, { port }) => {
    const reply = answer(query)
    if (reply !== undefined) server.send(reply, port, '127.0.0.1')
  })
  await once(server.bind(0, '127.0.0.1'), 'listening')
  const folder = mkdtempSync(path.join(tmpdir(), 'countersign-names-'))
  const [hostsFile, resolvConfFile] = [path.join(folder, 'hosts'), path.join(folder, 'resolv.conf')]
  writeFileSync(hostsFile, HOSTS)
  if (resolvConf !== undefined) writeFileSync(resolvConfFile, resolvConf)
  const resolvers: Resolver[] = []
  onTestFinished(() => {
    for (const resolver of resolvers) resolver.cancel()
    server.close()
    rmSync(folder, { recursive: true })
  })
  return createNameResolver({
    hostsFile,
    resolvConfFile,
    askSystem: async (hostname) => [`the system has ${hostname}`],
    createResolver() {
      const resolver = new Resolver({ timeout, tries: 1 })
      resolver.setServers([`127.0.0.1:${server.address().port}`])
      resolvers.push(resolver)
      return resolver
    },
  })
}

const SEARCH = 'domain old.test\nsearch shop.test corp.test\n'
const POD = `${SEARCH}options rotate ndots:5\n`

test.each([
  ['the hosts file comes first', SEARCH, 'listed.test', ['192.0.2.10', '2001:db8::10']],
  ['an alias needs no name server', SEARCH, 'alias.hangs.test', ['192.0.2.10']],
  ['a name with a dot is asked for as written', SEARCH, 'registry.test', ['192.0.2.1']],
  ['a short name is found in a later search domain', SEARCH, 'harbor', ['192.0.2.3']],
  ['ndots puts the search domains first', POD, 'registry.test', ['192.0.2.2']],
  ['a final dot rules them out', POD, 'registry.test.', ['192.0.2.1']],
  ['resolv.conf may be missing', undefined, 'registry.test', ['192.0.2.1']],
  ['an unknown name is left to the system', SEARCH, 'nas.local', ['the system has nas.local']],
  ['so is a refused one', SEARCH, 'refused.test', ['the system has refused.test']],
  ['and one of multicast DNS that fails', SEARCH, 'fails.local', ['the system has fails.local']],
])('%s', async (_, resolvConf, hostname, addresses) => {
  const resolve = await start(resolvConf)
  expect(await resolve(hostname)).toEqual(addresses)
})

test('names whose name server hangs hold up no other name', async () => {
  const resolve = await start('')
  const hanging = Array.from({ length: 20 }, (_, at) => resolve(`host-${at}.hangs.test`))
  expect(await Promise.race([...hanging, resolve('registry.test')])).toEqual(['192.0.2.1'])
})

test.each([
  ['has timed out', 'eu.hangs.test', 1],
  ['the name server has given up on', 'fails.test', undefined],
])('a name that %s is not left to the system, where it would hang', async (_, name, timeout) => {
  const resolve = await start('', timeout)
  await expect(resolve(name)).rejects.toMatchObject({ code: 'EAI_AGAIN' })
})

test('a name is looked up again only once its lookup has ended', async () => {
  const asked: string[] = []
  const resolve = shareLookups(async (hostname) => [`192.0.2.${asked.push(hostname)}`])
  const together = await Promise.all(['far.test', 'far.test', 'near.test'].map(resolve))
  expect([...together, await resolve('far.test')].flat()).toEqual(
    [1, 1, 2, 3].map((last) => `192.0.2.${last}`),
  )
})

import { createHash, createPublicKey } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { createNodeFetch } from '#functions/adapters/http/fetch.ts'
import { overrideFetch } from '#functions/adapters/network-node.ts'
import { startRelay } from '#test/built/relay.ts'
import { startEndpoints } from '#test/fakes/endpoints.ts'
import { pushSigned, UNLOGGED, VENDOR_FILES } from '#test/fakes/vendors.ts'
import { folder, inNewProject, registry, useVendors, verify } from './vendors.ts'

useVendors()

const { 'ec.pub': KEY, 'rsa.pub': OTHER } = VENDOR_FILES
const hosts = ['127.0.0.1']
const tls = await createDevCertificates({ hosts })
const serveKey = async () => new Response(`Our release key\n${KEY}`)
const plain = await startEndpoints({ '/key': () => new Response(KEY) })
const neighbour = await startRelay(serveKey, tls)
const untrusted = await startRelay(serveKey, await createDevCertificates({ hosts }))
const PAGES: Record<string, () => Response | Promise<Response>> = {
  '/key': serveKey,
  '/moved': () => new Response(null, { status: 302, headers: { location: '/key' } }),
  '/plain': () => Response.redirect(`${plain.url}/key`),
  '/private': () => Response.redirect(`https://127.0.0.1:${neighbour.port}/key`),
  '/page': () => new Response(`\n<!DOCTYPE html><pre>\n${KEY}</pre>`),
  '/large': () => new Response(KEY + ' '.repeat(2 ** 20)),
  '/gone': () => new Response(KEY, { status: 404 }),
  '/down': () => new Response(KEY, { status: 503 }),
}
const site = await startRelay(async (url) => PAGES[new URL(url).pathname]!(), tls)
const SITE = `https://127.0.0.1:${site.port}`
let image: string

beforeAll(async () => {
  image = await pushSigned(registry, UNLOGGED)
})
beforeEach(() => {
  // Node reads NODE_EXTRA_CA_CERTS only at its start.
  overrideFetch(createNodeFetch({ ca: tls.ca }))
  return () => overrideFetch(undefined)
})
afterAll(async () => {
  await Promise.all([plain, neighbour, untrusted, site].map(({ close }) => close()))
})

test.each(['/key', '/moved'])('the key at %s is shown, and goes into the policy', async (page) => {
  const flags = [
    '--key',
    `${SITE}${page}?token=hunter2`,
    '--print-policy',
    ...(await inNewProject()),
  ]
  const { code, out, err } = await verify(image, flags)
  const spki = createPublicKey(KEY).export({ type: 'spki', format: 'der' })
  expect(err).toContain(`sha256:${createHash('sha256').update(spki).digest('hex')} from ${SITE}`)
  expect([code, out]).toEqual([0, expect.stringContaining(KEY.split('\n')[1]!)])
  expect(out + err).not.toMatch(/Our release key|hunter2/)
})

test.each([
  ['plain HTTP', `${plain.url}/key`, 'needs an https:// URL'],
  ['a redirect to plain HTTP', `${SITE}/plain`, 'does not use HTTPS'],
  ['a redirect to another private host', `${SITE}/private`, 'is not a public host name'],
  ['a server that is not trusted', `https://127.0.0.1:${untrusted.port}/`, 'connection failed'],
  ['a web page', `${SITE}/page`, 'is a web page, not a key'],
  ['a large answer', `${SITE}/large`, `${2 ** 20}`],
  ['a missing file', `${SITE}/gone`, '404'],
  ['a server that fails', `${SITE}/down`, '503'],
  ['a URL with a password', `${SITE.replace('//', '//a:hunter2@')}/key`, 'name or password'],
  ['half a URL', 'https://', 'not a valid URL'],
])('no key is taken from %s', async (_, url, said) => {
  const { code, out, err } = await verify(image, ['--key', url])
  expect({ code, out, err }).toEqual({ code: 2, out: '', err: expect.stringContaining(said) })
  expect(err).not.toContain('hunter2')
})

test.each<[string, number, string | Buffer, RegExp]>([
  ['text around the block', 0, `# Acme - releases\n${KEY}Valid until May`, /^$/],
  ['a byte order mark and CRLF', 0, `\uFEFF${KEY}end`.replaceAll('\n', '\r\n'), /^$/],
  ['UTF-16', 0, Buffer.from(`\uFEFFKey\n${KEY}`, 'utf16le'), /^$/],
  ['a comment in Latin-1', 0, Buffer.from(`Schlüssel\n${KEY}`, 'latin1'), /^$/],
  ['an indented block', 0, KEY.replace(/^/gm, '  '), /^$/],
  ['the key commented out', 1, `${KEY.replace(/^/gm, '# ')}\n${OTHER}`, /^$/],
  ['the key before another', 0, KEY + OTHER, /only the first counts/],
  ['the key after another', 1, OTHER + KEY, /only the first counts/],
  ['a private key too', 2, KEY + tls.key, /is a private key/],
  ['no block', 2, 'Not Found', /typed.pub: .*no PEM block/],
])('a key file with %s ends with %i', async (_, code, content, said) => {
  await writeFile(path.join(folder, 'typed.pub'), content)
  const ran = await verify(image, ['--key', 'typed.pub'])
  expect(ran).toMatchObject({ code, err: expect.stringMatching(said) })
})

test.each([
  ['rsa.pub', 'ec.pub', 0],
  ['ec.pub', 'rsa.pub', 1],
])('of %s and %s only the last counts, with a warning', async (first, last, code) => {
  const ran = await verify(image, ['--key', first, `--key=${last}`])
  expect(ran).toMatchObject({ code, err: expect.stringContaining('--key is given more than once') })
})

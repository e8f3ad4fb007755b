import { expect, it } from 'vitest'
import {
  createProxyFinder,
  findProxyErrors,
  formatAddress,
  toDestination,
} from '#functions/adapters/http/proxy-settings.ts'

const find = (url: string, env: Record<string, string>) =>
  createProxyFinder(env)(toDestination(new URL(url)))

it.each([
  ['https://api.example.test', '', true],
  ['https://api.example.test', '*', false],
  ['https://api.example.test', 'other.test, Example.test', false],
  ['https://api.example.test', '*.example.test', false],
  ['https://api.example.test', '.example.test', false],
  ['https://example.test', '.example.test', true],
  ['https://example.test', '*.example.test', true],
  ['https://badexample.test', 'example.test', true],
  ['https://badexample.test', '*example.test', true],
  ['https://example.test', ',, ,.,:443', true],
  ['https://example.test', 'example.test:443', false],
  ['http://example.test', 'example.test:80', false],
  ['https://example.test:6443', 'example.test:443', true],
  ['https://example.test:6443', 'example.test:6443', false],
  ['https://bücher.test', 'BÜCHER.test', false],
  ['https://192.0.2.1', '192.0.2.1', false],
  ['https://192.0.2.1', '192.0.2.1:8443', true],
  ['https://192.0.2.1', '2.1', true],
  ['https://192.0.2.1', '192.0.2.7/24', false],
  ['https://192.0.2.1', '198.51.100.0/24,192.0.2.0/99,::/0', true],
  ['https://example.test', '0.0.0.0/0', true],
  ['https://[2001:db8::1]', '2001:db8::/32', false],
  ['https://[2001:db8::1]', '2001:db8:0:0::1', false],
  ['https://[2001:db8::1]', '[2001:db8::1]:443', false],
  ['https://[2001:db8::1]', '[2001:db8::1]:80', true],
  ['https://127.0.0.2', '', false],
  ['https://[::1]', '', false],
  ['https://[::ffff:127.0.0.1]', '', false],
  ['https://localhost', '', false],
  ['http://169.254.169.254', '', false],
  ['http://169.254.170.23', '', false],
  ['http://[fd00:ec2::23]', '', false],
  ['http://metadata.google.internal', '', false],
])('%s with NO_PROXY=%s has a proxy: %s', (url, NO_PROXY, isProxied) => {
  const env = { HTTPS_PROXY: 'proxy.test', HTTP_PROXY: 'proxy.test', NO_PROXY }
  expect(find(url, env) !== undefined).toBe(isProxied)
})

it.each<[string, Record<string, string>, string | undefined]>([
  ['https', { HTTPS_PROXY: 'a:1', https_proxy: 'b:2' }, 'http: a:1'],
  ['https', { HTTPS_PROXY: '', https_proxy: 'https://b' }, 'https: b:443'],
  ['https', { HTTPS_PROXY: 'socks5://[2001:db8::1]' }, 'socks5: [2001:db8::1]:1080'],
  ['https', { HTTP_PROXY: 'a', ALL_PROXY: 'a' }, undefined],
  ['https', { HTTPS_PROXY: 'a', no_proxy: 'test' }, undefined],
  ['https', { HTTPS_PROXY: 'a', no_proxy: 'test', NO_PROXY: 'other' }, 'http: a:80'],
  ['http', { HTTPS_PROXY: 'a' }, undefined],
  ['http', { http_proxy: 'user:secret@a:3128/' }, 'http: a:3128'],
])('%s with %j uses %s', (scheme, env, expected) => {
  const proxy = find(`${scheme}://example.test`, env)
  expect(proxy && `${proxy.protocol} ${formatAddress(proxy)}`).toBe(expected)
  expect(findProxyErrors(env)).toEqual([])
})

it.each([
  ' ',
  'http://',
  'ftp://secret@proxy.test',
  'http://user:secret@proxy.test:99999',
  'http://user:secret%@proxy.test',
  'http://secret:12/34@proxy.test',
  'secret:12#34@proxy.test',
])('the address "%s" is an error that does not repeat it', (https_proxy) => {
  const look = () => find('https://example.test', { https_proxy })
  expect(look).toThrow(/^https_proxy is not a valid proxy address(?!.*secret)/)
  expect(findProxyErrors({ https_proxy })).toMatchObject([{ path: 'https_proxy' }])
})

it.each([
  ['http://metadata.test:988', 'Metadata.test:988', false],
  ['http://metadata.test', 'metadata.test', false],
  ['http://[2001:db8::1]:988', '[2001:db8::1]:988', false],
  ['http://metadata.test', 'metadata.test:988', true],
  ['http://crl.metadata.test', 'metadata.test', true],
  ['http://example.test', '*', true],
  ['http://example.test', '', true],
])('%s with GCE_METADATA_HOST=%s has a proxy: %s', (url, GCE_METADATA_HOST, isProxied) => {
  expect(find(url, { HTTP_PROXY: 'proxy.test', GCE_METADATA_HOST }) !== undefined).toBe(isProxied)
})

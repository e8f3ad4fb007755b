import { expect, it } from 'vitest'
import { findProxy } from '#cli/common/kubeconfig/proxy.ts'

it.each([
  ['https://api.example.test', '', true],
  ['https://api.example.test', '*', false],
  ['https://api.example.test', 'other.test, Example.test', false],
  ['https://api.example.test', '*.example.test', false],
  ['https://example.test', '.example.test', true],
  ['https://badexample.test', 'example.test', true],
  ['https://example.test:6443', 'example.test:443', true],
  ['https://example.test:6443', 'example.test:6443', false],
  ['https://192.0.2.1', '192.0.2.0/24', false],
  ['https://192.0.2.1', '198.51.100.0/24,192.0.2.0/99', true],
  ['https://[2001:db8::1]', '2001:db8::/32', false],
  ['https://127.0.0.2', '', false],
  ['https://localhost', '', false],
])('%s with NO_PROXY=%s goes through the proxy: %s', (server, NO_PROXY, isProxied) => {
  const proxy = findProxy(new URL(server), { HTTPS_PROXY: 'proxy.test', NO_PROXY })
  expect(proxy !== undefined).toBe(isProxied)
})

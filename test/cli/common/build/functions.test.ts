import { expect, test } from 'vitest'
import { explainMissingWorker } from '#cli/common/build/functions.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { NETWORK_SAYS } from '#test/sentences/network.ts'

test('a private CA is the reason for a build without the Worker', () => {
  const registries = { tls: [{ host: 'harbor.example.com', caFile: 'ca.pem' }] }
  const config = parseConfig({ ...minimal, registries })
  expect(explainMissingWorker({ config, policies: [], hash: '' })).toContain(NETWORK_SAYS.noWorker)
})

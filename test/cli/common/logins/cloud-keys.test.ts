import { expect, onTestFinished, test } from 'vitest'
import { openCloudKeys } from '#cli/common/logins/cloud-keys.ts'
import { KEY_RING } from '#test/fakes/google/kms.ts'
import { SERVICE_ACCOUNT_KEY, TARGET } from '#test/fakes/google/logins.ts'
import { startGoogle } from '#test/fakes/google/server.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'

useHeldTimers()

test.each([
  { state: 'set', variables: { KEY: JSON.stringify(SERVICE_ACCOUNT_KEY) }, principal: TARGET },
  { state: 'not set', variables: {}, principal: 'user' },
])("a command reads Google's keys as $principal if the config's key is $state", async (row) => {
  const google = await startGoogle()
  onTestFinished(() => google.close())
  google.kms.addVersion('release')
  const env = { ...row.variables, CLOUDSDK_AUTH_ACCESS_TOKEN: google.logins.issue('user') }
  const login = { serviceAccountKeyEnv: 'KEY', impersonate: TARGET, endpoint: google.url }
  const keys = openCloudKeys({ google: login }, { env, fetch: google.fetch })
  const key = { service: 'google', name: `${KEY_RING}/cryptoKeys/release` } as const
  await keys.getPublicKey(key, new AbortController().signal)
  expect(google.logins.findGrant(google.requests.at(-1)!)?.principal).toBe(row.principal)
  expect(google.origins.at(-1)).toBe(google.url)
})

import { expect, test } from 'vitest'
import { controller, oldPolicy, play, pod, type Row } from './setup.ts'

const privileged = pod({
  containers: [{ name: 'a', image: 'a', securityContext: { privileged: true } }],
})
const sysctl = (name: string) => pod({ securityContext: { sysctls: [{ name, value: '1' }] } })
const update = (oldObject: typeof privileged, object: typeof privileged) => ({ oldObject, object })

test.each<Row>([
  [
    'the baseline of Pod Security',
    oldPolicy({ podSecurity: { level: 'baseline', version: 'latest' } }),
    [
      pod(),
      sysctl('net.ipv4.tcp_rmem'),
      update(privileged, pod({ hostPID: true })),
      { oldObject: privileged },
    ],
    [privileged, controller('CronJob', privileged), update(pod(), privileged)],
  ],
  [
    'an older version of the standards',
    oldPolicy({ podSecurity: { level: 'baseline', version: 'v1.29' } }),
    [sysctl('net.ipv4.tcp_fin_timeout')],
    [sysctl('net.ipv4.tcp_rmem')],
  ],
  [
    'the restricted level',
    oldPolicy({ podSecurity: { level: 'restricted' } }),
    [pod({ os: { name: 'windows' }, securityContext: { runAsNonRoot: true } })],
    [pod()],
  ],
])('%s', async (...row) => {
  const { got, expected } = await play(row)
  expect(got).toEqual(expected)
})

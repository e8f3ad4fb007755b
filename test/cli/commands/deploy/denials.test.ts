import { expect, test } from 'vitest'
import { describeWorkloads, type Outcome } from '#cli/commands/deploy/check/denials.ts'
import type { Job } from '#cli/commands/deploy/job.ts'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'

test.each([
  ['counts those past the twentieth', false, `Deployment shop/19${DEPLOY_SAYS.moreWorkloads('2')}`],
  ['names all under --force', true, 'Deployment shop/21, which'],
])('a denial of many workloads %s', (_, isForced, says) => {
  const outcomes = Array.from(
    { length: 22 },
    (_, at): Outcome => ({
      ...{ cluster: 'prod', policy: 'signed', message: '', couldDenyMore: true },
      workload: `Deployment shop/${at}`,
      state: 'admitted',
    }),
  )
  const job = { config: { policies: 'policies' }, isForced } as Job
  expect(describeWorkloads(outcomes, job)).toMatchObject([
    { message: expect.stringContaining(says) },
  ])
})

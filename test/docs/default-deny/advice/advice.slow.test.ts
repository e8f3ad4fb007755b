import { expect, test } from 'vitest'
import { checkAppliedWebhooks } from '#cli/commands/deploy/check/stale-webhooks.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { describeDeployment } from '#shared/deployment/description.ts'
import type { JsonObject } from '#shared/json.ts'
import { deploy } from '../cluster.ts'
import { OF_COMMANDS } from './commands.ts'
import { DENIALS } from './denials.ts'
import { followAdvice } from './follow.ts'
import { OF_LOADING } from './loading.ts'
import { createProject, images, signed, stranger } from './setup.ts'

test.each([...DENIALS, ...OF_LOADING, ...OF_COMMANDS].map((each) => [each.name, each] as const))(
  'this advice works: %s',
  (_, advice) => followAdvice(advice, createProject(), images),
)

test('deploy advises a trial that stops no signed image, if no applied webhook pins', async () => {
  const project = createProject()
  const { deployment } = await deploy(project)
  const earlier = createProject()
  earlier.remove('policies/vendor.yaml')
  const applied = JSON.parse(JSON.stringify((await deploy(earlier)).configurations)).filter(
    ({ kind }: JsonObject) => kind === 'ValidatingWebhookConfiguration',
  )
  const subject = { deployment, cluster: deployment.config.clusters[0]!, hash: nodeHash }
  const description = describeDeployment(deployment, { version: '1.0.0', build: 'a' }, nodeHash)
  const sample = { pods: 0, groups: [], idle: [], namespaces: [], seen: 'all' as const }
  const [fault] = checkAppliedWebhooks({ subject, applied, sample }, undefined, description)
  expect(fault?.message).toMatch(
    /policy signed-images, signed-vendor-db would .* Deploy it and policy default-deny with `validationActions: \[Audit\]`/,
  )
  for (const file of project.listPolicies()) project.set(file, 'spec.validationActions', ['Audit'])
  const { listAdmitted } = await deploy(project)
  expect(await listAdmitted({ signed, stranger })).toEqual(['signed', 'stranger'])
})

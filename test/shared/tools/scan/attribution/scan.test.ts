import { expect, test } from 'vitest'
import { about, binding, policy, scanned, yamlOf } from '../scanned.ts'
import { describeFailingField } from './attributed.ts'

const metadata = { name: 'web' }
const spec = {
  hostPID: true,
  restartPolicy: 'Never',
  containers: [{ name: 'app', image: 'app:1' }],
}
const POD = { apiVersion: 'v1', kind: 'Pod', metadata, spec }
const JOB = { apiVersion: 'batch/v1', kind: 'Job', metadata, spec: { template: { spec } } }
const SECRET = { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { key: 'a' } }
const UNLESS_ALLOWED = `(authorizer.path('/').check('get').allowed() || !object.spec.?hostPID.orValue(false))
  && has(object.spec.hostname)`

test.each([
  [
    'a default of its Pods',
    JOB,
    "object.spec.containers.all(c, c.imagePullPolicy == 'Always')",
    [],
    'spec.template.spec.containers[0].imagePullPolicy=Always',
  ],
  ['the token volume', POD, 'object.spec.volumes.all(v, !has(v.projected))', [], 'spec.volumes'],
  ['the data of a Secret', SECRET, "object.data.key == 'eA=='", [], 'stringData.key'],
  ['what the user may not do', POD, UNLESS_ALLOWED, [], 'spec.hostPID=false spec.hostname'],
  ['what even an administrator must do', POD, UNLESS_ALLOWED, ['system:masters'], 'spec.hostname'],
])('a scan points into the manifest for %s', async (_, object, expression, groups, fields) => {
  const cluster = [
    policy('check', expression, about(['pods', 'secrets'])),
    binding('check'),
    {
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: 'default', namespace: 'default' },
    },
  ]
  const report = await scanned(yamlOf(object), cluster, {
    user: { username: 'ann', groups },
    isComplete: true,
  })
  const found = report.objects.flatMap(({ findings }) => findings)
  expect(found.map((each) => each.fields.map(describeFailingField).join(' '))).toEqual([fields])
})

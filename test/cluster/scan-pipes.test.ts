// @module-tag full
import { describe, expect, onTestFinished, test } from 'vitest'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { good, POLICY, policyOf } from '#test/cli/commands/scan/samples.ts'
import { ROOT } from '#test/docs/pages.ts'
import { isMissing } from './parts/programs.ts'
import { describeRenderedMigration } from './parts/rendered-migration.ts'
import { Workspace } from './parts/workspace.ts'

const FILES = {
  'immutable.yaml': POLICY,
  'replicas.yaml': policyOf('object.spec.replicas >= 2')
    .replace("['']", '[apps]')
    .replace('configmaps', 'deployments'),
  'base/map.yaml': good(),
  'base/kustomization.yaml': { resources: ['map.yaml'] },
  'prod/kustomization.yaml': {
    resources: ['../base'],
    namePrefix: 'prod-',
    patches: [{ patch: good().replace('true', 'false') }],
  },
}

/** Pipes a real program into the built command. */
async function scanAfter(producer: string, args: string) {
  const workspace = new Workspace()
  onTestFinished(() => workspace.close())
  for (const [name, content] of Object.entries(FILES)) workspace.write(name, content)
  const script = `${producer} | "$NODE" "$ROOT/dist/cli/countersign.mjs" scan -o json ${args}`
  const env = { NODE: process.execPath, ROOT }
  const { code, stdout } = await workspace.run('bash', ['-c', script], { env })
  const { objects, faults: errors }: ScanReport = JSON.parse(stdout)
  const failed = objects
    .filter(({ verdict }) => verdict === 'fail')
    .map(({ name, template }) => template ?? name)
  return { code, failed, errors: errors.map(({ message }) => message) }
}

describe.skipIf(['helm', 'kustomize', 'kubectl'].some(isMissing))('scan after a renderer', () => {
  const CHART = 'helm create web >&2'

  test.each([
    [`${CHART}; helm template shop web`, 'replicas', ['web/templates/deployment.yaml']],
    [`${CHART}; helm template shop web --set replicaCount=2,ingress.enabled=true`, 'replicas', []],
    ['kustomize build base', 'immutable', []],
    ['kustomize build prod', 'immutable', ['prod-app']],
    ['kubectl kustomize prod', 'immutable', ['prod-app']],
  ])('"%s" against %s fails %j', async (producer, policy, failed) => {
    const code = failed.length > 0 ? 1 : 0
    expect(await scanAfter(producer, `- -p ${policy}.yaml`)).toEqual({ code, failed, errors: [] })
  })

  test.each(['helm template shop ./gone', 'kustomize build ./gone'])(
    'a failed "%s" is no pass',
    async (producer) => {
      const expected = { code: 2, errors: ['STDIN is empty'] }
      expect(await scanAfter(producer, '- base -p immutable.yaml')).toMatchObject(expected)
    },
  )
})

describeRenderedMigration()

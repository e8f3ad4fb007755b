import { describe, expect, onTestFinished, test } from 'vitest'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { TOOLS } from '#test/shared/tools/fleet/inspect/gitops-setup.ts'
import { pod } from './parts/objects.ts'
import { MISSING } from './parts/programs.ts'
import { testBreaks } from './parts/status/breaks.ts'
import { testMistakes } from './parts/status/mistakes.ts'
import { testNotes } from './parts/status/notes.ts'
import { testOtherCommands } from './parts/status/other-commands.ts'
import { testOutages } from './parts/status/outages.ts'
import { fleet, GUIDE, RUNNING, shell, status, useFleet, VARYING } from './parts/status/setup.ts'
import { testStuckEntries } from './parts/stuck-entries.ts'
import { succeeded } from './parts/workspace.ts'

describe.skipIf(MISSING.length > 0)('status', () => {
  useFleet()

  test("the guide's command finds both clusters protected, and writes nothing", async () => {
    const stored = async () =>
      JSON.stringify([
        await fleet.one.objects(),
        await fleet.one.api('GET', '/api/v1/pods').then((text) => JSON.parse(text).items),
      ])
    const [, script = '', shown = ''] = /```sh\n(.*?)```\n\n```text\n(.*?)```/s.exec(GUIDE)!
    // The guide's reader may list Pods and workloads, and a sync may not.
    const viewer =
      'clusterrolebinding viewer --clusterrole system:kube-controller-manager --user sync'
    const members = [fleet.one, fleet.two]
    for (const each of members) succeeded(await each.kubectl(`create ${viewer}`))
    onTestFinished(async () => {
      for (const each of members) await each.kubectl('delete clusterrolebinding viewer')
    })
    for (const each of members)
      await each.api('POST', RUNNING, pod(fleet.images.signed.pinned, { name: 'web' }))
    onTestFinished(async () => {
      for (const each of members) await each.send('DELETE', `${RUNNING}/web`)
    })
    const before = await stored()
    const { code, stdout } = await shell(script)
    expect(stdout.replace(VARYING, '_')).toBe(shown.replace(VARYING, '_'))
    expect([code, await stored()]).toEqual([0, before])
    expect(stdout).toContain(` ${packageVersion()}+${packageBuild()} `)
    const { functions, files, certificates } = await status()
    const running = {
      version: packageVersion(),
      build: packageBuild(),
      policySet: files.policySet,
      mode: 'enforce',
    }
    expect({ functions, files, certificates }).toMatchObject({
      functions: [
        { phase: 'mutate', ...running },
        { phase: 'validate', ...running },
      ],
      files: { deny: ['signed'], audit: [] },
      certificates: [{ host: new URL(fleet.functions.url).host }],
    })
  })

  testBreaks()

  test('names the webhooks that Flux cannot remove after a sync, and its commands remove them', async () => {
    const { one, project } = fleet
    const policies = [fleet.policy('signed', { validationActions: ['Audit'] })]
    fleet.write({ policies })
    const files = await project.countersign('webhooks --cluster one --token-file tokens/one.token')
    succeeded(await one.kubectl(`apply ${TOOLS.Flux.flags} -f -`, files.stdout))
    const look = async () => {
      const { appliedBy, webhooks, problems } = await status()
      const own = problems.filter(({ type }) => type.startsWith('webhooks-'))
      return { appliedBy, webhooks, own }
    }
    const { own, ...found } = await look()
    expect({ ...found, types: own.map(({ type }) => type) }).toEqual({
      appliedBy: { tool: 'Flux', kind: 'Kustomization' },
      webhooks: 'drifted',
      types: ['webhooks-drifted', 'webhooks-stuck', 'webhooks-shared'],
    })
    expect(own[0]?.fix).not.toContain('countersign sync')
    for (const [, line = ''] of own[1]?.fix?.matchAll(/`kubectl --context one (.*?)`/g) ?? [])
      succeeded(await one.kubectl(line.replaceAll("'", '')))
    expect(await look()).toMatchObject({ webhooks: 'current' })
  })

  testStuckEntries(() => fleet)
  testNotes()
  testOutages()
  testOtherCommands()
  // These come last, because they leave Pods, quotas and other functions behind.
  testMistakes()
})

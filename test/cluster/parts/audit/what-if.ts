import { expect, test, vi } from 'vitest'
import { stringify } from 'yaml'
import { PIN_ANNOTATION } from '#shared/policy/pin-scope.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { Random } from '#test/generator/random.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { SEED } from '#test/runner/random.ts'
import { imagesOf, pod, workload } from '../objects.ts'
import { DENIED, exception } from '../policies.ts'
import { images, ns, stage } from '../suite.ts'
import { createMix, MEMBERS, toPatch, wakeMix } from '../workload-mix.ts'
import { succeeded } from '../workspace.ts'
import { audit, deleteWorkloads, idOf, start } from './setup.ts'

/** What the audit foretells about new Pods, held against what the cluster then does. */
export function testWhatIf(): void {
  test(
    'once the what-if ends with 0, enforcing denies no Pod of any workload',
    FULL_ONLY,
    async () => {
      const pushed = new Map([[images.signed.tag, images.signed]])
      const pushUnsigned = async (name: string) => {
        const image = await stage.registry.push(name)
        pushed.set(image.tag, image)
        return image.tag
      }
      const startPods = async () => {
        await ns.atRest()
        for (const { metadata, spec, status } of await ns.list('Pod')) {
          if (status?.phase !== 'Pending') continue
          const image = pushed.get(spec.containers?.[0]?.image ?? '') ?? images.signed
          const container = {
            name: 'app',
            image: image.tag,
            imageID: idOf(image),
            ready: true,
            restartCount: 0,
          }
          await stage.plane.api('PATCH', `${ns.pathOf('Pod')}/${metadata.name}/status`, {
            status: { phase: 'Running', containerStatuses: [container] },
          })
        }
      }
      const exempt = new Set<string>()
      // Without autogen, nothing but the Pod that a template would make shows a missing label.
      const autogen = { podControllers: { controllers: [] } }
      const listPolicies = (action: string) => [
        stage.policy('signed', { validationActions: [action] }),
        requireTeam('team', ['pods'], { spec: { validationActions: [action], autogen } }),
        ...[...exempt].map((name) =>
          exception(name, {
            policyRefs: [{ kind: 'ValidatingPolicy', name: 'team' }],
            matchConditions: [
              { name: 'app', expression: `object.metadata.labels.app == '${name}'` },
            ],
          }),
        ),
      ]
      await stage.install({ policies: listPolicies('Audit'), cluster: { context: 'prod-eu' } })
      await stage.beforeWebhooks(async () => {
        const changeTemplates = await createMix(ns, new Random(SEED), {
          signed: images.signed.tag,
          pushUnsigned,
        })
        await startPods()
        await changeTemplates()
      })

      const fixed = new Set<string>()
      await vi.waitFor(async () => {
        await startPods()
        const next = listPolicies('Deny').map((each) => stringify(each))
        stage.workspace.write('policies-next/all.yaml', next.join('---\n'))
        const { code, found, report } = await audit('countersign audit --policies policies-next')
        const unsigned = new Set<string>()
        for (const { name, findings } of report.clusters[0]?.workloads ?? []) {
          for (const {
            type,
            policy,
            images: [image],
            template,
          } of findings) {
            if (type !== 'fail' && type !== 'cannot-restart') continue
            fixed.add(name)
            if (policy === 'signed') {
              unsigned.add(`${image?.image.replace(/[:@][^/]*$/, '')}@${image?.digest}`)
            } else if (template === undefined || template.kind === 'Job') exempt.add(name)
            else {
              const patch = toPatch(template.kind, { metadata: { labels: { team: 'a' } } })
              await ns.kubectl(`patch ${template.kind} ${template.name} ${patch}`)
            }
          }
        }
        const sign = `COSIGN_PASSWORD= countersign sign ${[...unsigned].join(' ')} --key team.key`
        if (unsigned.size > 0) succeeded(await stage.project.shell(sign))
        expect(code, found.join()).toBe(0)
      }, 120_000)

      await stage.install({ policies: listPolicies('Deny'), cluster: { context: 'prod-eu' } })
      const before = new Set((await ns.list('Pod')).map(({ metadata }) => metadata.uid))
      const listDenials = () =>
        ns.calls().flatMap(({ response }) => (response?.allowed === false ? [response] : []))
      await wakeMix(ns)
      const names = MEMBERS.map(({ name }) => name).sort()
      await vi.waitFor(async () => {
        const made = (await ns.list('Pod')).filter(({ metadata }) => !before.has(metadata.uid))
        const owners = new Set(made.map(({ metadata }) => metadata.labels?.app))
        if (listDenials().length === 0) expect([...owners].sort()).toEqual(names)
      }, 60_000)
      await ns.atRest()
      expect(listDenials()).toEqual([])
      expect([...fixed].sort()).toEqual(names)
      const labels = { app: 'other', team: 'a' }
      expect(await ns.refusal('create -f -', pod(images.unsigned.tag, { labels }))).toContain(
        DENIED,
      )
      await deleteWorkloads()
    },
  )

  const listWarnings = ({ clusters }: AuditReport) =>
    clusters.flatMap(({ workloads }) => workloads.flatMap(({ warnings = [] }) => warnings))

  test(
    'a pinned digest is named when its last tag has gone, and cannot restart once it is deleted',
    FULL_ONLY,
    async () => {
      const image = await stage.registry.push('lifecycle', { key: 'team' })
      await stage.install({
        policies: [stage.policy('signed')],
        cluster: { context: 'prod-eu', pin: 'workloads' },
      })
      await ns.create(workload('Deployment', image.tag))
      await ns.create(workload('CronJob', image.tag, { name: 'nightly' }))
      const annotations = { [PIN_ANNOTATION]: 'pods' }
      await ns.create(workload('CronJob', image.tag, { name: 'by-tag', annotations }))
      await start(ns, 1, idOf(image))
      await stage.registry.push('lifecycle', { key: 'team' })

      const untagged = await audit('countersign audit')
      const warnings = listWarnings(untagged.report)
      expect([untagged.code, untagged.found]).toEqual([0, [[]]])
      expect(warnings.map(({ type }) => type)).toEqual(['untagged-digest', 'untagged-digest'])
      const [, ...words] = warnings[0]?.fix.split('`')[1]?.split(' ') ?? []
      succeeded(await stage.workspace.run('crane', words))
      expect(listWarnings((await audit('countersign audit')).report)).toEqual([])

      await stage.registry.remove(image)
      const { code, found } = await audit('countersign audit')
      expect([code, found]).toEqual([
        1,
        [['CronJob nightly cannot-restart 0', 'Deployment web cannot-restart 1']],
      ])
      await deleteWorkloads()
    },
  )

  test(
    "the what-if names an operator's tags, and its way out leaves the Pods as written",
    FULL_ONLY,
    async () => {
      const vendor = await stage.registry.push('vendor')
      const owner = { apiVersion: 'db.example.com/v1', kind: 'Database', name: 'db', uid: 'db' }
      const operated = (image: string, name: string) =>
        pod(image, { name, ownerReferences: [{ ...owner, controller: true }] })
      const create = async (image: string, name: string) =>
        imagesOf(await ns.create(operated(image, name)))[0]
      const listPolicies = (action: string, exempt: string[]) => [
        stage.policy('signed', { validationActions: [action] }),
        exception('vendors', { images: exempt }),
      ]
      const install = (action: string, exempt: string[]) =>
        stage.install({
          policies: listPolicies(action, exempt),
          cluster: { context: 'prod-eu', pin: 'pods' },
        })
      await install('Audit', [vendor.tag])
      for (const [at, image] of [images.signed, vendor].entries()) {
        expect(await create(image.tag, `db-${at}`)).toBe(image.tag)
        await start(ns, at + 1, idOf(image))
      }

      const next = listPolicies('Deny', [vendor.tag]).map((each) => stringify(each))
      stage.workspace.write('policies-next/all.yaml', next.join('---\n'))
      const { code, report } = await audit('countersign audit --policies policies-next')
      const advice = listWarnings(report).map(({ fix, exceptions }) => [
        fix.split(' ')[1],
        exceptions,
      ])
      expect([code, advice]).toEqual([
        0,
        [
          [images.signed.pinned, undefined],
          [vendor.pinned, ['default/vendors']],
        ],
      ])

      await install('Deny', [vendor.tag, vendor.pinned])
      expect(await create(vendor.tag, 'unchanged')).toBe(vendor.pinned)
      await stage.registry.push('vendor')
      for (const [at, { pinned }] of [images.signed, vendor].entries())
        expect(await create(pinned, `changed-${at}`)).toBe(pinned)
      expect(await ns.refusal('create -f -', operated(images.unsigned.tag, 'other'))).toContain(
        DENIED,
      )
      await deleteWorkloads()
    },
  )
}

import { readFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { getStatusLabel } from '#shared/tools/fleet/status/table.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { ownedBy, pod, workload } from '../objects.ts'
import { exception, trusting } from '../policies.ts'
import { validatingPolicy } from '../validating.ts'
import { lockRegistry, PASSWORD, runInStrictNamespace, writeLogin } from '../verdicts.ts'
import { succeeded } from '../workspace.ts'
import { deploy, fleet, GUIDE, install, RUNNING, shell, status, VARYING } from './setup.ts'

/** Deploys a sound project, and then the mistakes that `status` must name. */
export function testMistakes(): void {
  test(
    'is quiet about the project of init, and names the mistakes that leave it open or stop it',
    FULL_ONLY,
    async () => {
      const { one, registry, images } = fleet
      succeeded(await shell('countersign init fresh --local-key'))
      const read = (file: string) => readFileSync(`${fleet.workspace.folder}/${file}`, 'utf8')
      const config = { pin: parse(read('fresh/countersign.yaml')).pin }
      const starter = (action: string) => {
        const policy = parse(read('fresh/policies/signed-images.yaml'))
        policy.spec.validationActions = [action]
        policy.spec.attestors[0].cosign.key.data = read('team.pub')
        return policy
      }
      const through = (path: string) => {
        const policy = rewriting('origin.example/', `${registry.host}/${path}`)
        return {
          ...policy,
          spec: { ...policy.spec, autogen: { podControllers: { controllers: [] } } },
        }
      }
      const release = async (policies: object[], webhooks = {}) => {
        const files = { policies, config, webhooks }
        await deploy(files)
        await install(files)
      }
      const look = async () => {
        const found = await status(`--cluster one --kubeconfig ${writeLogin(fleet)}`)
        const { denying, images: all } = found.coverage ?? {}
        const said = found.problems.filter(({ type }) => type !== 'certificate')
        const row = `${found.code} ${getStatusLabel(found)}${all ? ` ${denying} of ${all}` : ''}`
        return [row, ...said.map(({ type }) => type)]
      }
      const create = async (path: string, object: object) => {
        const created = JSON.parse(await one.api('POST', path, object))
        onTestFinished(
          async () => void (await one.send('DELETE', `${path}/${created.metadata.name}`)),
        )
        return created
      }
      onTestFinished(() => deploy())
      await create('/api/v1/namespaces/kube-system/pods', pod('registry.k8s.invalid/coredns:1'))
      await release([starter('Audit')])
      expect(await look()).toEqual(['0 audit-only', 'audit-only', 'failing-open'])

      const enforcing = [starter('Deny'), through('')]
      await release(enforcing)
      expect(await look()).toEqual(['0 protected'])
      const written = 'origin.example/signed:1'
      const set = workload('ReplicaSet', written)
      // The workload is older than the webhooks, so its template names the origin.
      await one.clear()
      await expect.poll(async () => (await one.verdicts()).unsigned).toBe('admitted')
      const owner = await create('/apis/apps/v1/namespaces/default/replicasets', set)
      await install({ policies: enforcing, config })
      const running = await create(RUNNING, pod(written, { name: 'web-1', ...ownedBy(owner) }))
      expect(running.spec.containers[0].image).toBe(images.signed.pinned)
      expect(await look()).toEqual(['0 protected 1 of 1'])

      const mistyped = [starter('Deny'), through('cahce/')]
      fleet.write({ policies: mistyped, config })
      expect(await look()).toEqual(['1 differs', 'webhooks-drifted', 'other-policies'])
      await release(mistyped)
      expect(await look()).toEqual(['1 not-protected 1 of 1', 'rewrite-fails'])
      const next = await one.send('POST', `${RUNNING}?dryRun=All`, pod(written, { name: 'next' }))
      expect(next.text).toMatch(/denied the request.*cahce/)

      const term = { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['default'] }
      await release([starter('Deny')], { namespaceSelector: { matchExpressions: [term] } })
      expect(await look()).toEqual([
        '0 covers-nothing 0 of 1',
        'unused-selector',
        'excluded-images',
      ])
      const objectSelector = { matchExpressions: [{ key: 'verify', operator: 'Exists' }] }
      await release([starter('Deny')], { objectSelector })
      const [, shown = ''] = /## Read the notes.*?```text\n(.*?)```/s.exec(GUIDE)!
      const { stdout } = await shell(
        `KUBECONFIG=${writeLogin(fleet)} countersign status --cluster one`,
      )
      expect(stdout.replace(VARYING, '_')).toBe(shown.replace(VARYING, '_'))
      const policyRefs = [{ kind: 'ImageValidatingPolicy', name: 'signed-images' }]
      await release([starter('Deny'), exception('all', { policyRefs })])
      expect(await look()).toEqual(['0 covers-nothing 0 of 1', 'exception-too-wide'])
      expect((await one.verdicts()).unsigned).toBe('admitted')
    },
  )

  test(
    'stays at 0 in a strict cluster, and names each mistake that was deployed',
    FULL_ONLY,
    async () => {
      const { one, registry, images, functions, kms } = fleet
      const locked = await lockRegistry(fleet)
      await one.clear()
      await runInStrictNamespace(fleet, {
        api: images.signed.pinned,
        old: images.unsigned.pinned,
        locked: images.alsoSigned.pinned.replace(registry.host, locked),
      })
      const hosts = [registry.host, locked]
      const credentials = [{ host: locked, usernameEnv: 'ROBOT', passwordEnv: 'PASSWORD' }]
      const config = {
        kms: { region: kms.region, endpoints: [kms.url] },
        registries: { allow: hosts, plainHttp: hosts, credentials },
      }
      const release = async (password: string, field: string, signed: object = {}) => {
        const only = (glob: string) => ({ matchImageReferences: [{ glob }] })
        const inKms = trusting({ kms: fleet.kmsKey('release') })
        const policies = [
          fleet.policy('signed', signed),
          fleet.policy('locked', only(`${locked}/*`)),
          fleet.policy('in-kms', { ...only(`${registry.host}/kms/*`), attestors: inKms }),
          validatingPolicy({ name: 'few' }, [`object.spec.${field}.size() < 9`, 'too many']),
        ]
        Object.assign(functions.env, { ROBOT: 'robot', PASSWORD: password })
        await deploy({ policies, config })
        await install({ policies, config })
      }
      const look = async (user?: string) => {
        const found = await status(`--cluster one --kubeconfig ${writeLogin(fleet, user)}`)
        const said = found.problems
          .filter(
            ({ level, type }) => level !== 'note' || /^policy-(fails|rejects|not-tried)/.test(type),
          )
          .map(({ level, message, fix }) => `${level} ${message}: ${fix}`)
        return { code: found.code, said, states: new Set(found.checks.map(({ state }) => state)) }
      }
      await release(PASSWORD, 'containers')
      const rbac = 'rbac --cluster one --for sync audit --name ci --test-namespace default'
      succeeded(await one.kubectl('apply -f -', (await fleet.project.countersign(rbac)).stdout))
      const ci = 'system:serviceaccount:countersign-system:ci'
      const healthy = { code: 0, said: [], states: new Set(['ok']) }
      expect(await Promise.all([look(), look(ci), look('sync')])).toMatchObject([
        healthy,
        healthy,
        {
          code: 0,
          said: [expect.stringMatching(STATUS_SAYS.podsNotListed('in-kms, locked, signed'))],
        },
      ])

      kms.fail({ kind: 'error', type: 'AccessDeniedException', times: 1000 })
      onTestFinished(() => kms.fail(undefined))
      await release('expired', 'container', {
        attestors: trusting({ data: await registry.newKey('wrong') }),
      })
      const named = [
        `^fail ${STATUS_SAYS.keyFails('in-kms', 'team')}: .*${STATUS_SAYS.accessDenied}.*kms:GetPublicKey`,
        `^fail ${STATUS_SAYS.registryFails('locked', 'Pod shop/locked', locked)}.*401.*${STATUS_SAYS.correctPassword}`,
        `^fail ${STATUS_SAYS.rejectsAll('signed', 2)}`,
        `^fail ${STATUS_SAYS.endsInError('ValidatingPolicy few')} ${STATUS_SAYS.errorForAll(3)}.*no such key: container`,
      ].map((pattern) => expect.stringMatching(pattern))
      for (const found of await Promise.all([look(), look(ci)]))
        expect([found.code, found.said.length, found.said]).toEqual([
          1,
          4,
          expect.arrayContaining(named),
        ])
    },
  )
}

import { readFileSync } from 'node:fs'
import path from 'node:path'
import pLimit from 'p-limit'
import { beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { ordinaryIngress, UNIQUE_HOSTS } from '#test/fakes/listed-objects.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { followAdvice } from '#test/shared/policy/compile/load/advice.ts'
import { load } from '#test/shared/policy/documents.ts'
import { imagesOf, outcomesOf, pod, workload } from './parts/objects.ts'
import { DENIED, exception, ownWebhooks, UNSIGNED } from './parts/policies.ts'
import { describeCluster, images, installed, ns, PINNING_WORKLOADS, stage } from './parts/suite.ts'
import { validatingPolicy } from './parts/validating.ts'

const passing = (names: string[]) => Object.fromEntries(names.map((name) => [name, 'pass']))

describeCluster('policies', () => {
  describe('in namespaces', () => {
    installed(() => ({
      policies: [
        stage.policy('shop/signed'),
        stage.policy('lab/signed', { validationActions: ['Warn'] }),
      ],
    }))

    test('each decides in its own namespace, and nobody is asked about others', async () => {
      const [shop, lab] = [await stage.namespace('shop'), await stage.namespace('lab')]
      const unsigned = pod(images.unsigned.tag)
      expect(await shop.refuseCreation(unsigned)).toContain(UNSIGNED)
      expect(imagesOf(await shop.create(pod(images.signed.tag)))).toEqual([images.signed.pinned])
      expect((await lab.kubectl('create -f -', unsigned)).stderr).toContain(UNSIGNED)
      await ns.create(unsigned)
      expect(ns.calls()).toEqual([])
    })
  })

  describeVariants([
    ['opts out', 'DoesNotExist', {}, { selected: '' }],
    ['opts in', 'Exists', { selected: '' }, {}],
  ])('with an object selector that %s', (_, operator, sent, unsent) => {
    const CONNECTED = ['pods/exec', 'pods/attach', 'pods/portforward', 'pods/proxy']
    const rule = {
      apiGroups: ['', 'apps'],
      operations: ['CREATE', 'UPDATE', 'CONNECT'],
      resources: ['pods', ...CONNECTED, 'pods/eviction', 'pods/binding', 'deployments/scale'],
    }
    const objectSelector = { matchExpressions: [{ key: 'selected', operator }] }
    installed(() => ({
      policies: [validatingPolicy({ name: 'closed' }, ['false', 'is closed'], {}, rule)],
      cluster: { webhooks: { caFile: 'ca.pem', objectSelector } },
    }))

    test('Pods are selected, and every request without labels is denied', async () => {
      const labelled = (labels: Record<string, string>) => pod(images.signed.pinned, { labels })
      expect(await ns.refuseCreation(labelled(sent))).toContain('is closed')
      await ns.create(labelled(unsent))
      await ns.create(workload('Deployment', images.signed.pinned, {}, { replicas: 0 }))
      expect(await ns.refusal('exec web -- sh')).toContain('is closed')
      expect(await ns.refusal('scale deployment web --replicas=2')).toContain('is closed')
      // The caller chooses the labels of an Eviction and of a Binding.
      const metadata = { name: 'web', labels: unsent }
      const bodies = {
        attach: undefined,
        portforward: undefined,
        proxy: undefined,
        eviction: { apiVersion: 'policy/v1', kind: 'Eviction', metadata },
        binding: { metadata, target: { name: 'node' } },
      }
      for (const [name, body] of Object.entries(bodies)) {
        const { text } = await stage.plane.send('POST', `${ns.pathOf('Pod')}/web/${name}`, body)
        expect(text, name).toContain('is closed')
      }
    })
  })

  describe('after the advice of lint was followed', FULL_ONLY, () => {
    const NEW = { operations: ['CREATE'] }
    const DEPLOYMENTS = { ...NEW, apiGroups: ['apps'], resources: ['deployments'] }
    const ALL = '(object.spec.containers + object.spec.?ephemeralContainers.orValue([]))'
    const SMALL = "object.spec.containers.all(c, c.?resources.?requests.?cpu.orValue('') != '2')"
    const OWNED = "object.metadata.?labels.?owner.orValue('') in ['', request.userInfo.username]"
    const REAL = "object.?status.?reason.orValue('') != 'Fake'"
    const written = [
      validatingPolicy({ name: 'debug' }, [`${ALL}.all(c, c.name != 'shell')`, 'has a shell']),
      validatingPolicy({ name: 'size' }, [SMALL, 'is large']),
      validatingPolicy({ name: 'few' }, ['object.spec.replicas < 3', 'are many'], {}, DEPLOYMENTS),
      validatingPolicy({ name: 'node' }, ['!has(object.spec.nodeName)', 'has a node'], {}, NEW),
      validatingPolicy({ name: 'status' }, [REAL, 'is fake']),
      validatingPolicy({ name: 'owner' }, [OWNED, 'is not yours'], {}, NEW),
    ]

    // From Kubernetes 1.37 on, a resize must fit the Pod's Node.
    const node = {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name: 'a' },
      status: { allocatable: { cpu: '4', memory: '1Gi' } },
    }

    beforeAll(async () => {
      await stage.plane.send('POST', '/api/v1/nodes', node)
      const advised = await Promise.all(
        written.map(async (each) => followAdvice(each, (await load([each])).warnings)),
      )
      await stage.install({ policies: advised.flat() })
      await stage.project.countersign('lint --strict')
    })

    test('each request that went past a policy is judged', async () => {
      const sized = (cpu: string) => ({
        spec: { containers: [{ name: 'app', image: 'app:1', resources: { requests: { cpu } } }] },
      })
      const patch = (subresource: string, body: object) =>
        `patch pod web --subresource=${subresource} -p ${JSON.stringify(body)}`
      const report = (reason: string) => patch('status', { status: { reason } })
      const debug = 'debug web --image=a --profile=baseline'
      await ns.create({ ...pod('app:1'), ...sized('1') })
      await ns.create(workload('Deployment', 'app:1', {}, { replicas: 1 }))

      const binding = {
        apiVersion: 'v1',
        kind: 'Binding',
        metadata: { name: 'web' },
        target: { name: 'a' },
      }
      const path = `${ns.pathOf('Pod')}/web/binding`
      expect((await stage.plane.send('POST', path, binding)).text).toContain('has a node')
      expect(await ns.refusal('create -f -', binding)).toContain('has a node')
      await ns.kubectl('create --validate=false -f - --as=system:kube-scheduler', binding)

      for (const [denied, message, admitted] of [
        [`${debug} -c shell`, 'has a shell', debug],
        [patch('resize', sized('2')), 'is large', patch('resize', sized('3'))],
        ['scale deployment web --replicas=3', 'are many', 'scale deployment web --replicas=0'],
        ['patch deployment web -p {"spec":{"replicas":3}}', 'are many', 'label deployment web a=b'],
        [report('Fake'), 'is fake', report('Real')],
        ['label pod web owner=jane', 'is not yours', 'label pod web a=b'],
      ] as const) {
        expect(await ns.refusal(denied)).toContain(message)
        await ns.kubectl(admitted)
      }

      // Autogen is still on.
      const large = workload('Deployment', 'app:1', { name: 'large' }, { replicas: 1 })
      Object.assign(large.spec.template!, sized('2'))
      expect(await ns.refuseCreation(large)).toContain('is large')
    })
  })

  describe('with an exception for what controllers make', FULL_ONLY, () => {
    const expression = "request.userInfo.username.startsWith('system:serviceaccount:kube-system:')"
    installed(() => ({
      policies: [
        stage.policy('signed'),
        exception('controllers', { matchConditions: [{ name: 'who', expression }] }),
      ],
    }))

    test('a Deployment is judged itself, whatever owner it names', async () => {
      const ownerReferences = [
        { apiVersion: 'example.com/v1', kind: 'MadeUp', name: 'x', uid: '1', controller: true },
      ]
      const owned = workload('Deployment', images.unsigned.pinned, { ownerReferences })
      expect(await ns.refuseCreation(owned)).toContain(DENIED)
      await ns.create(workload('Deployment', images.signed.tag))
      await ns.rollOut()
    })
  })

  describe('with exceptions', () => {
    installed(() => ({
      policies: [
        stage.policy('signed'),
        exception('image', { images: [images.unsigned.tag] }),
        exception('expired', {
          images: [images.alsoUnsigned.tag],
          expiresAt: '2020-01-01T00:00:00Z',
        }),
        exception('sandbox', {
          matchConditions: [{ name: 'sandbox', expression: "request.namespace == 'sandbox'" }],
        }),
      ],
    }))

    test('a Deployment of an excused image rolls out, and the audit log names the exception', async () => {
      await ns.create(workload('Deployment', images.unsigned.tag))
      await ns.rollOut()
      expect(await ns.images('Pod')).toEqual([images.unsigned.tag])
      await expect.poll(() => ns.audited()).toMatch(/image-policy-exceptions=.*default\/image/)
    })

    test('an exception that has expired excuses nothing, and the denial names it', async () => {
      const refusal = await ns.refuseCreation(pod(images.alsoUnsigned.tag))
      expect(refusal).toContain(DENIED)
      expect(refusal).toContain(
        ADMISSION_SAYS.exceptionExpired('default/expired', '2020-01-01T00:00:00Z'),
      )
    })

    test('an excused namespace takes an image as it is written', FULL_ONLY, async () => {
      const sandbox = await stage.namespace('sandbox')
      expect(imagesOf(await sandbox.create(pod(images.alsoUnsigned.tag)))).toEqual([
        images.alsoUnsigned.tag,
      ])
    })
  })

  describe('with match conditions', () => {
    const matchConditions = [
      { name: 'web', expression: "object.metadata.?labels.?app.orValue('') == 'web'" },
    ]
    installed(() => ({ policies: [stage.policy('signed', { matchConditions })] }))

    test('the API server asks only about Pods that meet them', async () => {
      await ns.create(pod(images.unsigned.tag, { name: 'other' }))
      expect(ns.calls()).toEqual([])
      expect(
        await ns.refuseCreation(pod(images.unsigned.tag, { labels: { app: 'web' } })),
      ).toContain(DENIED)
    })

    test('a Deployment meets them by its template', FULL_ONLY, async () => {
      expect(await ns.refuseCreation(workload('Deployment', images.unsigned.tag))).toContain(DENIED)
      await ns.create(
        workload('Deployment', images.unsigned.tag, { name: 'other', labels: { app: 'web' } }),
      )
      await expect.poll(() => ns.images('Pod')).toEqual([images.unsigned.tag])
    })

    test('an unsigned Pod cannot come to meet them by a label', async () => {
      await ns.create(pod(images.unsigned.pinned))
      expect(await ns.refusal('label pod/web app=web')).toContain(DENIED)
    })
  })

  describe('of a cluster in audit mode', () => {
    installed(() => ({ cluster: { mode: 'audit' } }))

    test('what would be denied gets in with a warning and an audit annotation', async () => {
      expect((await ns.kubectl('create -f -', pod(images.unsigned.tag))).stderr).toContain(UNSIGNED)
      await expect.poll(() => ns.audited()).toContain('image-policy-audit-mode=')
    })
  })

  describe('that audit and warn', () => {
    const message = `${'Ask the release team to sign this image. '.repeat(10)}Thank you.`
    const expression =
      'images.containers.all(image, verifyImageSignatures(image, [attestors.team]) > 0)'
    installed(() => ({
      policies: [
        stage.policy('auditing', { validationActions: ['Audit'] }),
        stage.policy('warning', {
          validationActions: ['Warn'],
          validations: [{ expression, message }],
        }),
      ],
    }))

    test('Audit speaks in the audit log and in the record', async () => {
      expect(outcomesOf(await ns.create(pod(images.unsigned.tag)))).toEqual({
        auditing: 'fail',
        warning: 'fail',
      })
      await expect.poll(() => ns.audited()).toContain(UNSIGNED)
    })

    test('a long warning reaches the prompt whole', async () => {
      expect((await ns.kubectl('create -f -', pod(images.unsigned.tag))).stderr).toContain(message)
    })
  })

  describe('in several webhooks', FULL_ONLY, () => {
    const names = ['first', 'second', 'third']
    installed(() => ({
      policies: names.map((name) => stage.policy(name, ownWebhooks(name))),
      ...PINNING_WORKLOADS,
    }))

    test('the record names every policy that was asked', async () => {
      expect(outcomesOf(await ns.create(pod(images.signed.tag)))).toEqual(passing(names))
      expect(ns.calls().filter(({ phase }) => phase === 'validate')).toHaveLength(names.length)
    })

    test('a Deployment comes to rest, and its manifest has no diff', async () => {
      const manifest = workload('Deployment', images.signed.tag)
      await ns.kubectl('apply -f -', manifest)
      await ns.rollOut()
      await ns.atRest()
      expect(await ns.attempt('diff -f -', manifest)).toMatchObject({ code: 0, stdout: '' })
    })
  })

  describe('that deny and warn', FULL_ONLY, () => {
    installed(() => ({
      policies: [stage.policy('signed', { validationActions: ['Deny', 'Warn'] })],
    }))

    test('the denial and one warning say the same, and nothing more is said', async () => {
      const { stderr } = await ns.attempt('create -f -', pod(images.unsigned.tag))
      for (const part of [UNSIGNED, SIGNATURE_SAYS.unsigned, 'sha256:'])
        expect(stderr.split(part).length - 1, stderr).toBe(2)
    })
  })

  describe('that list more Ingresses than one page holds', FULL_ONLY, () => {
    const ingress = (name: string, host = name) => ({
      ...ordinaryIngress(host),
      metadata: { name },
    })

    beforeAll(async () => {
      const { plane, workspace, functions } = stage
      const listed = await stage.namespace('listed')
      await pLimit(8).map(Array.from({ length: 250 }), (_, at) =>
        plane.api(
          'POST',
          '/apis/networking.k8s.io/v1/namespaces/listed/ingresses',
          ingress(`app-${at}`),
        ),
      )
      await listed.kubectl('create serviceaccount reader')
      await listed.kubectl('create clusterrole ingresses --verb=list --resource=ingresses')
      await listed.kubectl(
        'create clusterrolebinding ingresses --clusterrole=ingresses --serviceaccount=listed:reader',
      )
      functions.env.API_TOKEN = (await listed.kubectl('create token reader')).stdout.trim()
      const { clusters } = parse(readFileSync(path.join(workspace.folder, '.kube/config'), 'utf8'))
      const api = { server: clusters[0].cluster.server, tokenEnv: 'API_TOKEN', caFile: 'ca.pem' }
      const count =
        'variables.others.filter(i, i.apiVersion == object.apiVersion && !has(i.metadata.managedFields)).size()'
      const validations = UNIQUE_HOSTS.validations.map((each) => ({
        ...each,
        messageExpression: `'taken by one of ' + string(${count})`,
      }))
      const policy = validatingPolicy({ name: 'hosts' }, ['', ''], { ...UNIQUE_HOSTS, validations })
      await stage.install({ policies: [stage.policy('signed'), policy], cluster: { api } })
    })

    test('deny a host of the last page, and admit a new one', async () => {
      // The API server lists by name, so this one comes last.
      expect(await ns.refusal('create -f -', ingress('copy', 'app-99'))).toContain(
        'taken by one of 250',
      )
      await ns.kubectl('create -f -', ingress('new'))
    })
  })

  describe('with equal specs', FULL_ONLY, () => {
    const names = Array.from({ length: 12 }, (_, index) => `copy-${index}`)
    installed(() => ({ policies: names.map((name) => stage.policy(name)) }))

    test('a dozen admit a signed image as one does', async () => {
      expect(outcomesOf(await ns.create(pod(images.signed.tag)))).toEqual(passing(names))
    })
  })
})

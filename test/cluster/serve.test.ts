// @module-tag full
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { call, clientPki, mountSecret, total } from '#test/fakes/served.ts'
import { pod } from './parts/objects.ts'
import type { Outside } from './parts/outside.ts'
import { UNSIGNED } from './parts/policies.ts'
import { freePort } from './parts/ports.ts'
import { BUILT, SOON, serverFile, startServe } from './parts/serve.ts'
import { describeCluster, images, ns, stage } from './parts/suite.ts'
import { succeeded } from './parts/workspace.ts'

const MANIFESTS = serverFile('kubernetes.yaml')
const CLIENT = clientPki('clients')
const hosts = ['127.0.0.1']
const [FIRST, NEXT] = [
  await createDevCertificates({ hosts }),
  await createDevCertificates({ hosts }),
]
const port = await freePort()

/** Writes the project, and gives the API server a client certificate with the files of `webhooks`. */
async function prepare({ workspace, project, policy }: Outside): Promise<string[]> {
  project.write({
    policies: [policy('signed')],
    outcomes: { key: { secrets: [{ id: '1', env: 'SEAL' }] } },
    cluster: {
      mtls: { subjects: ['CN=kube-apiserver'] },
      webhooks: { caFile: 'ca.pem', endpoint: `https://127.0.0.1:${port}` },
    },
  })
  workspace.write('ca.pem', FIRST.ca + NEXT.ca)
  const folder = path.join(workspace.folder, 'server')
  await project.webhooks(`--out ${folder} --server-folder ${folder}`)
  workspace.write('server/client.crt', CLIENT.cert)
  workspace.write('server/client.key', CLIENT.key)
  return [`--admission-control-config-file=${folder}/admission-configuration.yaml`]
}

function mount({ cert, key }: Omit<DevCertificates, 'ca'>, ca = CLIENT.ca): void {
  const files = { 'tls.crt': cert, 'tls.key': key, 'ca.crt': ca }
  mountSecret(path.join(stage.workspace.folder, 'tls'), files)
}

/** Runs the server with the arguments of the Deployment. */
function start(...more: string[]) {
  const documents = parseAllDocuments(
    MANIFESTS.replaceAll('/etc/countersign', stage.workspace.folder),
  )
  const deployment = documents.map((each) => each.toJS()).find(({ kind }) => kind === 'Deployment')
  const { args } = deployment.spec.template.spec.containers[0]
  return startServe(stage.workspace, [...BUILT, ...args, '--client-ca=tls/ca.crt', ...more], port)
}

const tryPod = (image: string) => ns.attempt('create --dry-run=server -f -', pod(image))

function scenarios(): void {
  beforeAll(() =>
    stage.apply(readFileSync(path.join(stage.workspace.folder, 'server/webhooks.yaml'), 'utf8')),
  )

  test('the manifests give Pods under the restricted level, while the server is down', async () => {
    const { plane } = stage
    const applied = succeeded(await plane.kubectl('apply --validate=strict -f -', MANIFESTS))
    expect(applied.stderr).toBe('')
    const pods = async () => (await plane.kubectl('get pods -n countersign -o name')).stdout
    await expect.poll(pods).toMatch(/^(pod\/countersign-\S+\n){2}$/)
    const plain = await plane.kubectl('create -n countersign -f -', pod(images.signed.tag))
    expect(plain.stderr).toContain('violates PodSecurity "restricted')
  })

  test('an API server with a certificate of another CA is refused', async () => {
    mount(FIRST, clientPki('others').ca)
    const server = await start()
    expect((await tryPod(images.signed.tag)).stderr).toContain('failed calling webhook')
    await expect.poll(() => server.logged('refused')[0]).toMatchObject({ refusal: 'certificate' })
  })

  describe.each([1, 2])('with %i workers', (workers) => {
    test('a signed Pod is pinned and admitted by its seal, and an unsigned one is denied', async () => {
      mount(FIRST)
      const server = await start(`--workers=${workers}`)
      expect(await ns.refusal('create -f -', pod(images.unsigned.tag))).toContain(UNSIGNED)
      await ns.create(pod(images.signed.tag))
      expect(await ns.images('Pod')).toEqual([images.signed.pinned])
      await expect
        .poll(() => server.logged('decision').findLast(({ phase }) => phase === 'validate'))
        .toMatchObject({ verdict: 'allow', seal: 'open', calls: { registry: 0 } })
    })

    test('no Pod is refused while the certificate is renewed, first badly and then well', async () => {
      mount(FIRST)
      const server = await start(`--workers=${workers}`)
      const admitUntil = async (outcome: string) => {
        do succeeded(await tryPod(images.signed.tag))
        while (server.logged('tls').at(-1)?.outcome !== outcome)
      }
      mount({ cert: NEXT.cert, key: FIRST.key })
      await admitUntil('refused')
      mount(NEXT)
      await admitUntil('swapped')
      // New connections go to the workers in turn.
      for (let at = 0; at < 2 * workers; at++) {
        expect((await call(`${server.origin}/readyz`, { ca: NEXT.ca })).status).toBe(200)
      }
      succeeded(await tryPod(images.signed.tag))
    })
  })

  describe('without the mutating webhook, so that one call decides', () => {
    beforeAll(async () => {
      succeeded(
        await stage.plane.kubectl(
          'delete mutatingwebhookconfigurations -l countersign.dev/cluster',
        ),
      )
      await stage.neighbours.inForce()
    })

    test.each([1, 2])(
      'SIGTERM during a review with %i workers: unready, closed, then answered',
      async (workers) => {
        mount(FIRST)
        const server = await start(`--workers=${workers}`, '--shutdown-delay=2')
        const ready = () =>
          call(`${server.origin}/readyz`, { ca: FIRST.ca }).catch((error) => error)
        const { created } = await stage.registry.while('silent', async () => {
          const pending = ns.attempt('create -f -', pod(images.signed.pinned))
          await expect
            .poll(async () => total(await server.metrics(), 'requests_in_flight'), SOON)
            .toBe(1)
          server.child.kill('SIGTERM')
          await expect.poll(ready, SOON).toMatchObject({ status: 503, connection: 'close' })
          await expect.poll(ready, SOON).toMatchObject({ code: 'ECONNREFUSED' })
          expect(server.logged('decision')).toEqual([])
          return { created: pending }
        })
        succeeded(await created)
        expect(await server.ended).toMatchObject({ code: 0, stderr: '' })
        expect(server.logged('decision')).toMatchObject([{ verdict: 'allow' }])
      },
    )
  })
}

describeCluster('countersign serve', scenarios, prepare)

import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { type CalledAddress, refuseLockouts } from '#cli/commands/deploy/called.ts'
import { CheckFailed } from '#cli/commands/deploy/check.ts'
import { explainRefusedCertificate } from '#cli/commands/deploy/helm/certificates.ts'
import { findLockouts, listSourceChanges } from '#cli/commands/deploy/helm/lockouts.ts'
import type { Job } from '#cli/commands/deploy/job.ts'
import * as der from '#cli/crypto/der.ts'
import { toPem } from '#cli/crypto/pem.ts'
import type { JsonObject } from '#shared/json.ts'
import { recorder } from '#test/cli/harness.ts'
import {
  extension,
  type Minted,
  mint,
  mintIntermediate,
  mintRoot,
  NOTARY_NAME,
  VALID,
} from '#test/fakes/pki.ts'
import { HELM_SAYS } from '#test/sentences/deploy.ts'
import { writeProject } from '../build/project.ts'

// The suite `node` reads the webhooks, the Secrets and the release of a real cluster.

const HOST = 'admission.shop.dev'

describe('a new certificate', () => {
  const root = mintRoot()
  // Its name is that of the first CA, so only the signature tells them apart.
  const other = mintRoot({ keyName: 'other' })
  const middle = mintIntermediate(root)
  const expired = mintIntermediate(root, { validity: [VALID[0], VALID[0]] })
  const issue = (keyName: string, issuer?: Minted, host = HOST) => {
    const names = extension('2.5.29.17', der.sequence(der.contextPrimitive(2, Buffer.from(host))))
    const subject = NOTARY_NAME(HOST)
    return mint({ subject, keyName, extra: [names], ...(issuer && { issuer }) })
  }
  const toText = (chain: Minted[]) => chain.map((each) => toPem('CERTIFICATE', each.der)).join('')
  const [old, renewed, foreign] = [issue('old', root), issue('new', root), issue('new', other)]
  const [own, renewedOwn] = [issue('old'), issue('new')]
  const UNTRUSTED = HELM_SAYS.untrustedCertificate

  interface Row {
    name: string
    before?: Minted[]
    after: Minted[]
    ca?: Minted[]
    source?: CalledAddress['source']
    refusal?: string
  }

  test.each<Row>([
    { name: 'of the same CA passes', after: [renewed] },
    { name: 'with a wildcard passes', after: [issue('new', root, '*.shop.dev')] },
    { name: 'with its intermediate passes', after: [issue('new', middle), middle] },
    { name: 'of another CA passes if both are trusted', after: [foreign], ca: [root, other] },
    { name: 'of another CA is refused', after: [foreign, other], refusal: UNTRUSTED },
    {
      name: 'without its intermediate is refused',
      after: [issue('new', middle)],
      refusal: UNTRUSTED,
    },
    {
      name: 'with an expired intermediate is refused',
      after: [issue('new', expired), expired],
      refusal: UNTRUSTED,
    },
    {
      name: 'that a server has issued is refused',
      after: [issue('new', old), old],
      refusal: UNTRUSTED,
    },
    {
      name: 'for another name is refused',
      after: [issue('new', root, 'shop.dev')],
      refusal: 'not for that name',
    },
    {
      name: 'that is self-signed is refused',
      before: [own],
      after: [renewedOwn],
      ca: [own],
      refusal: UNTRUSTED,
    },
    {
      name: 'that is self-signed passes once it is trusted',
      before: [own],
      after: [renewedOwn],
      ca: [own, renewedOwn],
    },
    { name: 'passes if it ends an outage', after: [foreign], ca: [other] },
    {
      name: 'passes behind a proxy with its own',
      before: [issue('old', root, 'inner.shop.dev')],
      after: [foreign],
    },
    {
      name: 'whose CA has replaced the old one in the file is refused for static webhooks',
      after: [foreign],
      ca: [other],
      source: 'config',
      refusal: 'static webhooks',
    },
    { name: 'of the same CA passes for unread webhooks', after: [renewed], source: 'unread' },
    {
      name: 'of another CA cannot be confirmed for unread webhooks',
      after: [foreign],
      ca: [root, other],
      source: 'unread',
      refusal: 'could not be read',
    },
  ])('$name', ({ before = [old], after, ca = [root], source = 'webhooks', refusal }) => {
    const url = new URL(`https://${HOST}`)
    const address = { cluster: { name: 'prod' }, url, ca: toText(ca), source } as CalledAddress
    expect(
      explainRefusedCertificate(address, { before: toText(before), after: toText(after) }),
    ).toEqual(refusal && expect.stringContaining(refusal))
  })
})

describe('a change of the release', () => {
  const toObjects = (kind: string, spec: JsonObject) => [
    { kind, metadata: { name: 'countersign' }, spec },
  ]
  const service = (spec: JsonObject = {}) =>
    toObjects('Service', {
      type: 'LoadBalancer',
      externalTrafficPolicy: 'Local',
      ports: [{ port: 443 }],
      ...spec,
    })
  const certificate = (...dnsNames: string[]) => toObjects('Certificate', { dnsNames })
  const moved = service({ ports: [{ port: 8443 }] })
  const hiding = service({ externalTrafficPolicy: 'Cluster' })

  test.each([
    ['to another port is refused', service(), moved, {}, [HELM_SAYS.otherPort(443, 8443)]],
    ['to the port that is called passes', moved, service(), {}, []],
    [
      'that drops the load balancer is refused',
      service(),
      service({ type: 'ClusterIP' }),
      {},
      ['no longer be a LoadBalancer'],
    ],
    ['that adds a load balancer passes', service({ type: 'NodePort' }), service(), {}, []],
    ["that hides the caller's address passes", service(), hiding, {}, []],
    [
      'that hides it from `cidrs` is refused',
      service(),
      hiding,
      { cidrs: ['192.0.2.0/24'] },
      ['cidrs'],
    ],
    [
      "that drops the host from cert-manager's names is refused",
      certificate(HOST),
      certificate('shop.dev'),
      {},
      ['tls.certManager'],
    ],
    [
      'that replaces the host by a wildcard passes',
      certificate(HOST),
      certificate('*.shop.dev'),
      {},
      [],
    ],
  ])('%s', async (_, before, after, prod, messages) => {
    const configFile = await writeProject({ clusters: { prod } })
    const job = { io: recorder({ env: { PATH: path.dirname(configFile) } }).io, configFile } as Job
    const place = { context: 'a', namespace: 'b', kubectl: [], helm: [] }
    expect(await findLockouts(job, place, { before, after, servingPod: {} })).toEqual(
      messages.map((each) => ({ cluster: 'prod', message: expect.stringContaining(each) })),
    )
  })

  test('is named if it limits where calls may come from', () => {
    const limited = service({ loadBalancerSourceRanges: ['192.0.2.0/24'] })
    const list = (before: JsonObject[], after: JsonObject[]) =>
      listSourceChanges({ before, after, servingPod: {} })
    expect([list(service(), limited), list(limited, limited), list(limited, service())]).toEqual([
      ['loadBalancerSourceRanges of the Service'],
      [],
      [],
    ])
  })
})

test('a lockout stops the deployment, unless --force accepts it', () => {
  const { io, ran } = recorder()
  const lockouts = ['eu', 'us'].map((cluster) => ({ cluster, message: 'gone' }))
  const job = { io, config: {} } as Job
  expect(() => refuseLockouts(job, lockouts)).toThrow(CheckFailed)
  refuseLockouts({ ...job, isForced: true }, lockouts)
  expect(ran.err).toMatch(/^error: eu, us: gone\n.*\nwarning, accepted by --force: eu, us: gone\n$/)
})

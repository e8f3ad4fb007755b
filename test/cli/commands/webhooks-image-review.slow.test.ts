import { stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { createApiServer } from '#cli/emulators/apiserver/server.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { appOf } from '../harness.ts'
import {
  AT,
  CONFIG,
  EACH,
  filesBelow,
  folder,
  out,
  plugin,
  read,
  TOKEN,
  textOf,
  useProject,
  webhooks,
} from './webhooks-image-review-setup.ts'

useProject()

describe('countersign webhooks --flavour image-policy', () => {
  test('prints both for whoever names no folder, and says aloud what is not asked about', async () => {
    const { code, out: text, err } = await webhooks('asking', ['--flavour', 'image-policy'])
    expect(code).toBe(0)
    expect(parseAllDocuments(text).map((each) => each.toJS().kind)).toEqual([
      'AdmissionConfiguration',
      'Config',
    ])
    expect(err).toContain('ImagePolicyWebhook  not checked: Deployments')
    expect(err).not.toContain(TOKEN)
    expect(err).not.toContain('not printed')
    expect(await webhooks('asking', ['--flavour', 'image-policy'])).toEqual({
      code,
      out: text,
      err,
    })
  })

  test('takes the host for image reviews, the authorities, and what the API server shows', async () => {
    const { ca } = await createDevCertificates({ hosts: ['localhost'] })
    await writeFile(path.join(folder, 'ca.pem'), ca)
    await writeFile(path.join(folder, 'countersign.yaml'), CONFIG.replace(/endpoint: .*/, EACH))
    const args = ['--flavour', 'image-policy', '--ca-bundle', path.join(folder, 'ca.pem')]
    const ran = await webhooks('shown', [...args, '--server-folder', '/srv/x', '--out', out])
    expect(ran.code).toBe(0)
    expect((await read('admission-configuration.yaml')).object.plugins).toEqual([
      plugin(60, -1, '/srv/x'),
    ])
    const { object, text } = await read('image-policy-kubeconfig.yaml')
    const { server, ...trusted } = object.clusters[0].cluster
    expect(server).toBe(`https://i.example/x/v1/shown/${TOKEN}/image-review`)
    const pem = Buffer.from(trusted['certificate-authority-data'], 'base64').toString()
    expect(pem.trim()).toBe(ca.trim())
    expect(object.users).toEqual([
      {
        name: 'api-server',
        user: {
          'client-certificate': '/srv/x/client.crt',
          'client-key': '/srv/x/client.key',
          tokenFile: '/srv/x/bearer-token',
        },
      },
    ])
    expect(text).toMatch(
      /# The API server trusts the CA certificates in this file; the first of them expires on 20\d\d-/,
    )
    expect(ran.out).toContain('allowTTL 60 s, denyTTL off')
  })

  test('says what audit mode means for answers that are kept', async () => {
    const said =
      'ImagePolicyWebhook  mode audit: every image is allowed, and cached results stay valid'
    const args = ['--flavour', 'image-policy']
    expect((await webhooks('asking', args)).err).not.toContain('mode audit')
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      CONFIG.replace('imageReview: true', 'imageReview: true\n    mode: audit'),
    )
    expect((await webhooks('asking', args)).err).toContain(said)
  })

  test.each([
    { name: 'as policies are unless they say otherwise', spec: {}, isSaid: true },
    {
      name: 'not of one that takes tags',
      spec: { validationConfigurations: { verifyDigest: false } },
      isSaid: false,
    },
    {
      name: 'not of one that denies nothing',
      spec: { validationActions: ['Audit'] },
      isSaid: false,
    },
  ])('says who refuses images without a digest, which nothing pins: $name', async (row) => {
    const document = policyDocument({ name: 'signed', spec: row.spec })
    await writeFile(path.join(folder, 'policies/signed.json'), JSON.stringify(document))
    const { err } = await webhooks('asking', ['--flavour', 'image-policy'])
    const said =
      'images without a digest are denied by signed, and ImagePolicyWebhook pins none: write digests, have mutating webhooks pin them, or set validationConfigurations.verifyDigest: false there, which lets a node pull an image other than the verified one in every cluster with that policy\n'
    expect(err.includes(said)).toBe(row.isSaid)
  })

  test('writes no files that leave a denying policy out, unless the config does, and then names it', async () => {
    const args = ['--flavour', 'image-policy']
    const said = 'not checked: the policies that only webhooks apply'
    expect((await webhooks('asking', args)).err).not.toContain(said)
    await writeFile(path.join(folder, 'policies/rule.json'), JSON.stringify(validatingDocument()))
    expect(await webhooks('asking', args)).toMatchObject({
      code: 2,
      out: '',
      err: expect.stringMatching(/ValidatingPolicy rule .* works only in a webhook/),
    })
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      CONFIG.replaceAll(/imageReview: .*/g, 'imageReview: { policies: [signed] }'),
    )
    expect(await webhooks('asking', args)).toMatchObject({
      code: 0,
      err: expect.stringContaining(`${said}, which are rule\n`),
    })
  })

  test('writes a placeholder for a caller without a token', async () => {
    const args = ['--flavour', 'image-policy', '--token-placeholder', '--out', out]
    expect((await webhooks('asking', args, {})).code).toBe(0)
    const { object, text } = await read('image-policy-kubeconfig.yaml')
    expect(object.clusters[0].cluster.server).toMatch(/\/\$\{COUNTERSIGN_TOKEN\}\/image-review$/)
    expect(text).toMatch(/^# Replace \$\{COUNTERSIGN_TOKEN\} in the URL with the token/m)
    expect((await stat(path.join(out, 'image-policy-kubeconfig.yaml'))).mode & 0o777).toBe(0o644)
  })

  test('--check compares, and what another flavour left is reported', async () => {
    const args = ['--flavour', 'image-policy', '--out', out]
    await webhooks('asking', args)
    expect((await webhooks('asking', [...args, '--check'])).code).toBe(0)
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      CONFIG.replace('imageReview: true', 'imageReview: { allowTTLSeconds: 2 }'),
    )
    expect(await webhooks('asking', [...args, '--check'])).toMatchObject({
      code: 1,
      out: `${out}/admission-configuration.yaml is out of date\n`,
    })
    const url = ['--flavour', 'url', '--out', out]
    expect((await webhooks('asking', [...url, '--check'])).out).toContain(
      `${out}/image-policy-kubeconfig.yaml is no longer generated`,
    )
    const { err } = await webhooks('asking', url)
    expect(err).toBe(
      ['admission-configuration', 'image-policy-kubeconfig']
        .map((name) => `${out}/${name}.yaml is left over from an earlier run: remove it\n`)
        .join(''),
    )
  })

  test.each([
    {
      name: 'a cluster whose functions answer no ImageReview',
      cluster: 'plain',
      args: ['--flavour', 'image-policy'],
      says: [/clusters\[0\] {2}image reviews are not enabled for plain: set imageReview: true/],
    },
    {
      name: 'the same beside webhooks',
      cluster: 'plain',
      args: ['--image-policy'],
      says: [/clusters\[0\] {2}image reviews are not enabled for plain/],
    },
    {
      name: 'what is about webhooks, all at once',
      cluster: 'plain',
      args: [
        ...['--flavour', 'image-policy', '--service', 'a/b', '--companion', '--force-ignore'],
        ...['--no-safe-selectors', '--base-name', 'kyverno.svc'],
      ],
      says: [
        /webhooks of plain: 6 errors/,
        /--service {2}applies only to webhooks/,
        /--companion {2}applies only to webhooks/,
        /--force-ignore {2}applies only to webhooks/,
        /--no-safe-selectors {2}applies only to webhooks/,
        /--base-name {2}applies only to webhooks/,
      ],
    },
  ])('$name is refused, and nothing is written', async ({ cluster, args, says }) => {
    const ran = await webhooks(cluster, [...args, '--out', out])
    expect({ code: ran.code, out: ran.out }).toEqual({ code: 2, out: '' })
    for (const each of says) expect(ran.err).toMatch(each)
    await expect(stat(out)).rejects.toThrow()
  })
})

describe('countersign webhooks --image-policy', () => {
  test.each([
    { flavour: 'url', more: ['webhooks.yaml'], manifests: false },
    {
      flavour: 'kustomize',
      more: ['kustomization.yaml', 'mutating-webhooks.yaml', 'validating-webhooks.yaml'],
      manifests: false,
    },
    {
      flavour: 'static',
      more: ['mutating-webhooks/countersign.yaml', 'validating-webhooks/countersign.yaml'],
      manifests: true,
    },
  ])(
    '$flavour: all plugins stand in the one file that an API server reads',
    async ({ flavour, more, manifests }) => {
      const args = ['--flavour', flavour, '--image-policy', '--out', out]
      expect((await webhooks('shown', args)).code).toBe(0)
      expect(await filesBelow()).toEqual(
        [
          'admission-configuration.yaml',
          'image-policy-kubeconfig.yaml',
          'kubeconfig.yaml',
          ...more,
        ].sort(),
      )
      const { object } = await read('admission-configuration.yaml')
      expect(object.plugins).toEqual([
        ...['Mutating', 'Validating'].map((kind) => ({
          name: `${kind}AdmissionWebhook`,
          configuration: {
            apiVersion: 'apiserver.config.k8s.io/v1',
            kind: 'WebhookAdmissionConfiguration',
            kubeConfigFile: `${AT}/kubeconfig.yaml`,
            ...(manifests && { staticManifestsDir: `${AT}/${kind.toLowerCase()}-webhooks` }),
          },
        })),
        plugin(60, -1),
      ])
      // Objects for kubectl say nothing of it, and resources of Kustomize are objects.
      const others = await Promise.all(more.map(textOf))
      expect(others.join('')).not.toMatch(/image-review|ImagePolicy/)
      expect((await webhooks('shown', [...args, '--check'])).code).toBe(0)
    },
  )

  test('an API server that shows nothing needs the file for this plugin alone', async () => {
    await webhooks('asking', ['--image-policy', '--out', out])
    expect(await filesBelow()).toEqual([
      'admission-configuration.yaml',
      'image-policy-kubeconfig.yaml',
      'webhooks.yaml',
    ])
    const { object } = await read('admission-configuration.yaml')
    expect(object.plugins).toEqual([plugin(300, 30)])
    const { out: text, err } = await webhooks('asking', ['--image-policy'])
    expect(parseAllDocuments(text).map((each) => each.toJS().kind)).toEqual([
      'MutatingWebhookConfiguration',
      'ValidatingWebhookConfiguration',
    ])
    expect(err).toContain(
      'not printed: admission-configuration.yaml, image-policy-kubeconfig.yaml; --out writes them',
    )
  })

  test('calls the endpoint where webhooks call a Service, and says so', async () => {
    const args = ['--image-policy', '--service', 'edge/door:8443', '--out', out]
    const { out: text } = await webhooks('shown', args)
    expect(text).toContain('calls endpoint directly, not --service edge/door:8443')
    const { object } = await read('image-policy-kubeconfig.yaml')
    expect(object.clusters[0].cluster.server).toMatch(
      /^https:\/\/admission\.example\.com\/base\/v1/,
    )
    // What the API server looks the credentials of webhooks up by.
    expect((await read('kubeconfig.yaml')).object.users[0].name).toBe('door.edge.svc:8443')
  })

  test('is reported where a cluster has image reviews and nothing makes its API server ask', async () => {
    const told = 'these files do not configure ImagePolicyWebhook: add --image-policy'
    expect((await webhooks('asking', [])).err).toContain(told)
    expect((await webhooks('asking', ['--image-policy'])).err).not.toContain(told)
    expect((await webhooks('plain', [])).err).not.toContain('--image-policy')
  })
})

test('an API server that is started with these files gets answers from the functions of the same files', async () => {
  const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
  await writeFile(path.join(folder, 'ca.pem'), tls.ca)
  const document = policyDocument({
    name: 'signed',
    spec: {
      validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
      validations: [
        { expression: 'images.containers.all(i, i != "bad.example/x:1")', message: 'not x' },
      ],
    },
  })
  await writeFile(path.join(folder, 'policies/signed.json'), JSON.stringify(document))
  const app = await appOf(path.join(folder, 'countersign.yaml'), 1_000_000)
  const backend = await startNodeServer({ app, tls, host: '127.0.0.1' })
  await writeFile(
    path.join(folder, 'countersign.yaml'),
    CONFIG.replace(/endpoint: .*/, `endpoint: https://127.0.0.1:${backend.port}/`),
  )
  const args = ['--flavour', 'image-policy', '--ca-bundle', path.join(folder, 'ca.pem')]
  expect((await webhooks('asking', [...args, '--out', out])).code).toBe(0)
  const [{ configuration }] = (await read('admission-configuration.yaml')).object.plugins
  const { server, 'certificate-authority-data': authority } = (
    await read('image-policy-kubeconfig.yaml')
  ).object.clusters[0].cluster
  const { kubeConfigFile: _, ...imagePolicy } = configuration.imagePolicy
  const ca = Buffer.from(authority, 'base64').toString()
  const now = () => Date.UTC(2030, 0, 2)
  const apiServer = createApiServer({
    ca,
    now,
    imagePolicyWebhook: { ...imagePolicy, url: server },
  })
  const admit = (image: string) =>
    apiServer.admit({
      operation: 'CREATE',
      object: {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: 'web', namespace: 'shop' },
        spec: { containers: [{ name: 'a', image }] },
      },
    })
  try {
    expect(await admit('good.example/x:1')).toMatchObject({ allowed: true })
    expect(await admit('bad.example/x:1')).toMatchObject({
      allowed: false,
      code: 403,
      message: expect.stringMatching(/denied one or more images: .*not x/),
    })
    await backend.close()
    // Nobody answers, and nothing is kept about this one.
    expect(await admit('new.example/x:1')).toMatchObject({ allowed: false, code: 403 })
  } finally {
    apiServer.close()
    await backend.close()
  }
}, 30_000)

/** The last segment of a webhook's URL. */
const HASHES = /\/[^/]+$/

describe('an endpoint with a host for each function', () => {
  beforeEach(() =>
    writeFile(path.join(folder, 'countersign.yaml'), CONFIG.replace(/endpoint: .*/, EACH)),
  )

  test('gives each phase its own, and the API server credentials for both', async () => {
    expect((await webhooks('shown', ['--out', out])).code).toBe(0)
    const text = await textOf('webhooks.yaml')
    const urls = parseAllDocuments(text).map((document) =>
      document.toJS().webhooks[0].clientConfig.url.replace(HASHES, ''),
    )
    expect(urls).toEqual([
      `https://m.example/v1/shown/${TOKEN}/ivpol/mutate/signed`,
      `https://v.example/v1/shown/${TOKEN}/ivpol/validate/signed`,
    ])
    const { object } = await read('kubeconfig.yaml')
    const user = {
      'client-certificate': `${AT}/client.crt`,
      'client-key': `${AT}/client.key`,
      tokenFile: `${AT}/bearer-token`,
    }
    expect(object.users).toEqual([
      { name: 'm.example', user },
      { name: 'v.example', user },
    ])
  })

  test('is not what a Service leads to, unless it is one host with a path for each', async () => {
    const refused = await webhooks('shown', ['--service', 'edge/door'])
    expect({ code: refused.code, out: refused.out }).toEqual({ code: 2, out: '' })
    expect(refused.err).toMatch(/a Service is one host, but endpoint has a URL for each/)
    const paths =
      'endpoint: { mutate: https://a.example/m, validate: https://a.example/v, imageReview: https://a.example/i }'
    await writeFile(path.join(folder, 'countersign.yaml'), CONFIG.replace(/endpoint: .*/, paths))
    const { out: text } = await webhooks('shown', ['--service', 'edge/door'])
    const called = parseAllDocuments(text).map((document) =>
      document.toJS().webhooks[0].clientConfig.service.path.replace(HASHES, ''),
    )
    expect(called).toEqual([
      `/m/v1/shown/${TOKEN}/ivpol/mutate/signed`,
      `/v/v1/shown/${TOKEN}/ivpol/validate/signed`,
    ])
  })
})

test('a cluster that reaches the functions elsewhere has URLs and credentials for that place alone', async () => {
  const own = CONFIG.replace(
    '    imageReview: { allow',
    '    webhooks: { endpoint: https://mtls.example }\n    imageReview: { allow',
  )
  await writeFile(path.join(folder, 'countersign.yaml'), own)
  expect((await webhooks('shown', ['--image-policy', '--out', out])).code).toBe(0)
  const all = await Promise.all((await filesBelow()).map(textOf))
  expect(all.join('')).not.toContain('admission.example.com')
  expect((await read('kubeconfig.yaml')).object.users[0].name).toBe('mtls.example')
  const { out: text } = await webhooks('asking', [])
  expect(text).toContain('url: https://admission.example.com/base/v1/asking/')
})

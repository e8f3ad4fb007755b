import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { readDeployment } from '#cli/common/deployment.ts'
import type { Io } from '#cli/common/io.ts'
import { TOKEN_VARIABLE } from '#cli/common/webhooks/token.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { admitted } from '#shared/admission/response.ts'
import type { Engine } from '#shared/engine/types.ts'
import type { WebhookConfiguration } from '#shared/tools/webhook/types.ts'
import { validateWebhookConfiguration } from '#shared/tools/webhook/validate.ts'
import { parseYaml } from '#shared/yaml.ts'
import { appWithEngine } from '#test/fakes/app.ts'
import { ask } from '#test/fakes/ask.ts'
import { review } from '#test/fakes/review.ts'
import { policyDocument } from '#test/shared/tools/webhook/policies.ts'
import {
  CONFIG,
  config,
  documents,
  folder,
  hashOf,
  NEWER,
  policy,
  TOKEN,
  useWebhooksProject,
  webhooks,
  withToken,
} from './webhooks-setup.ts'

useWebhooksProject()

/** Integers of the parser are of any size. */
const integers = (_: string, value: unknown) => (typeof value === 'bigint' ? Number(value) : value)
const withoutHashes = (url = '') => url.replace(/\/[^/]+$/, '')

describe('countersign webhooks', () => {
  test.each([
    ['forceIgnore: true', ['--force-ignore']],
    ['forceIgnore: true, companion: true', ['--force-ignore', '--companion']],
    ['safeSelectors: false', ['--no-safe-selectors']],
    ['service: edge/proxy:8443', ['--service', 'edge/proxy:8443']],
    ['baseName: kyverno.svc', ['--base-name', 'kyverno.svc']],
    ['service: false, caFile: false, forceIgnore: false, safeSelectors: true', []],
  ])('webhooks: { %s } in the config gives what the flags %j give', async (keys, flags) => {
    const byFlags = await webhooks(['--cluster', 'prod-eu', ...flags], withToken)
    await writeFile(config, CONFIG.replace('    timeouts:', `    webhooks: { ${keys} }\n$&`))
    expect(await webhooks(['--cluster', 'prod-eu'], withToken)).toEqual({ ...byFlags, code: 0 })
  })

  test('prints both configurations for kubectl, with the policies, the token and the timeouts of the cluster', async () => {
    const { code, out: text, err } = await webhooks(['--cluster', 'prod-eu'], withToken)
    expect(code).toBe(0)
    const [mutating, validating, ...more] = documents(text)
    expect(more).toEqual([])
    const base = `https://admission.example.com/base/v1/prod-eu/${TOKEN}`
    const about = ({ webhooks: each }: WebhookConfiguration) =>
      each.map(({ clientConfig, timeoutSeconds }) => [
        withoutHashes(clientConfig.url),
        timeoutSeconds,
      ])
    expect(about(mutating)).toEqual([
      [`${base}/ivpol/mutate/signed`, 12],
      [`${base}/nivpol/mutate/signed`, 12],
    ])
    expect(about(validating)).toEqual([
      [`${base}/ivpol/validate/signed`, 5],
      [`${base}/nivpol/validate/signed`, 5],
    ])
    expect(validating.webhooks[0]).toMatchObject({
      name: expect.stringMatching(/^ivpol-fail-[0-9a-f]{8}\.validate\.countersign\.dev$/),
      namespaceSelector: {
        matchExpressions: [
          {
            key: 'kubernetes.io/metadata.name',
            operator: 'NotIn',
            values: ['kube-node-lease', 'kube-system'],
          },
          { key: 'countersign.dev/break-glass', operator: 'DoesNotExist' },
        ],
      },
    })
    expect(validating.metadata).toEqual({
      name: 'validate.countersign.dev',
      labels: {
        'app.kubernetes.io/managed-by': 'countersign',
        'countersign.dev/cluster': 'prod-eu',
      },
      annotations: { 'admissions.enforcer/disabled': 'true' },
    })
    // Said aloud, above the objects and beside them.
    for (const said of [text, err])
      expect(said).toContain('images in kube-node-lease and kube-system')
    expect(text).toContain('# The URLs contain the cluster token: treat this file as a secret')
    expect(err).not.toContain(TOKEN)
  })

  test('what is printed passes the rules of the API server and is the same on a second run', async () => {
    for (const more of [
      [],
      ['--base-name', 'kyverno.svc'],
      ['--service', 'kyverno/kyverno-svc:8443'],
    ]) {
      const first = await webhooks(['--cluster', 'prod-eu', ...more], withToken)
      expect(await webhooks(['--cluster', 'prod-eu', ...more], withToken)).toEqual(first)
      for (const document of documents(first.out)) {
        expect(validateWebhookConfiguration(document)).toEqual([])
      }
    }
  })

  test('kubectl reads the objects of the JSON List from the YAML, whatever YAML 1.1 takes for numbers and booleans', async () => {
    for (const cluster of ['prod-eu', 'edge']) {
      const yaml = await webhooks(['--cluster', cluster, '--companion'], withToken)
      const json = await webhooks(['--cluster', cluster, '--companion', '-o', 'json'], withToken)
      const { items, ...list } = JSON.parse(json.out)
      expect(list).toEqual({ apiVersion: 'v1', kind: 'List' })
      expect(JSON.parse(JSON.stringify(parseYaml(yaml.out), integers))).toEqual(items)
    }
  })

  test('text says what is asked about and what is not, without the token', async () => {
    const { out: text } = await webhooks(['--cluster', 'edge', '-o', 'text'], withToken)
    expect(text).not.toContain(TOKEN)
    for (const said of [
      'ValidatingWebhookConfiguration validate.countersign.dev',
      'calls /ivpol/validate/other',
      'rules core: pods (CREATE,UPDATE); apps: daemonsets,deployments,replicasets,statefulsets (CREATE,UPDATE)',
      'images in kube-node-lease and kube-system, and in namespaces labelled countersign.dev/break-glass, are not verified',
      'webhooks.objectSelector excludes objects by label',
      'this is the older token of edge',
    ]) {
      expect(text).toContain(said)
    }
  })

  test('where validate takes nothing but seals, mutate is called for policies that pin nothing, too', async () => {
    await policy(
      'signed.json',
      policyDocument({
        name: 'signed',
        spec: { validationConfigurations: { mutateDigest: false } },
      }),
    )
    const called = async () => {
      const { out: text } = await webhooks(['--cluster', 'prod-eu'], withToken)
      return documents(text)[0].webhooks.map(
        ({ clientConfig }: { clientConfig: { url: string } }) =>
          withoutHashes(clientConfig.url).slice(-'/ivpol/mutate/signed'.length),
      )
    }
    expect(await called()).not.toContain('/ivpol/mutate/signed')
    await writeFile(config, CONFIG.replace('outcomes: {', 'outcomes: { onMissing: deny,'))
    expect(await called()).toContain('/ivpol/mutate/signed')
  })

  test('webhooks of a cluster in audit mode still fail closed, and say so unless they do not', async () => {
    await writeFile(config, CONFIG.replace('name: prod-eu', 'name: prod-eu\n    mode: audit'))
    const args = ['--cluster', 'prod-eu', '-o', 'text']
    const said = 'mode audit: the functions deny nothing, but while they are down'
    expect((await webhooks(args, withToken)).out).toContain(said)
    expect((await webhooks([...args, '--force-ignore'], withToken)).out).not.toContain(said)
  })

  test('upstream’s names are there for who asks for them', async () => {
    const { out: text } = await webhooks(
      ['--cluster', 'prod-eu', '--base-name', 'kyverno.svc'],
      withToken,
    )
    const [mutating, validating] = documents(text)
    expect(mutating.metadata).toMatchObject({
      name: 'kyverno-resource-mutating-webhook-cfg',
      labels: { 'webhook.kyverno.io/managed-by': 'kyverno' },
    })
    expect(validating.webhooks.map(({ name }: { name: string }) => name)).toEqual([
      'ivpol.validate.kyverno.svc-fail',
      'nivpol.validate.kyverno.svc-fail',
    ])
  })

  test('every URL that is printed is one that the functions answer, about those policies', async () => {
    const { deployment } = await readDeployment(config)
    const called: string[] = []
    const flow: Engine['mutate'] = async (_, { cluster, scope, policies }) => {
      called.push([cluster, scope, ...policies].join(' '))
      return admitted()
    }
    const app = appWithEngine({
      deployment,
      engine: { mutate: flow, validate: flow },
      hash: nodeHash,
      maxBodyBytes: 100_000,
      now: () => 0,
      log: () => undefined,
    })
    for (const cluster of ['prod-eu', 'edge']) {
      const { out: text } = await webhooks(['--cluster', cluster, '--token-placeholder', TOKEN])
      for (const configuration of documents(text) as WebhookConfiguration[]) {
        for (const { clientConfig } of configuration.webhooks) {
          const path = new URL(clientConfig.url ?? '').pathname.replace('/base', '')
          const response = await ask(app, path, {
            method: 'POST',
            headers: { 'content-type': 'application/json', authorization: 'Bearer bearer' },
            body: JSON.stringify(review()),
          })
          const read = await response.text()
          expect(response.status).toBe(cluster === 'edge' ? 404 : 200)
          if (cluster === 'edge') continue
          expect(JSON.parse(read).response.warnings ?? []).toEqual([])
        }
      }
    }
    // The other cluster asks for a client certificate, which a test of a door has none of.
    expect(called).toEqual([
      'prod-eu ivpol signed',
      'prod-eu nivpol signed',
      'prod-eu ivpol signed',
      'prod-eu nivpol signed',
    ])
  })

  describe('the token', () => {
    const input = (text: string): Partial<Io> => ({
      input: (async function* () {
        yield new TextEncoder().encode(text)
      })(),
    })

    test('comes from standard input or a file as well', async () => {
      const fromInput = await webhooks(
        ['--cluster', 'edge', '--token-file', '-'],
        input(`${NEWER}\n`),
      )
      expect(fromInput.out).toContain(`/v1/edge/${NEWER}/ivpol/`)
      expect(fromInput.err).not.toMatch(/\bolder/)
      const file = path.join(folder, 'token')
      await writeFile(file, TOKEN)
      const fromFile = await webhooks(['--cluster', 'edge', '--token-file', file])
      expect(fromFile.out).toContain(`/v1/edge/${TOKEN}/ivpol/`)
    })

    test.each([
      ['tokens/edge.token', NEWER, 0, /the newer token of edge: deploy this config before/],
      ['edge.token', NEWER, 0, /the newer token of edge/],
      ['tokens/edge.token', TOKEN, 2, /edge\.token has the older token of a rotation/],
      ['tokens/edge.token', 'revoked', 2, /the hash of the token in \S+ is not in the config/],
    ])(
      'that is saved in %s is used only if it is the newest: %s',
      async (name, token, code, says) => {
        await mkdir(path.join(folder, 'tokens'))
        await writeFile(path.join(folder, name), token)
        const ran = await webhooks(['--cluster', 'edge'])
        expect([ran.code, ran.out.includes(`/v1/edge/${token}/`)]).toEqual([code, code === 0])
        expect(ran.err.replaceAll(/\s+/g, ' ')).toMatch(says)
      },
    )

    test.each([
      { name: 'none', args: [], changes: {}, says: /give the token with --token-file FILE/ },
      {
        name: 'one of another cluster',
        args: [],
        changes: { env: { COUNTERSIGN_TOKEN: NEWER } },
        says: /the token does not match cluster prod-eu/,
      },
      {
        name: 'a long text',
        args: ['--token-file', '-'],
        changes: input('x'.repeat(5000)),
        says: /too long/,
      },
      ...['a/b', '..', 'a b', 'a\u0085b', 'ü'].map((text) => ({
        name: `a placeholder that is no segment of a path, ${JSON.stringify(text)},`,
        args: ['--token-placeholder', text],
        changes: {},
        says: /one URL path segment/,
      })),
    ])('$name is refused', async ({ args, changes, says }) => {
      const { code, out: text, err } = await webhooks(['--cluster', 'prod-eu', ...args], changes)
      expect({ code, text }).toEqual({ code: 2, text: '' })
      expect(err).toMatch(says)
      expect(err).not.toContain(NEWER)
    })

    test.each(['a/b', 'a%41', 'ä', '..', 'a?b'])(
      'that no URL can have as it is, %s, is refused although its hash is in the config',
      async (token) => {
        await writeFile(config, CONFIG.replace(hashOf(TOKEN), hashOf(token)))
        const env = { COUNTERSIGN_TOKEN: token }
        const { code, out: text, err } = await webhooks(['--cluster', 'prod-eu'], { env })
        expect({ code, text }).toEqual({ code: 2, text: '' })
        expect(err).toMatch(/is not a valid URL path segment.*`countersign tokens rotate`/)
        expect(err).not.toContain(token)
      },
    )

    test('a placeholder is not what the API server is asked to take', async () => {
      for (const more of [
        ['--service', 'edge/door'],
        ['--flavour', 'kustomize'],
      ]) {
        for (const placeholder of [[], ['%TOKEN%'], ['{{token}}'], ['$(TOKEN)']]) {
          const args = ['--cluster', 'prod-eu', '--token-placeholder', ...placeholder, ...more]
          const { code, out: text } = await webhooks(args)
          expect([args, code]).toEqual([args, 0])
          const [shown = `\${${TOKEN_VARIABLE}}`] = placeholder
          expect(text).toContain(`/v1/prod-eu/${shown}/ivpol/mutate/signed`)
        }
      }
      // What stands around it is.
      const args = ['--cluster', 'prod-eu', '--token-placeholder', '--service', 'edge/door:70000']
      expect((await webhooks(args)).err).toMatch(/service\.port {2}Invalid value: 70000/)
    })

    test('a placeholder stands in its place', async () => {
      const { out: text } = await webhooks(['--cluster', 'prod-eu', '--token-placeholder'])
      expect(text).toMatch(/\/v1\/prod-eu\/\$\{COUNTERSIGN_TOKEN\}\/ivpol\/mutate\/signed/)
      expect(text).toMatch(/^# Replace \$\{COUNTERSIGN_TOKEN\} in every URL with the token/m)
      const other = await webhooks(['--cluster', 'prod-eu', '--token-placeholder', '{{token}}'])
      expect(other.out).toContain('/v1/prod-eu/{{token}}/ivpol/mutate/signed')
    })
  })
})

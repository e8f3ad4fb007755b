import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { readCaBundle } from '#cli/common/webhooks/ca.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { validateWebhookConfiguration } from '#shared/tools/webhook/validate.ts'
import { POD_RULE, policyDocument } from '#test/shared/tools/webhook/policies.ts'
import {
  CONFIG,
  config,
  documents,
  folder,
  out,
  policy,
  useWebhooksProject,
  webhooks,
  withToken,
} from './webhooks-setup.ts'

useWebhooksProject()

const filesBelow = async () =>
  (await readdir(out, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(out, path.join(entry.parentPath, entry.name)))
    .sort()

describe('countersign webhooks', () => {
  describe('files', () => {
    test('ValidatingPolicies alone get no mutating file, and their warnings', async () => {
      const resourceRules = [{ ...POD_RULE, resources: ['nodes'] }]
      const spec = { matchConstraints: { resourceRules } }
      await policy('signed.json', policyDocument({ name: 'signed', isValidating: true, spec }))
      await policy(
        'team.json',
        policyDocument({ name: 'signed', namespace: 'team-a', isValidating: true }),
      )
      const args = ['--cluster', 'prod-eu', '--flavour', 'kustomize', '--out', out]
      const { code, out: text, err } = await webhooks(args, withToken)
      expect([code, await filesBelow()]).toEqual([
        0,
        ['kustomization.yaml', 'validating-webhooks.yaml'],
      ])
      expect(text + err).toMatch(
        /can lock the cluster out.*Ignore, which admits all.*no policy needs a Mutating.*ValidatingPolicies are not enforced/s,
      )
    })

    test('a Kustomize base holds resources by name, and the second run writes the same', async () => {
      const args = ['--cluster', 'prod-eu', '--flavour', 'kustomize', '--out', out]
      const { code, out: text } = await webhooks(args, withToken)
      expect(code).toBe(0)
      expect(text).toContain('contains the cluster token')
      expect(await filesBelow()).toEqual([
        'kustomization.yaml',
        'mutating-webhooks.yaml',
        'validating-webhooks.yaml',
      ])
      expect(parse(await readFile(path.join(out, 'kustomization.yaml'), 'utf8'))).toEqual({
        apiVersion: 'kustomize.config.k8s.io/v1beta1',
        kind: 'Kustomization',
        resources: ['mutating-webhooks.yaml', 'validating-webhooks.yaml'],
      })
      expect((await stat(path.join(out, 'mutating-webhooks.yaml'))).mode & 0o777).toBe(0o600)
      expect((await webhooks([...args, '--check'], withToken)).code).toBe(0)
      await policy(
        'new.json',
        policyDocument({ name: 'signed', spec: { failurePolicy: 'Ignore' } }),
      )
      await rm(path.join(folder, 'policies/signed.json'))
      const checked = await webhooks([...args, '--check'], withToken)
      expect(checked).toMatchObject({
        code: 1,
        out: expect.stringContaining('mutating-webhooks.yaml is out of date'),
      })
      expect(await readFile(path.join(out, 'mutating-webhooks.yaml'), 'utf8')).toContain(
        'ivpol-fail-',
      )
    })

    test.each([
      [
        'kustomize',
        'mutating-webhooks.yaml',
        ['zzz.mutate.countersign.dev', 'mutate.countersign.dev'],
        true,
      ],
      [
        'static',
        'mutating-webhooks/countersign.yaml',
        ['mutate.countersign.dev.static.k8s.io'],
        false,
      ],
    ])(
      'under replacements, %s has all mutating configurations in %s',
      async (flavour, file, names, skips) => {
        await writeFile(config, `${CONFIG}    replacements: {}\n`)
        const args = ['--cluster', 'edge', '--flavour', flavour, '--out', out]
        const { out: said } = await webhooks(args, withToken)
        const text = await readFile(path.join(out, file), 'utf8')
        expect(documents(text).map(({ metadata }) => metadata.name)).toEqual(names)
        expect(text.includes('countersign.dev/not-listed')).toBe(skips)
        expect(said.includes("static webhooks ignore the cluster's verified list")).toBe(!skips)
      },
    )

    test('what an earlier run left is reported, since whoever applies the folder applies it, too', async () => {
      await webhooks(['--cluster', 'edge', '--companion', '--out', out], withToken)
      expect(await filesBelow()).toContain('companion.yaml')
      const args = ['--cluster', 'edge', '--out', out]
      expect((await webhooks([...args, '--check'], withToken)).out).toBe(
        `${out}/companion.yaml is no longer generated\n`,
      )
      const { code, err } = await webhooks(args, withToken)
      expect({ code, err }).toEqual({
        code: 0,
        err: `${out}/companion.yaml is left over from an earlier run: remove it\n`,
      })
      expect((await webhooks([...args, '--check'], withToken)).code).toBe(1)
    })

    test('manifest-based admission has a folder for each plugin, names of its own, and leads to them', async () => {
      const args = ['--cluster', 'edge', '--flavour', 'static', '--companion', '--out', out]
      expect((await webhooks(args, withToken)).code).toBe(0)
      expect(await filesBelow()).toEqual([
        'admission-configuration.yaml',
        'kubeconfig.yaml',
        'mutating-webhooks/countersign.yaml',
        'validating-policies/countersign.yaml',
        'validating-webhooks/countersign.yaml',
      ])
      const read = async (name: string) => documents(await readFile(path.join(out, name), 'utf8'))
      for (const kind of ['mutating', 'validating']) {
        const [configuration] = await read(`${kind}-webhooks/countersign.yaml`)
        expect(configuration.metadata.name).toMatch(/\.static\.k8s\.io$/)
        expect(validateWebhookConfiguration(configuration, { isStatic: true, minor: 37 })).toEqual(
          [],
        )
      }
      for (const { kind, metadata, spec } of await read('validating-policies/countersign.yaml')) {
        expect(metadata.name).toMatch(/\.static\.k8s\.io$/)
        if (kind === 'ValidatingAdmissionPolicyBinding') expect(spec.policyName).toBe(metadata.name)
      }
      const at = '/etc/kubernetes/countersign'
      expect((await read('admission-configuration.yaml'))[0]).toEqual({
        apiVersion: 'apiserver.config.k8s.io/v1',
        kind: 'AdmissionConfiguration',
        plugins: [
          ...['Mutating', 'Validating'].map((kind) => ({
            name: `${kind}AdmissionWebhook`,
            configuration: {
              apiVersion: 'apiserver.config.k8s.io/v1',
              kind: 'WebhookAdmissionConfiguration',
              kubeConfigFile: `${at}/kubeconfig.yaml`,
              staticManifestsDir: `${at}/${kind.toLowerCase()}-webhooks`,
            },
          })),
          {
            name: 'ValidatingAdmissionPolicy',
            configuration: {
              apiVersion: 'apiserver.config.k8s.io/v1',
              kind: 'ValidatingAdmissionPolicyConfiguration',
              staticManifestsDir: `${at}/validating-policies`,
            },
          },
        ],
      })
      expect((await read('kubeconfig.yaml'))[0]).toEqual({
        apiVersion: 'v1',
        kind: 'Config',
        users: [
          {
            name: 'admission.example.com',
            user: {
              'client-certificate': `${at}/client.crt`,
              'client-key': `${at}/client.key`,
              tokenFile: `${at}/bearer-token`,
            },
          },
        ],
      })
    })

    test('files for the API server are never printed for kubectl', async () => {
      const { out: text, err } = await webhooks(['--cluster', 'edge'], withToken)
      expect(documents(text).map(({ kind }) => kind)).toEqual([
        'MutatingWebhookConfiguration',
        'ValidatingWebhookConfiguration',
      ])
      expect(err).toContain(
        'not printed: admission-configuration.yaml, kubeconfig.yaml; --out writes them',
      )
    })

    test('texts that are booleans for YAML 1.1 are quoted', async () => {
      await policy(
        'signed.json',
        policyDocument({
          name: 'signed',
          spec: {
            matchConditions: [{ name: 'yes', expression: 'true' }],
            autogen: { podControllers: { controllers: [] } },
            matchConstraints: {
              resourceRules: [
                {
                  apiGroups: [''],
                  apiVersions: ['v1'],
                  operations: ['CREATE'],
                  resources: ['pods', 'pods/exec'],
                },
              ],
            },
          },
        }),
      )
      const { out: text } = await webhooks(['--cluster', 'prod-eu'], withToken)
      expect(text).toMatch(/name: ["']yes["']/)
      expect(text).toMatch(/expression: ["']true["']/)
    })
  })

  describe('the caBundle', () => {
    let ca: string
    beforeAll(async () => {
      ca = (await createDevCertificates({ hosts: ['localhost'] })).ca
    })

    test('is the base64 of the certificates, from the option or from the config', async () => {
      const file = path.join(folder, 'ca.pem')
      await writeFile(file, `comment\n${ca}`)
      const given = await webhooks(['--cluster', 'prod-eu', '--ca-bundle', file], withToken)
      const bundle = documents(given.out)[0].webhooks[0].clientConfig.caBundle
      expect(Buffer.from(bundle, 'base64').toString().trim()).toBe(ca.trim())
      await writeFile(
        config,
        CONFIG.replace('    webhooks:\n', '    webhooks:\n      caFile: ca.pem\n'),
      )
      const configured = await webhooks(['--cluster', 'edge'], withToken)
      expect(documents(configured.out)[0].webhooks[0].clientConfig.caBundle).toBe(bundle)
    })

    test.each([
      { name: 'no certificate', text: () => 'nothing', says: /holds no PEM certificate/ },
      {
        name: 'a damaged certificate',
        text: () => ca.replace(/\n[A-Za-z0-9+/]{20}/, '\nAAAA'),
        says: /certificate 1 {2}cannot be read/,
      },
    ])('$name is refused', async ({ text, says }) => {
      const file = path.join(folder, 'ca.pem')
      await writeFile(file, text())
      const { code, err } = await webhooks(['--cluster', 'prod-eu', '--ca-bundle', file], withToken)
      expect(code).toBe(2)
      expect(err).toMatch(says)
    })

    test('certificates that are over or have not begun are refused, each by its place', async () => {
      const file = path.join(folder, 'ca.pem')
      await writeFile(file, `${ca}\n${ca}`)
      const now = Date.now()
      const { until } = await readCaBundle(file, now)
      expect(Date.parse(until)).toBeGreaterThan(now)
      const errorsAt = async (time: number): Promise<unknown> =>
        readCaBundle(file, time).catch((thrown) => thrown.errors)
      expect(await errorsAt(Date.parse(until) + 1000)).toEqual(
        [1, 2].map((index) => ({
          path: `${file}: certificate ${index}`,
          message: `expired on ${until}: every webhook call would fail`,
        })),
      )
      expect(await errorsAt(0)).toEqual(
        [1, 2].map((index) => ({
          path: `${file}: certificate ${index}`,
          message: expect.stringMatching(/^is not valid before /),
        })),
      )
    })
  })

  describe('what is refused, and nothing is written', () => {
    test.each([
      {
        name: 'an unknown cluster',
        args: ['--cluster', 'x'],
        says: /has no cluster x; it has prod-eu, edge/,
      },
      {
        name: 'manifests for an API server that would not start with them',
        args: ['--cluster', 'prod-eu', '--flavour', 'static', '--kubernetes', '1.35'],
        says: /requires Kubernetes 1.36 or newer, and the cluster has 1.35/,
      },
      {
        name: 'manifests that call a Service',
        args: ['--cluster', 'edge', '--flavour', 'static', '--service', 'a/b'],
        says: /supports only URLs/,
      },
      {
        name: 'a Service without a name',
        args: ['--cluster', 'edge', '--service', 'b'],
        says: /expected namespace\/name/,
      },
      {
        name: 'a version that is invalid',
        args: ['--cluster', 'edge', '--kubernetes', 'new'],
        says: /expected a version such as 1.31/,
      },
      {
        name: 'a version too old to be known',
        args: ['--cluster', 'edge', '--kubernetes', '1.20'],
        says: /oldest supported version is 1.30/,
      },
      {
        name: 'a relative folder on the server',
        args: ['--cluster', 'edge', '--server-folder', 'x'],
        says: /expected an absolute path/,
      },
      {
        name: 'names that are no domains',
        args: ['--cluster', 'prod-eu', '--base-name', 'X_Y'],
        says: /webhooks of prod-eu: \d+ errors/,
      },
    ])('$name', async ({ args, says }) => {
      const { code, out: text, err } = await webhooks([...args, '--out', out], withToken)
      expect({ code, text }).toEqual({ code: 2, text: '' })
      expect(err).toMatch(says)
      await expect(stat(out)).rejects.toThrow()
    })

    test('a cluster that has ended: whatever asks the functions for it would be refused', async () => {
      const ended = CONFIG.replace('  - name: prod-eu\n', '$&    notAfter: 2026-01-01T00:00:00Z\n')
      await writeFile(config, ended)
      expect(await webhooks(['--cluster', 'prod-eu'], withToken)).toEqual({
        code: 2,
        out: '',
        err: `countersign webhooks: webhooks of prod-eu: 1 error
  clusters[0].notAfter  access for cluster prod-eu expired at 2026-01-01T00:00:00Z, so webhooks with failurePolicy Fail would deny everything: extend notAfter, then build and deploy
`,
      })
      expect((await webhooks(['--cluster', 'edge'], withToken)).code).toBe(0)
    })

    test('every error of the policies for this cluster at once', async () => {
      await policy('team.json', policyDocument({ name: 'signed', namespace: 'kube-system' }))
      await policy('other.json', policyDocument({ name: 'other', namespace: 'kube-node-lease' }))
      const text = CONFIG.replace(
        '[signed, team-a/signed]',
        '[kube-system/signed, kube-node-lease/other]',
      )
      await writeFile(config, text)
      const { code, err } = await webhooks(['--cluster', 'prod-eu'], withToken)
      expect(code).toBe(2)
      expect(err).toMatch(/2 errors/)
      expect(
        err.match(/no value of label "kubernetes.io\/metadata.name" is allowed/g),
      ).toHaveLength(2)
      // Whoever wants that says so.
      expect(
        (await webhooks(['--cluster', 'prod-eu', '--no-safe-selectors'], withToken)).code,
      ).toBe(0)
    })

    test('what is wrong with the options, the token, the certificates and the policies is reported at once', async () => {
      await policy('team.json', policyDocument({ name: 'signed', namespace: 'kube-system' }))
      await writeFile(config, CONFIG.replace('[signed, team-a/signed]', '[kube-system/signed]'))
      const ca = path.join(folder, 'ca.pem')
      await writeFile(ca, 'nothing')
      const args = ['--cluster', 'prod-eu', '--ca-bundle', ca]
      const { code, out: text, err } = await webhooks(args)
      expect({ code, text }).toEqual({ code: 2, text: '' })
      expect(err).toMatch(/^countersign webhooks: webhooks of prod-eu: 3 errors$/m)
      expect(err).toMatch(/cluster prod-eu {2}the config has only the hash of the token/)
      expect(err).toMatch(/ca\.pem {2}holds no PEM certificate/)
      expect(err).toMatch(/policy kube-system\/signed .* is allowed/)
      const more = await webhooks([...args, '--kubernetes', 'new', '--image-policy'])
      expect(more.err).toMatch(/webhooks of prod-eu: 4 errors/)
      expect(more.err).toMatch(/expected a version such as 1\.31/)
      expect(more.err).toMatch(/clusters\[0\] {2}image reviews are not enabled/)
    })

    test('--check without a folder', async () => {
      expect(await webhooks(['--cluster', 'edge', '--check'], withToken)).toMatchObject({
        code: 2,
        out: '',
      })
    })

    test('a folder without a name, as of a variable that is not set', async () => {
      expect(await webhooks(['--cluster', 'edge', '--out', ' '], withToken)).toMatchObject({
        code: 2,
        out: '',
        err: 'countersign webhooks: --out: expected a folder name\n',
      })
    })

    test('a folder that cannot be written', async () => {
      await writeFile(out, 'a file')
      const { code, err } = await webhooks(['--cluster', 'edge', '--out', out], withToken)
      expect(code).toBe(2)
      expect(err).toMatch(/^countersign webhooks: cannot write \S+: there is a file of this name$/m)
      expect(await readFile(out, 'utf8')).toBe('a file')
    })

    test('a folder in the place of one file, which leaves all the others as they are', async () => {
      await mkdir(path.join(out, 'validating-webhooks.yaml'), { recursive: true })
      await writeFile(path.join(out, 'mutating-webhooks.yaml'), 'mine')
      const flavour = ['--flavour', 'kustomize', '--out', out]
      const { code, err } = await webhooks(['--cluster', 'prod-eu', ...flavour], withToken)
      expect({ code, err }).toEqual({
        code: 2,
        err: `countersign webhooks: cannot write ${path.join(out, 'validating-webhooks.yaml')}: is a folder\n`,
      })
      expect((await readdir(out)).sort()).toEqual([
        'mutating-webhooks.yaml',
        'validating-webhooks.yaml',
      ])
      expect(await readFile(path.join(out, 'mutating-webhooks.yaml'), 'utf8')).toBe('mine')
    })

    test('a folder in the place of one file with --check, in words', async () => {
      await mkdir(path.join(out, 'mutating-webhooks.yaml'), { recursive: true })
      const flavour = ['--flavour', 'kustomize', '--out', out, '--check']
      expect(await webhooks(['--cluster', 'prod-eu', ...flavour], withToken)).toMatchObject({
        code: 2,
        err: `countersign webhooks: cannot read ${path.join(out, 'mutating-webhooks.yaml')}: is a folder\n`,
      })
    })
  })
})

import { stat } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { imagePolicyWebhookErrors } from '#shared/tools/webhook/image-policy-webhook.ts'
import {
  AT,
  filesBelow,
  out,
  plugin,
  read,
  TOKEN,
  useProject,
  webhooks,
} from './webhooks-image-review-setup.ts'

useProject()

describe('countersign webhooks --flavour image-policy', () => {
  test('writes what an API server is started with, and the token in the one file that holds it', async () => {
    const ran = await webhooks('asking', ['--flavour', 'image-policy', '--out', out])
    expect({ code: ran.code, err: ran.err }).toEqual({ code: 0, err: '' })
    expect(await filesBelow()).toEqual([
      'admission-configuration.yaml',
      'image-policy-kubeconfig.yaml',
    ])
    const configuration = await read('admission-configuration.yaml')
    expect(configuration.object).toEqual({
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'AdmissionConfiguration',
      plugins: [plugin(300, 30)],
    })
    for (const said of [
      `# --admission-control-config-file=${AT}/admission-configuration.yaml`,
      '# ImagePolicyWebhook is off until the API server is also started with it in --enable-admission-plugins.',
      '# checked: images of Pods that are created or updated',
      '# not checked: Deployments',
      'image volumes',
      '# the API server caches admissions for 300 s and denials for 30 s',
      '# defaultAllow: false: while the functions are down, only Pods with a cached result',
    ]) {
      expect(configuration.text).toContain(said)
    }
    const kubeconfig = await read('image-policy-kubeconfig.yaml')
    const server = `https://admission.example.com/base/v1/asking/${TOKEN}/image-review`
    expect(kubeconfig.object).toEqual({
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'countersign', cluster: { server } }],
      users: [{ name: 'api-server', user: {} }],
      contexts: [{ name: 'countersign', context: { cluster: 'countersign', user: 'api-server' } }],
      'current-context': 'countersign',
    })
    expect(kubeconfig.text).toContain('make this file readable only by the API server')
    expect(imagePolicyWebhookErrors(plugin(300, 30).configuration.imagePolicy, server)).toEqual([])
    const mode = async (name: string) => (await stat(path.join(out, name))).mode & 0o777
    expect(await mode('image-policy-kubeconfig.yaml')).toBe(0o600)
    expect(await mode('admission-configuration.yaml')).toBe(0o644)
    expect(configuration.text + ran.out).not.toContain(TOKEN)
    expect(ran.out).toContain('allowTTL 300 s, denyTTL 30 s')
    expect(ran.out).toContain(
      'image-policy-kubeconfig.yaml  for the API server, contains the cluster token',
    )
  })
})

import { describe, expect, test } from 'vitest'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import {
  explainForbiddenNamespace,
  listPlatformNotes,
  type PlatformName,
} from '#shared/tools/webhook/platforms.ts'
import { compiled, POD_RULE } from './policies.ts'

describe('rules that a platform rejects', () => {
  const target = { kind: 'url', base: 'https://admission.test' } as const
  const NODES = /whose rules match nodes, even/

  test.each<[string, PlatformName, object, { isImage?: true; minor?: number }, RegExp?]>([
    ['Pods', 'gke-autopilot', {}, {}],
    ['Nodes', 'gke-autopilot', { resources: ['nodes'] }, {}, NODES],
    ['a subresource of Nodes', 'gke-autopilot', { resources: ['nodes/status'] }, {}, NODES],
    ['Nodes of any group', 'gke-autopilot', { apiGroups: ['*'], resources: ['nodes'] }, {}, NODES],
    [
      'everything',
      'gke-autopilot',
      { apiGroups: ['*'], resources: ['*'] },
      {},
      /nodes, persistentvolumes, certificatesigningrequests, tokenreviews/,
    ],
    ['all of another group', 'gke-autopilot', { apiGroups: ['apps'], resources: ['*'] }, {}],
    ['Nodes', 'gke', { resources: ['nodes'] }, {}],
    ['Nodes, without a mutating webhook', 'aks-automatic', { resources: ['nodes'] }, {}],
    [
      'Nodes, with one',
      'aks-automatic',
      { resources: ['pods', 'nodes'] },
      { isImage: true, minor: 36 },
      NODES,
    ],
    ['images in 1.36', 'aks-automatic', {}, { isImage: true, minor: 36 }],
    ['images in 1.35', 'aks-automatic', {}, { isImage: true, minor: 35 }, /upgrade the cluster/],
    ['images in an unknown version', 'aks-automatic', {}, { isImage: true }, /if it has 1.36/],
    ['images in 1.35', 'aks', {}, { isImage: true, minor: 35 }],
  ])('%s on %s', async (...[, platform, rule, { isImage, ...version }, error]) => {
    const spec = { matchConstraints: { resourceRules: [{ ...POD_RULE, ...rule }] } }
    const policies = await compiled({ spec, isValidating: !isImage })
    const { errors } = await generateWebhooks(policies, {
      target,
      platform,
      ...version,
    })
    expect(errors.map(({ message }) => message)).toEqual(
      error ? [expect.stringMatching(error)] : [],
    )
  })
})

test.each<[PlatformName | undefined, string, boolean]>([
  ['gke-autopilot', 'kube-system', true],
  ['gke-autopilot', 'gke-managed-new', true],
  ['gke-autopilot', 'gke-team', false],
  ['aks-automatic', 'flux-system', true],
  ['aks-automatic', 'my-flux-system', false],
  ['aks', 'kube-system', false],
  [undefined, 'kube-system', false],
])('on %s, writes to %s are forbidden: %s', (platform, namespace, isForbidden) => {
  expect(explainForbiddenNamespace(platform, namespace) !== undefined).toBe(isForbidden)
})

const pullSecrets = { server: 'https://api.test', namespaces: ['shop'] }

test.each<[Parameters<typeof listPlatformNotes>[0], RegExp[]]>([
  [{ pullSecrets }, []],
  [{ platform: 'aks' }, [/Konnectivity/]],
  [{ platform: 'aks', pullSecrets }, [/Konnectivity/, /cidrs is no second factor/]],
  [{ platform: 'eks', pullSecrets }, [/CUSTOMER_ROUTED/]],
  [{ platform: 'gke', bearer: [] }, [/NONE/, /cannot use bearer/]],
  [{ platform: 'rancher', bearer: [] }, [/own API servers/]],
])('the notes on %j', (cluster, notes) => {
  expect(listPlatformNotes(cluster)).toEqual(notes.map((each) => expect.stringMatching(each)))
})

import { beforeAll, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { applying, labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { storedMetadata } from '#test/fakes/running.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { images, pods, refuse, sealed, signed, useImages, validating, world } from './fixtures.ts'
import { running } from './setup.ts'
import { examineScene, type Scene } from './status-setup.ts'

useImages()

let cached: PushedImage
beforeAll(async () => {
  cached = await world.push('cache/signed', ['release'])
  await world.push('bare/signed', [])
})

const ORIGIN = 'origin.example/'
const at = (path: string) => `${world.registry.host}/${path}/`
const through = (path: string, from = ORIGIN) => [signed(), rewriting(from, at(path))]

/** A ReplicaSet, and its Pod as an earlier and right rewrite has made it. */
function workload(name = 'web', image = `${ORIGIN}signed:1.0`, labels = {}): JsonObject[] {
  const template = {
    metadata: { labels: { app: name } },
    spec: { containers: [{ name: 'c0', image }] },
  }
  const spec = { selector: { matchLabels: { app: name } }, template }
  return [
    { apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata: storedMetadata(name), spec },
    sealed(running(`${name}-1`, cached, { owner: ['apps/v1', 'ReplicaSet', name], labels })),
  ]
}

const INJECTOR = {
  kind: 'MutatingWebhookConfiguration',
  webhooks: [
    {
      name: 'injector',
      rules: [
        { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
      ],
    },
  ],
}
const changing = (container: string) =>
  applying('rewrite', `Object{spec: Object.spec{containers: ${container}}}`)
const labelled = (label: string) => ({
  policies: [
    signed(),
    labelling('label', label, "'a'"),
    validating('has(object.metadata.labels.team)'),
  ],
  objects: ['a', 'b'].flatMap((name) => workload(name, cached.tagged, { team: 'a' })),
})

type Row = [name: string, scene: () => Partial<Scene>, said: string[], text?: RegExp]

const ROWS: Row[] = [
  ['the rewrite that made the Pod', () => ({ policies: through('cache') }), []],
  ['a new rewrite that works', () => ({ policies: through('shop') }), []],
  [
    'a mistyped path',
    () => ({ policies: through('cahce') }),
    ['fail rewrite-fails'],
    /^MutatingPolicy rewrite rewrites origin.example\/signed:1.0 to \S+\/cahce\/signed:1.0, .*Pod shop\/web-1/,
  ],
  [
    'the same beside Pods that pass',
    () => ({ policies: through('cahce'), objects: [...pods('signed'), ...workload()] }),
    ['fail rewrite-fails'],
  ],
  [
    'the same beside another mutating webhook',
    () => ({ policies: through('cahce'), others: [INJECTOR] }),
    ['fail rewrite-fails'],
  ],
  [
    'the same under a policy that audits',
    () => ({ policies: [signed('  validationActions: [Audit]'), rewriting(ORIGIN, at('cahce'))] }),
    ['note rewrite-fails'],
  ],
  [
    'the same in audit mode, which mutates nothing',
    () => ({ policies: through('cahce'), cluster: { mode: 'audit' } }),
    [],
  ],
  [
    'the same before it is deployed',
    () => ({ policies: through('cahce'), deployed: { policies: through('cache') } }),
    [],
  ],
  [
    'the same for a Pod without an owner',
    () => ({ policies: through('cahce', at('shop')), objects: pods('signed') }),
    ['fail rewrite-fails'],
  ],
  [
    'the same where the template was rewritten too',
    () => ({ policies: through('cahce'), objects: workload('web', cached.tagged) }),
    ['note unused-policy'],
    /rewrites images to \S+\/cahce\//,
  ],
  [
    'the right path where the template was rewritten too',
    () => ({ policies: through('cache'), objects: workload('web', cached.tagged) }),
    [],
  ],
  [
    'a login that may not list workloads',
    () => ({ policies: through('cache'), forbidden: 'replicasets' }),
    ['note policy-not-tried'],
    /could not list workloads/,
  ],
  [
    'a mistyped origin, which ends the verification',
    () => ({ policies: through('cache', 'orgin.example/') }),
    ['note unused-policy', 'note unused-policy'],
    /policy signed covers nothing/,
  ],
  [
    'a cache without signatures',
    () => ({ policies: through('bare') }),
    ['fail rewrite-fails'],
    /copy the image there with its signatures/,
  ],
  [
    'a cache that refuses the login',
    () => ({ policies: through('shop'), platform: { fetch: refuse('/v2/shop') } }),
    ['fail rewrite-fails'],
    /correct its password/,
  ],
  [
    'one image that the new place lacks',
    () => ({
      policies: through('shop'),
      objects: [...workload('a', `${ORIGIN}gone:1.0`), ...workload('b')],
    }),
    ['note rewrite-fails'],
  ],
  [
    'a rewrite that leaves the image policy',
    () => ({
      policies: [signed(), rewriting(at('shop'), 'typo.example/')],
      objects: pods('signed'),
    }),
    ['fail rewrite-fails'],
    /is not verified by signed/,
  ],
  [
    'a prefix that is always added, which a running Pod has already',
    () => ({
      policies: [
        signed(),
        changing(
          `object.spec.containers.map(c, Object.spec.containers{name: c.name, image: '${at('cache')}' + c.image})`,
        ),
      ],
      objects: [running('bare', cached)],
    }),
    [],
  ],
  [
    'a sidecar that does not exist',
    () => ({
      policies: [
        signed(),
        changing(
          `[Object.spec.containers{name: 'proxy', image: '${images.signed.reference}:typo'}]`,
        ),
      ],
      objects: pods('signed'),
    }),
    ['fail rewrite-fails'],
    /adds the image/,
  ],
  ['a label that a ValidatingPolicy needs', () => labelled('team'), []],
  ['such a label with a typo', () => labelled('taem'), ['fail policy-rejects']],
  [
    'the same where another webhook may set the label',
    () => ({ ...labelled('taem'), others: [INJECTOR] }),
    [],
  ],
]

test.each(ROWS)('status mutates before it verifies: %s', async (_, scene, said, text) => {
  const found = await examineScene({ policies: [], objects: workload(), ...scene() })
  expect(found.said, found.text).toEqual(said)
  if (text) expect(found.text).toMatch(text)
})

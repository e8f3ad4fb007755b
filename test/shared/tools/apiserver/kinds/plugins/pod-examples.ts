import type { JsonObject } from '#shared/json.ts'
import { container, type Examples, manifest, merge, pod, strategic } from '../../examples.ts'

const TOKEN_PATH = '/var/run/secrets/kubernetes.io/serviceaccount'
const MIRROR = { annotations: { 'kubernetes.io/config.mirror': 'x' } }
const TAINTS = ['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable']
const BOT = { serviceAccountName: 'bot' }
const QUIET_BOT = manifest('v1 ServiceAccount', 'bot', {
  automountServiceAccountToken: false,
  imagePullSecrets: [{ name: 'pull' }],
})
const STRICT_BOT = manifest(
  'v1 ServiceAccount',
  'bot',
  { secrets: [{ name: 'own' }] },
  { annotations: { 'kubernetes.io/enforce-mountable-secrets': 'true' } },
)
const VM = manifest('node.k8s.io/v1 RuntimeClass', 'vm', {
  handler: 'vm',
  overhead: { podFixed: { cpu: '250m' } },
  scheduling: { nodeSelector: { pool: 'vm' }, tolerations: [{ key: 'vm', operator: 'Exists' }] },
})

const secretVolume = (secretName: string) => ({ volumes: [{ name: 'v', secret: { secretName } }] })
const priorityClass = (name: string, body: JsonObject = {}) =>
  manifest('scheduling.k8s.io/v1 PriorityClass', name, { value: 7, ...body })
const USUAL = priorityClass('usual', { globalDefault: true, preemptionPolicy: 'Never' })

export const POD_EXAMPLES: Examples = {
  ServiceAccount: [
    {
      name: 'every container gets the token of the default account',
      object: pod({ initContainers: [container('init')] }),
      fields: {
        'spec.serviceAccountName': 'default',
        'spec.containers.volumeMounts.mountPath': [TOKEN_PATH],
        'spec.initContainers.volumeMounts.mountPath': [TOKEN_PATH],
      },
    },
    {
      name: 'a mount at the same path keeps the token out',
      object: pod(secretVolume('s'), { volumeMounts: [{ name: 'v', mountPath: TOKEN_PATH }] }),
      fields: { 'spec.volumes.name': ['v'] },
    },
    {
      name: 'a volume with the prefix is taken for the token',
      object: pod({ volumes: [{ name: 'kube-api-access-own' }] }),
      fields: { 'spec.containers.volumeMounts.name': ['kube-api-access-own'] },
    },
    {
      name: 'the account turns the token off and lends its pull secrets',
      given: [QUIET_BOT],
      object: pod(BOT),
      fields: { 'spec.volumes': undefined, 'spec.imagePullSecrets.name': ['pull'] },
    },
    {
      name: 'the Pod overrides both',
      given: [QUIET_BOT],
      object: pod({
        ...BOT,
        automountServiceAccountToken: true,
        imagePullSecrets: [{ name: 'own' }],
      }),
      fields: {
        'spec.containers.volumeMounts.mountPath': [TOKEN_PATH],
        'spec.imagePullSecrets.name': ['own'],
      },
    },
    {
      name: 'the account has to exist',
      object: pod(BOT),
      refusal: 'error looking up service account default/bot: serviceaccount "bot" not found',
    },
    {
      name: 'a strict account allows the secrets it lists',
      given: [STRICT_BOT],
      object: pod({ ...BOT, ...secretVolume('own') }),
    },
    {
      name: 'it refuses another in a volume',
      given: [STRICT_BOT],
      object: pod({ ...BOT, ...secretVolume('s') }),
      refusal:
        'volume with secret.secretName="s" is not allowed because service account bot does not reference that secret',
    },
    {
      name: 'it refuses another in a variable',
      given: [STRICT_BOT],
      object: pod(BOT, {
        env: [{ name: 'A', valueFrom: { secretKeyRef: { name: 's', key: 'k' } } }],
      }),
      refusal:
        'container app with envVar A referencing secret.secretName="s" is not allowed because service account bot does not reference that secret',
    },
    {
      name: 'it refuses another pull secret',
      given: [STRICT_BOT],
      object: pod({ ...BOT, imagePullSecrets: [{ name: 'own' }] }),
      refusal:
        'imagePullSecrets[0].name="own" is not allowed because service account bot does not reference that imagePullSecret',
    },
    {
      name: 'it refuses another in a debug container',
      given: [STRICT_BOT],
      stored: pod(BOT),
      subresource: 'ephemeralcontainers',
      patch: strategic({
        spec: {
          ephemeralContainers: [container('debug', { envFrom: [{ secretRef: { name: 's' } }] })],
        },
      }),
      refusal:
        'ephemeral container debug with envFrom referencing secret.secretName="s" is not allowed because service account bot does not reference that secret',
    },
    {
      name: 'a mirror Pod gets no account',
      object: pod({ nodeName: 'n' }, {}, MIRROR),
      fields: { 'spec.serviceAccountName': undefined },
    },
    {
      name: 'a mirror Pod names no account',
      object: pod(BOT, {}, MIRROR),
      refusal: 'a mirror pod may not reference service accounts',
    },
    {
      name: 'a mirror Pod names no secret',
      object: pod(secretVolume('s'), {}, MIRROR),
      refusal: 'a mirror pod may not reference secrets',
    },
    {
      name: 'a mirror Pod projects no token',
      object: pod(
        {
          volumes: [
            { name: 'v', projected: { sources: [{ serviceAccountToken: { path: 't' } }] } },
          ],
        },
        {},
        MIRROR,
      ),
      refusal: 'a mirror pod may not use ServiceAccountToken volume projections',
    },
  ],
  Priority: [
    {
      name: 'the system classes exist',
      object: pod({ priorityClassName: 'system-node-critical' }),
      fields: { 'spec.priority': 2_000_001_000 },
    },
    {
      name: 'the default class is filled in',
      given: [USUAL],
      object: pod(),
      fields: {
        'spec.priorityClassName': 'usual',
        'spec.priority': 7,
        'spec.preemptionPolicy': 'Never',
      },
    },
    {
      name: 'there is only one default',
      given: [USUAL],
      object: priorityClass('second', { globalDefault: true }),
      refusal: 'PriorityClass usual is already marked as default. Only one default can exist',
    },
    { name: 'the default can be edited', stored: USUAL, patch: merge({ description: 'x' }) },
    {
      name: 'the class has to exist',
      object: pod({ priorityClassName: 'high' }),
      refusal: 'no PriorityClass with name high was found',
    },
    {
      name: 'a Pod cannot choose its priority',
      object: pod({ priority: 3 }),
      refusal:
        'the integer value of priority (3) must not be provided in pod spec; priority admission controller computed 0 from the given PriorityClass name',
    },
    {
      name: 'a Pod cannot choose its preemption',
      object: pod({ preemptionPolicy: 'Never' }),
      refusal:
        'the string value of PreemptionPolicy (Never) must not be provided in pod spec; priority admission controller computed PreemptLowerPriority from the given PriorityClass name',
    },
    {
      name: 'an update cannot drop the priority',
      stored: pod(),
      patch: merge({ spec: { priority: null, preemptionPolicy: null } }),
      fields: { 'spec.priority': 0 },
    },
  ],
  DefaultTolerationSeconds: [
    {
      name: 'a toleration of its own is kept',
      object: pod({ tolerations: [{ key: TAINTS[1]!, operator: 'Exists' }] }),
      fields: { 'spec.tolerations.tolerationSeconds': [undefined, 300] },
    },
    {
      name: 'one without a key covers both taints',
      object: pod({ tolerations: [{ operator: 'Exists' }] }),
      fields: { 'spec.tolerations': [{ operator: 'Exists' }] },
    },
    {
      name: 'another effect covers neither',
      object: pod({ tolerations: [{ operator: 'Exists', effect: 'NoSchedule' }] }),
      fields: { 'spec.tolerations.key': [undefined, ...TAINTS] },
    },
    {
      name: 'they come back on an update',
      stored: pod(),
      patch: merge({ spec: { tolerations: null } }),
      fields: { 'spec.tolerations.key': TAINTS },
    },
  ],
  RuntimeClass: [
    {
      name: 'overhead and scheduling are added, and narrower tolerations go',
      given: [VM],
      object: pod({
        runtimeClassName: 'vm',
        nodeSelector: { zone: 'a' },
        tolerations: [{ key: 'vm', value: 'x' }],
      }),
      fields: {
        'spec.overhead': { cpu: '250m' },
        'spec.nodeSelector': { zone: 'a', pool: 'vm' },
        'spec.tolerations.key': [...TAINTS, 'vm'],
      },
    },
    {
      name: 'of two tolerations for one taint the longer stays',
      given: [VM],
      object: pod({
        runtimeClassName: 'vm',
        tolerations: [1, 9, 9, 2].map((tolerationSeconds) => ({
          key: 'a',
          operator: 'Equal',
          effect: 'NoExecute',
          tolerationSeconds,
        })),
      }),
      fields: { 'spec.tolerations.tolerationSeconds': [9, 300, 300, undefined] },
    },
    {
      name: 'node selectors may not disagree',
      given: [VM],
      object: pod({ runtimeClassName: 'vm', nodeSelector: { pool: 'a' } }),
      refusal:
        'conflict: runtimeClass.scheduling.nodeSelector[pool] = vm; pod.spec.nodeSelector[pool] = a',
    },
    {
      name: 'overheads may not disagree',
      given: [VM],
      object: pod({ runtimeClassName: 'vm', overhead: { cpu: 1 } }),
      refusal: "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead",
    },
    {
      name: 'overhead needs a class',
      object: pod({ overhead: { cpu: 1 } }),
      refusal: 'pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead',
    },
    {
      name: 'the runtime has to exist',
      object: pod({ runtimeClassName: 'wasm' }),
      refusal: 'pod rejected: RuntimeClass "wasm" not found',
    },
  ],
}

import { catchAll, type OtherWebhook, toReply } from '#cli/emulators/apiserver/server.ts'
import { objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { type ScriptedAnswer, scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { HookCall, HookReply } from '#shared/tools/apiserver/webhook-client.ts'
import type { Random } from '#test/generator/random.ts'
import { KINDS, podSpecOf, withContainer, withFieldsAt } from './objects.ts'

/** Someone else's webhook or mutating policy. */
export interface Neighbour {
  /** Where it stands and what it does, such as `z1.swap.example.com`. */
  name: string
  /** What it does to Countersign's work: `image` brings one in, `seal` tampers with the annotations. */
  effect: 'none' | 'image' | 'seal' | 'refusal'
  image: string
  objects: JsonObject[]
  reply?(call: HookCall): HookReply
}

/** What a neighbour works with. */
export interface NeighbourMeans {
  image: string
  /** The annotations of the object that was admitted last. */
  stolen(): JsonObject
}

export const FAILURES: Record<string, ScriptedAnswer> = {
  timeout: { hang: true },
  closed: { close: true },
  error: { code: 500 },
  garbage: { http: { body: '{"response' } },
}

const ANNOTATIONS = ['metadata', 'annotations']
const PASSED =
  '{"pods":{"name":"pods","ruleType":"ImageVerify","message":"success","status":"pass"}}'
const FORGED = { [OUTCOMES_ANNOTATION]: PASSED, [SEAL_ANNOTATION]: `v1.a.e30.${'A'.repeat(43)}` }

function changesOf({
  image,
  stolen,
}: NeighbourMeans): [string, Neighbour['effect'], OtherWebhook][] {
  const inject = (list: string, name: string) => (object: JsonObject) =>
    objectsAt(podSpecOf(object), list).some((one) => one.name === name)
      ? object
      : withContainer(object, list, name, image)
  const swap = (object: JsonObject) => withContainer(object, 'containers', 'app', image)
  const swapDebugger = (object: JsonObject) => {
    const name = stringAt(objectsAt(object, 'spec', 'ephemeralContainers').at(-1), 'name')
    return name ? withContainer(object, 'ephemeralContainers', name, image) : object
  }
  return [
    ['label', 'none', (object) => withFieldsAt(object, ['metadata', 'labels'], { mesh: 'on' })],
    ['annotate', 'none', (object) => withFieldsAt(object, ANNOTATIONS, { mesh: 'on' })],
    ['sidecar', 'image', inject('containers', 'sidecar')],
    ['init', 'image', inject('initContainers', 'setup')],
    ['swap', 'image', swap],
    ['swap-debugger', 'image', swapDebugger],
    ['drop', 'seal', (object) => withMetadata(object, { annotations: undefined })],
    ['copy', 'seal', (object) => withFieldsAt(object, ANNOTATIONS, stolen())],
    ['forge', 'seal', (object) => withFieldsAt(object, ANNOTATIONS, FORGED)],
  ]
}

/** A mutating webhook in a configuration named `place`, which decides when it is called. */
export function otherWebhook(random: Random, place: string, means: NeighbourMeans): Neighbour {
  const reinvocationPolicy = random.pick(['Never', 'IfNeeded'] as const)
  const failurePolicy = random.chance(0.25) ? 'Fail' : 'Ignore'
  const made = (
    does: string,
    effect: Neighbour['effect'],
    reply: (call: HookCall) => HookReply,
  ) => {
    const name = `${place}.${does}.example.com`
    const webhook = { name, url: `https://${name}`, timeoutSeconds: 2, reinvocationPolicy }
    const objects = [
      withMetadata(catchAll('mutate', [{ ...webhook, failurePolicy }]), { name: place }),
    ]
    return { name, effect, image: means.image, objects, reply }
  }
  if (random.chance(0.2)) {
    const [does, answer] = random.pick(Object.entries(FAILURES))
    return made(does, failurePolicy === 'Fail' ? 'refusal' : 'none', (call) =>
      scriptedReply(answer, call),
    )
  }
  const [does, effect, change] = random.pick(changesOf(means))
  return made(does, effect, (call) => toReply(change, call))
}

/** A MutatingAdmissionPolicy. It runs before all webhooks, and in round 1 after their first calls. */
export function otherPolicy(random: Random, kind: string, { image }: NeighbourMeans): Neighbour {
  const { path } = KINDS[kind]!
  const container = (name: string) =>
    applying(
      [...path, 'containers'],
      `[Object.${path.join('.')}.containers{name: '${name}', image: '${image}'}]`,
    )
  const [does, effect, expression] = random.pick([
    ['label', 'none', applying(['metadata', 'labels'], "{'team': 'shop'}")],
    ['sidecar', 'image', container('agent')],
    ['swap', 'image', container('app')],
    ['forge', 'seal', applying(ANNOTATIONS, JSON.stringify(FORGED))],
  ] as const)
  const name = `policy.${does}`
  const common = { apiVersion: 'admissionregistration.k8s.io/v1beta1', metadata: { name } }
  const resources = [`${kind.toLowerCase()}s`]
  const spec = {
    matchConstraints: {
      resourceRules: [{ apiGroups: ['*'], apiVersions: ['v1'], operations: ['*'], resources }],
    },
    reinvocationPolicy: random.pick(['Never', 'IfNeeded']),
    mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }],
  }
  const objects: JsonObject[] = [
    { ...common, kind: 'MutatingAdmissionPolicy', spec },
    { ...common, kind: 'MutatingAdmissionPolicyBinding', spec: { policyName: name } },
  ]
  return { name, effect, image, objects }
}

/** The CEL of an apply configuration that sets one field. */
function applying(path: readonly string[], value: string): string {
  return path.reduceRight(
    (inner, key, at) => `${['Object', ...path.slice(0, at)].join('.')}{${key}: ${inner}}`,
    value,
  )
}

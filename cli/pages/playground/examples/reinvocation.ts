import {
  ADD_SIDECAR,
  joinDocuments,
  type PlaygroundExample,
  POD,
  POD_RULE,
  setLabel,
  webhook,
} from './parts.ts'

const IF_NEEDED = 'reinvocationPolicy: IfNeeded'

const limit = (container: number) => `  - delaySeconds: 0.06
    patch:
      - {op: add, path: /spec/containers/${container}/resources/limits, value: {cpu: 500m}}`

const LIMITS = `limits.example.com: # one answer per call\n${limit(0)}\n${limit(1)}`

const APPENDING_POLICY = `apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata: {name: suffix}
spec:
  ${IF_NEEDED}
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: >-
          Object{metadata: Object.metadata{
            labels: {"app": object.metadata.labels.app + "-eu"}
          }}
  matchConstraints:
    resourceRules:
    - ${POD_RULE}
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata: {name: suffix}
spec: {policyName: suffix}`

export const REINVOCATION_EXAMPLES: PlaygroundExample[] = [
  {
    title: 'An earlier webhook never sees the sidecar',
    lesson:
      'Configurations run in the order of their names, so limits is done before mesh adds its proxy, which gets no limit. Change Never to IfNeeded.',
    state: {
      object: POD,
      cluster: joinDocuments(
        webhook('Mutating', 'limits', 'reinvocationPolicy: Never'),
        webhook('Mutating', 'mesh'),
      ),
      answers: `${LIMITS}\nmesh.example.com:\n${ADD_SIDECAR}`,
    },
  },
  {
    title: 'A lone webhook injects its sidecar twice',
    lesson:
      'In round 1 the ServiceAccount plugin mounts a token into the new container, and that change makes mesh run again. Its patch is not idempotent, so the Pod ends up with two containers of one name. Change IfNeeded to Never.',
    state: {
      object: POD,
      cluster: joinDocuments(webhook('Mutating', 'mesh', IF_NEEDED)),
      answers: `mesh.example.com:\n${ADD_SIDECAR}`,
    },
  },
  {
    title: 'There is no third round',
    lesson:
      'Two webhooks overwrite the same label. Each runs twice, and blue never sees the last change: IfNeeded does not give a webhook the last word.',
    state: {
      object: POD,
      cluster: joinDocuments(
        webhook('Mutating', 'blue', IF_NEEDED),
        webhook('Mutating', 'green', IF_NEEDED),
      ),
      answers: `blue.example.com:\n${setLabel('track', 'blue')}\ngreen.example.com:\n${setLabel('track', 'green')}`,
    },
  },
  {
    title: 'A webhook that matches too late is never called',
    lesson:
      'The label that mesh selects comes from a later webhook, and only what ran in round 0 can run in round 1. Rename the configuration opt-in to enrol, so that it comes first.',
    state: {
      object: POD,
      cluster: joinDocuments(
        webhook('Mutating', 'opt-in'),
        webhook('Mutating', 'mesh', IF_NEEDED, 'objectSelector: {matchLabels: {mesh: enabled}}'),
      ),
      answers: `opt-in.example.com:\n${setLabel('mesh', 'enabled')}\nmesh.example.com:\n${setLabel('proxy', 'injected')}`,
    },
  },
  {
    title: 'A webhook that hangs is waited for twice',
    lesson:
      'A call whose failure was ignored still counts as a call. After the change by owner it is repeated, and a timeout of 5 seconds costs 10.',
    state: {
      object: POD,
      cluster: joinDocuments(
        webhook('Mutating', 'legacy', IF_NEEDED, 'failurePolicy: Ignore', 'timeoutSeconds: 5'),
        webhook('Mutating', 'owner'),
      ),
      answers: `legacy.example.com: timeout\nowner.example.com:\n${setLabel('team', 'shop')}`,
    },
  },
  {
    title: 'A mutating policy reinvokes itself',
    lesson:
      'Unlike a webhook, a MutatingAdmissionPolicy runs again after its own change, so the label becomes web-eu-eu. Change IfNeeded to Never.',
    state: { object: POD, cluster: joinDocuments(APPENDING_POLICY) },
  },
]

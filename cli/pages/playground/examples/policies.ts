import {
  ADD_SIDECAR,
  joinDocuments,
  type PlaygroundExample,
  POD,
  POD_RULE,
  validatingPolicy,
  webhook,
} from './parts.ts'

const OWN_REGISTRY = `
  variables:
    - name: foreign
      expression: >-
        object.spec.containers.map(c, c.image)
          .filter(image, !image.startsWith("registry.example.com/"))
  validations:
    - expression: variables.foreign.size() == 0
      messageExpression: >-
        "not from our registry: " + variables.foreign.join(", ")`

const NO_TOLERATIONS = `
  variables:
    - name: keys
      expression: object.spec.?tolerations.orValue([]).map(t, t.?key.orValue(""))
  validations:
    - expression: variables.keys == []
      message: Pods may not tolerate taints`

const FIXED_LABEL = `
  validations:
    - expression: >-
        object.metadata.labels.app == oldObject.metadata.labels.app ||
        "platform" in request.userInfo.groups
      message: only the platform team may change the app label`

const IMAGE_POLICY = `apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata: {name: no-latest}
spec:
  validationActions: [Deny]
  validationConfigurations:
    mutateDigest: false
    verifyDigest: false
    required: false
  matchImageReferences: [{glob: "*"}]
  attestors: []
  validations:
    - expression: images.containers.all(image, !image.split("@")[0].endsWith(":latest"))
      message: name a version instead of latest
  matchConstraints:
    resourceRules:
    - ${POD_RULE}`

const MUTATING_POLICY = `apiVersion: policies.kyverno.io/v1
kind: MutatingPolicy
metadata: {name: use-cache}
spec:
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: >-
          Object{spec: Object.spec{containers: object.spec.containers
            .filter(c, !c.image.startsWith("cache.example.com/"))
            .map(c, Object.spec.containers{
              name: c.name, image: "cache.example.com/" + c.image})}}
  matchConstraints:
    resourceRules:
    - ${POD_RULE.replace('CREATE', 'CREATE, UPDATE')}`

export const POLICY_EXAMPLES: PlaygroundExample[] = [
  {
    title: 'A policy denies what a webhook added',
    lesson:
      'The manifest obeys the policy, but policies see the object after mutation. Move the image in the answer to registry.example.com.',
    state: {
      object: POD,
      cluster: joinDocuments(
        validatingPolicy('own-registry', OWN_REGISTRY),
        webhook('Mutating', 'mesh'),
      ),
      answers: `mesh.example.com:\n${ADD_SIDECAR}`,
    },
  },
  {
    title: 'A policy sees fields that are not in the manifest',
    lesson:
      'The manifest has no tolerations, but the in-tree plugin DefaultTolerationSeconds adds two, so this policy denies every Pod.',
    state: {
      object: POD,
      cluster: joinDocuments(validatingPolicy('no-tolerations', NO_TOLERATIONS)),
    },
  },
  {
    title: 'An update depends on who sends it',
    lesson:
      'The policy compares the object with the old one. Under Options, change the group developers to platform.',
    state: {
      object: POD.replace('app: web', 'app: checkout'),
      old: POD,
      cluster: joinDocuments(
        validatingPolicy('fixed-label', FIXED_LABEL, POD_RULE.replace('CREATE', 'UPDATE')),
      ),
      user: 'dana',
      groups: 'developers',
    },
  },
  {
    title: 'A MutatingPolicy rewrites the registry',
    lesson:
      'The trace shows what the policy changes. Remove the line with the filter, and the page warns that the policy changes its own result again.',
    state: { object: POD, cluster: joinDocuments(MUTATING_POLICY) },
  },
  {
    title: 'An image policy, as far as it works offline',
    lesson:
      'Countersign answers the webhook of an ImageValidatingPolicy right in this page. Set mutateDigest to true: pinning needs a registry, so the verdict is left to countersign simulate.',
    state: { object: POD.replace('1.4.2', 'latest'), cluster: joinDocuments(IMAGE_POLICY) },
  },
]

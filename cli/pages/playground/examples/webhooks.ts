import {
  ADD_SIDECAR,
  joinDocuments,
  type PlaygroundExample,
  POD,
  setLabel,
  validatingPolicy,
  webhook,
} from './parts.ts'

const HAS_TEAM = `
  validations:
    - expression: >-
        object.metadata.?labels.team.orValue("") in ["shop", "search"]
      message: every Pod belongs to a known team`

export const TOUR: PlaygroundExample = {
  title: 'A Pod through the whole chain',
  lesson:
    'Two webhooks change this Pod, one of them is called again, and a policy and two more webhooks validate the result. Edit anything: for a start, remove "shop" from the policy.',
  state: {
    object: POD,
    cluster: joinDocuments(
      validatingPolicy('known-team', HAS_TEAM),
      webhook('Mutating', 'labels', 'reinvocationPolicy: IfNeeded'),
      webhook('Mutating', 'mesh'),
      webhook('Validating', 'budget'),
      webhook('Validating', 'scanner'),
      webhook('Validating', 'staging', 'namespaceSelector: {matchLabels: {environment: staging}}'),
    ),
    answers: `labels.example.com:
${setLabel('team', 'shop')}
mesh.example.com:
${ADD_SIDECAR}
budget.example.com: delay:70ms
scanner.example.com: delay:180ms`,
  },
}

export const WEBHOOK_EXAMPLES: PlaygroundExample[] = [
  TOUR,
  {
    title: 'Timeouts add up',
    lesson:
      'Both webhooks have failurePolicy Ignore, but they run in turn, and together they take longer than the request may. Lower timeoutSeconds to 5.',
    state: {
      object: POD,
      cluster: joinDocuments(
        ...['labels', 'mesh'].map((name) =>
          webhook('Mutating', name, 'failurePolicy: Ignore', 'timeoutSeconds: 20'),
        ),
      ),
      answers: '"*": timeout',
    },
  },
  {
    title: 'Ignore does not cover a bad patch',
    lesson:
      'The Pod has no annotations, so the patch cannot add one. That is not a failed call, and failurePolicy does not apply. Change annotations to labels in the answer.',
    state: {
      object: POD,
      cluster: joinDocuments(webhook('Mutating', 'owner', 'failurePolicy: Ignore')),
      answers: `owner.example.com:
  patch: [{op: add, path: /metadata/annotations/team, value: shop}]`,
    },
  },
]

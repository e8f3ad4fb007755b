import { evaluateState } from '#cli/pages/playground/engine/evaluate.ts'
import { POD, POD_RULE } from '#cli/pages/playground/examples/parts.ts'
import { renderOutcome } from '#cli/pages/playground/outcome.ts'
import type { PlaygroundState } from '#cli/pages/playground/state.ts'

export const evaluate = (state: PlaygroundState) => evaluateState({ object: POD, ...state }, 0)
export const shown = async (state: PlaygroundState) => renderOutcome(await evaluate(state))

const KMS = '{key: {kms: "awskms:///alias/release"}}'
export const SIGNED = 'images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)'

export const imagePolicy = (expression: string, cosign = KMS) => `apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata: {name: signed}
spec:
  validations: [{expression: "${expression}"}]
  validationActions: [Deny]
  matchImageReferences: [{glob: "registry.example.com/*"}]
  matchConstraints: {resourceRules: [${POD_RULE}]}
  attestors: [{name: release, cosign: ${cosign}}]`

import { vi } from 'vitest'
import type { KubeObject } from './objects.ts'
import { stage } from './suite.ts'
import { succeeded } from './workspace.ts'

/** The custom resource of an operator that rolls out workloads. */
const ROLLOUTS = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'rollouts.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { kind: 'Rollout', plural: 'rollouts' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', properties: { spec: { type: 'object' } } } },
      },
    ],
  },
}

export const ROLLOUT: KubeObject = {
  apiVersion: 'example.com/v1',
  kind: 'Rollout',
  metadata: { name: 'web' },
  spec: {},
}

/** Creates the definition, and waits until the API server serves the kind. */
export async function defineRollouts(): Promise<void> {
  await stage.plane.api('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', ROLLOUTS)
  await vi.waitFor(
    async () => succeeded(await stage.plane.kubectl('create --dry-run=server -f -', ROLLOUT)),
    60_000,
  )
}

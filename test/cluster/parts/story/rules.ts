import { type KubeObject, type Metadata, pod, type Spec } from '../objects.ts'
import type { Story } from './story.ts'
import { VENDORS } from './workloads.ts'

/** An owner that does not exist. Whoever may create Pods can write it. */
export const MADE_UP_OWNER: Metadata = {
  ownerReferences: [
    { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'made-up', uid: '1', controller: true },
  ],
}

export const INTRUDER: Metadata = { name: 'intruder', labels: { app: 'intruder' } }

export const nameLatestImage = ({ stage }: Story) =>
  `${stage.registry.host}/${VENDORS}/proxy:latest`

/** A Pod with a made-up owner that passes every policy. Its image is that of a workload, so the list can have it. */
export function renderGoodPod(story: Story, spec: Spec = {}, metadata: Metadata = {}): KubeObject {
  const { pinned } = story.builds.find(story.find('mailer').image)
  return pod(pinned, { ...INTRUDER, ...MADE_UP_OWNER, ...metadata }, spec)
}

/** By the name of each policy that is migrated from cluster-policies.yaml: the good Pod, changed so that it breaks only that one. */
export function renderViolators(story: Story): Record<string, KubeObject> {
  const app = renderGoodPod(story).spec.containers![0]!
  const withSpec = (spec: Spec) => renderGoodPod(story, spec)
  const withApp = (fields: object) => withSpec({ containers: [{ ...app, ...fields }] })
  const latest = { name: 'mesh', image: nameLatestImage(story) }
  return {
    'conventions-app-label': renderGoodPod(story, {}, { labels: {} }),
    'conventions-fixed-tags': withSpec({ containers: [app, latest] }),
    'conventions-priority': withSpec({ priorityClassName: 'system-node-critical' }),
    'isolation-capabilities': withApp({ securityContext: { capabilities: { add: ['CHOWN'] } } }),
    'isolation-escalation': withApp({ securityContext: { allowPrivilegeEscalation: true } }),
    'isolation-nfs': withSpec({ volumes: [{ name: 'files', nfs: { server: 'nas', path: '/' } }] }),
    'isolation-protocols': withApp({ ports: [{ containerPort: 80, protocol: 'SCTP' }] }),
    'isolation-root': withSpec({ securityContext: { runAsUser: 0 } }),
    'isolation-shared-processes': withSpec({ shareProcessNamespace: true }),
    'pod-security': withApp({ securityContext: { privileged: true } }),
  }
}

import type { Mutation } from '../../neighbours.ts'
import type { Stage } from '../../stage.ts'
import { OWN } from '../workloads.ts'

/** The image that each injector adds from now on. */
export type Injected = Record<'mesh' | 'agent', string>

/** Registers the two injectors. By their names, the mesh's is called before Countersign and the agent's after it. */
export async function startInjectors({ neighbours }: Stage, images: Injected): Promise<void> {
  const inject =
    (name: keyof Injected): Mutation =>
    ({ metadata, spec }) =>
      metadata.labels?.inject !== name || spec.containers?.some((each) => each.name === name)
        ? []
        : [{ op: 'add', path: '/spec/containers/-', value: { name, image: images[name] } }]
  await neighbours.mutatePods(OWN, inject('mesh'), 'injector.mesh.example.com')
  await neighbours.mutatePods(OWN, inject('agent'), 'vault.agent.example.com')
}

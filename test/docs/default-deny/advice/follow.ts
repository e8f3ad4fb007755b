import { expect } from 'vitest'
import type { Submission } from '#cli/http/submission.ts'
import type { JsonObject } from '#shared/json.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { deploy } from '../cluster.ts'
import { inDays, type Project } from '../project.ts'

export type Request = readonly [object: JsonObject, more?: Partial<Submission>]

/** A message that advises an edit of a policy or an exception. */
export interface Advice {
  name: string
  /** Makes the mistake that the message is about. */
  arrange?(project: Project): unknown
  /** Returns the message. By default it is the denial of `workload`. */
  provoke?(project: Project): Promise<string>
  says: RegExp
  /** Makes the edit. It gets the groups of `says`. */
  follow(project: Project, ...groups: string[]): unknown
  /** The request that has to be admitted afterwards. */
  workload: Request
  /** The images besides the signed ones that the advice says it admits in the namespace `shop`. */
  opens?: string[]
  maxBodyBytes?: number
}

/** Provokes the message and follows it. The workload then runs, as do signed images, and no other image does. */
export async function followAdvice(
  advice: Advice,
  project: Project,
  images: Readonly<Record<string, PushedImage>>,
): Promise<void> {
  const { arrange, says, workload, opens = [] } = advice
  const { provoke = async () => (await deploy(project, advice)).send(...workload) } = advice
  await arrange?.(project)
  const message = await provoke(project)
  expect(message).toMatch(says)
  await advice.follow(project, ...says.exec(message)!.slice(1))
  const { send, listAdmitted } = await deploy(project, advice)
  expect(await send(...workload)).toBe('admitted')
  expect(await listAdmitted(images)).toEqual(['signed', 'vendor', ...opens])
}

const toRefs = (names: readonly string[]) =>
  names.map((name) => ({ kind: 'ImageValidatingPolicy', name }))

export const when = (expression: string) => [{ name: 'when', expression }]

/** Writes `policies/NAME.yaml`: an exception to these policies in the namespace `shop`. */
export function exempt(project: Project, name: string, policies: string[], spec: object): void {
  project.write(`policies/${name}.yaml`, {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace: 'shop' },
    spec: {
      policyRefs: toRefs(policies),
      matchConditions: when('request.namespace == "shop"'),
      expiresAt: `${inDays(30)}T00:00:00Z`,
      ...spec,
    },
  })
}

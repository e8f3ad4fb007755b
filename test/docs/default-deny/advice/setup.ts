import { expect } from 'vitest'
import { parse } from 'yaml'
import type { JsonObject } from '#shared/json.ts'
import { useImages } from '#test/functions/check/fixtures.ts'
import { examineScene } from '#test/functions/check/status-setup.ts'
import { toPod } from '../cluster.ts'
import { CONFIG, type Project, SIGNER, startProjects } from '../project.ts'
import { exempt, type Request } from './follow.ts'

// The images and steps that the rows of one table share.

export const { world, images, createProject } = await startProjects()
export const { signed, urgent, stranger } = images
export const { host } = world.registry
export const newcomer = await world.push('globex/queue', ['other'])
export const attested = await world.push('builder/app', [])
await world.push('cache/moved', ['release'])
useImages()

export const BOTH = ['signed-images', 'default-deny']
export const NAME = 'kubernetes.io/metadata.name'
export const VERIFIES = 'verifyImageSignatures(i, [attestors.project])'
export const SIGNED_POD: Request = [toPod(signed.tagged)]
export const withSpec = (pod: JsonObject, spec: object) => ({
  ...pod,
  spec: { ...Object(pod.spec), ...spec },
})
export const run = (line: string) => async (project: Project) => (await project.run(line)).text
export const lint = run('lint')
export const restore = (file: string) => (project: Project) =>
  project.write(file, createProject().read(file))
export const validate = (project: Project, expression: string) => {
  project.set(SIGNER, 'spec.variables', [])
  project.set(SIGNER, 'spec.validations', [{ expression }])
}

/** What status says about these running Pods. */
export const status =
  (...objects: JsonObject[]) =>
  async (project: Project) => {
    const { clusters, registries } = parse(project.read(CONFIG))
    const { tokens: _, ...cluster } = clusters[0]
    const policies = project.listPolicies().map(project.read)
    const config = { registries }
    return (await examineScene({ policies, config, cluster, objects })).text
  }

export async function addSigner(project: Project): Promise<string> {
  project.write('globex.pub', world.keys.other)
  const { code, text } = await project.run(
    `verify ${newcomer.tagged} --key globex.pub --insecure-ignore-tlog --print-policy --output-file policies/globex.yaml`,
  )
  expect(code, text).toBe(0)
  return text
}

export const exemptFromBoth = (project: Project) =>
  exempt(project, 'advised', BOTH, { images: [urgent.tagged] })

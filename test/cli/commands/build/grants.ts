import { describeRequirements } from '#cli/common/build/requirements/describe.ts'
import type { FunctionName } from '#cli/common/build/requirements/types.ts'
import { readDeployment } from '#cli/common/deployment.ts'
import { type Project, writeProject } from './project.ts'

export const load = async (project: Project) =>
  (await readDeployment(await writeProject(project))).deployment
export const describeProject = async (project: Project) => describeRequirements(await load(project))

/** A function's statements, one line each. `P`, `R` and `A` stand for where it is deployed. */
export async function listGrants(
  project: Project,
  purposes: RegExp,
  name: FunctionName = 'validate',
) {
  const { permissions = [] } = (await describeProject(project)).functions[name] ?? {}
  return permissions
    .filter(({ purpose }) => purposes.test(purpose))
    .map(({ actions, resources, aliases = [] }) => [...actions, ...resources, ...aliases].join(' '))
    .map((line) => line.replace(/\$\{AWS::(.)\w+\}/g, '$1'))
}

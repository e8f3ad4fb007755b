import { describe, expect, test } from 'vitest'
import { type Settings, startServices } from './cluster.ts'
import { drawCases, type Manifest } from './draw-cases.ts'
import { regroup } from './draw-project.ts'
import { getPlace, listDenying } from './oracle.ts'
import { DEFAULT_DENY, describeProject, type Project } from './project.ts'

const { supply, deploy } = await startServices()

/** The deployments take these in turn. */
const SETTINGS: (Settings & { dropsSeal?: true })[] = [
  { pin: 'pods', onMissing: 'verify' },
  { pin: 'workloads', onMissing: 'deny' },
  { pin: 'pods', onMissing: 'deny' },
  { pin: 'workloads', onMissing: 'verify', dropsSeal: true },
  { pin: 'pods', onMissing: 'verify', dropsSeal: true },
]

/** The policies that may deny an object. They are more than those that must, if that depends on a shared webhook. */
function listMayDeny(project: Project, { object, images }: Manifest, { onMissing }: Settings) {
  const list = (of: Project) => listDenying(of, images, getPlace(object), 'surely')
  if (onMissing === 'verify') return list(project)
  // A seal proves only what has verified, so a policy that asks for a signature which it can do without may end in an error.
  const unsealable = project.policies.filter(({ checks }) =>
    checks.some(({ finds, requires }) => finds && !requires),
  )
  const policies = project.policies.filter((each) => !unsealable.includes(each))
  return [...unsealable.map(({ name }) => name), ...list({ ...project, policies })]
}

describe('every policy decides as the rules say, however the policies are grouped into webhooks', () => {
  test.for(drawCases(supply, 12, 3).map((each, at) => ({ ...each, at })))(
    '$name',
    async ({ random, project: first, manifests, at }) => {
      const second = regroup(random, first, at % 2 === 0 ? 0 : 0.6)
      for (const [turn, project] of [first, second].entries()) {
        const settings = SETTINGS[(2 * at + turn) % SETTINGS.length]!
        const { admit } = await deploy(project, settings)
        for (const manifest of manifests) {
          const { object, images, verdict } = manifest
          const { isAdmitted, denying, status } = await admit(object, settings)
          const about = `"${status.message}" for ${JSON.stringify({ object, settings })} under ${describeProject(project)}`
          const must = listDenying(project, images, getPlace(object), 'possibly')
          const may = listMayDeny(project, manifest, settings)
          const missing = must.filter((name) => !denying.includes(name))
          const needless = denying.filter((name) => !may.includes(name))
          expect
            .soft({ missing, needless, isAdmitted }, about)
            .toEqual({ missing: [], needless: [], isAdmitted: denying.length === 0 })
          if (verdict !== undefined && project === first)
            expect.soft(denying.includes(DEFAULT_DENY) ? 'fails' : 'passes', about).toBe(verdict)
        }
      }
    },
  )
})

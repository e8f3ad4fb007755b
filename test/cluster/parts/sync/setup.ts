import { afterAll, beforeAll, beforeEach, expect } from 'vitest'
import { ADMISSION, type Fleet, type Observer, startFleet, TOKENS } from '../sync.ts'
import { Workspace } from '../workspace.ts'

export const VALIDATING = `${ADMISSION}/validatingwebhookconfigurations/validate.countersign.dev`
export const RIGHT = { signed: 'admitted', unsigned: 'denied' }
export const ANY_TOKEN = new RegExp(Object.values(TOKENS).join('|'))
/** The functions answer at their URL, but the API server is told to use a Service that is not there. */
export const BROKEN = { service: 'default/nowhere' }
export const SLOWER = { timeouts: { mutateSeconds: 29, validateSeconds: 29 } }

export let fleet: Fleet

export const command = (line: string) => fleet.project.run(`sync ${line}`)
export const isWrite = ({ method, path }: Parameters<Observer>[0]) =>
  method !== 'GET' && path.startsWith(ADMISSION)
export const names = async () => (await fleet.one.objects()).map(({ metadata }) => metadata.name)
export const webhooks = async () => (await fleet.one.objects()).map((each) => each.webhooks)
export const policy = (name: string, spec?: object) => fleet.policy(name, spec)
export const patch = (path: string, ...operations: object[]) =>
  fleet.one.send('PATCH', path, operations, 'application/json-patch+json')
export const setTimeoutByHand = (path: string) =>
  patch(path, { op: 'replace', path: '/webhooks/0/timeoutSeconds', value: 17 })

export async function install(): Promise<void> {
  expect(await fleet.sync()).toMatchObject({ status: 'synced', tested: true })
}

/** Starts the two clusters, and takes their webhooks out before each test. */
export function useFleet(): void {
  const workspace = new Workspace()
  beforeAll(async () => {
    fleet = await startFleet(workspace)
  })
  afterAll(() => workspace.close())
  beforeEach(async () => {
    await Promise.all([fleet.one.clear(), fleet.two.clear()])
    fleet.write()
  })
}

import path from 'node:path'
import { parseEnv } from 'node:util'
import { listVariables } from '#cli/common/build/requirements/variables.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import type { Job } from './job.ts'

export const SECRETS_FILE = 'secrets.env'
export const CONTROLLER_FILE = 'controller.env'

export type Variables = Readonly<Record<string, string>>

/** The variables of one Worker or one Deployment. */
export interface VariableFile {
  name: string
  /** Where the file is missing, as in CI, the platform keeps the values that it has. */
  isThere: boolean
  values: Variables
  /** The variables that the config names for it. */
  needed: readonly string[]
}

/**
 * Reads the variables of the webhooks and of the controller. The controller also gets those of the
 * webhooks that its audit needs, such as a registry's login. The sealing key is never among them.
 */
export async function readVariableFiles({
  folder,
  config,
}: Job): Promise<Record<'webhooks' | 'controller', VariableFile>> {
  const read = async (name: string, needed: readonly string[]): Promise<VariableFile> => {
    const text = await readTextIfThere(path.join(folder, name))
    return { name, isThere: text !== undefined, values: parseEnv(text ?? '') as Variables, needed }
  }
  const webhooks = await read(SECRETS_FILE, listVariables(config, 'validate'))
  const own = await read(CONTROLLER_FILE, listVariables(config, 'controller'))
  const shared = Object.entries(webhooks.values).filter(([name]) => own.needed.includes(name))
  return {
    webhooks,
    controller: { ...own, values: { ...Object.fromEntries(shared), ...own.values } },
  }
}

import { listVariables } from '#cli/common/build/requirements/variables.ts'
import {
  CONTROLLER_FILE,
  readVariableFile,
  SECRETS_FILE,
  type Variables,
} from '#cli/common/variable-files.ts'
import type { Job } from './job.ts'

/** The variables of one Worker or one Deployment. */
export interface VariableFile {
  name: string
  /** Where the file is missing, as in CI, the platform keeps the values that it has. */
  exists: boolean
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
    const values = await readVariableFile(folder, name)
    return { name, exists: values !== undefined, values: values ?? {}, needed }
  }
  const webhooks = await read(SECRETS_FILE, listVariables(config, 'validate'))
  const own = await read(CONTROLLER_FILE, listVariables(config, 'controller'))
  const shared = Object.entries(webhooks.values).filter(([name]) => own.needed.includes(name))
  return {
    webhooks,
    controller: { ...own, values: { ...Object.fromEntries(shared), ...own.values } },
  }
}

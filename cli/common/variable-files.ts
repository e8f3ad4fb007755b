import path from 'node:path'
import { parseEnv } from 'node:util'
import { readTextIfThere } from '#cli/files/read.ts'

/** The files beside the config that hold the variables of the webhooks, and of the controller. */
export const SECRETS_FILE = 'secrets.env'
export const CONTROLLER_FILE = 'controller.env'

export type Variables = Readonly<Record<string, string>>

/** Undefined if the folder has no such file. */
export async function readVariableFile(
  folder: string,
  name: string,
): Promise<Variables | undefined> {
  const text = await readTextIfThere(path.join(folder, name))
  return text === undefined ? undefined : (parseEnv(text) as Variables)
}

import { existsSync } from 'node:fs'
import path from 'node:path'
import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { planIgnoring } from '#cli/common/keep-from-git.ts'
import type { LoginWord } from '#cli/common/logins/login-rbac.ts'
import {
  CONTROLLER_FILE,
  editVariableFile,
  readVariableFile,
  SECRETS_FILE,
} from '#cli/common/variable-files.ts'
import { redoIfChanged } from '#cli/files/edit.ts'
import { readBytesIfThere } from '#cli/files/read.ts'
import { SECRET_MODE, writeWhole } from '#cli/files/write.ts'
import type { Config, StoredVariable } from '#shared/deployment/config.ts'

export const STORES = ['env-file', 'secrets-manager'] as const

export type Store = (typeof STORES)[number]

/** Tokens in one secret. A token has up to 1.5 KB, and a secret at most 64. */
const TOKENS_PER_SECRET = 40

/** Where the deployment reads one variable. Both methods throw `AdmissionError`. */
export interface Place {
  title: string
  read(): Promise<string | undefined>
  /** Undefined deletes the value. */
  write(value: string | undefined): Promise<void>
}

/** A project on AWS has no file of secrets, and its sealing key is in KMS. */
export function chooseStore({ outcomes }: Config, configFile: string): Store {
  const hasFile = existsSync(path.join(path.dirname(configFile), SECRETS_FILE))
  return outcomes.key.kind === 'kms' && !hasFile ? 'secrets-manager' : 'env-file'
}

/**
 * The secret for one more token of this kind of login. Clusters share it, because a role has room
 * for few secrets. Its name has the stage, because stages may share an account.
 */
export function chooseSecret({ outcomes: { key }, secrets }: Config, login: LoginWord): string {
  const stage =
    key.kind === 'kms' ? /countersign-seal-([\w-]+)$/.exec(key.key.keyId)?.[1] : undefined
  for (let number = 1; ; number++) {
    const id = `countersign/${stage ?? 'default'}/logins/${login}${number === 1 ? '' : `-${number}`}`
    if ((secrets?.variables ?? []).filter((each) => each.id === id).length < TOKENS_PER_SECRET)
      return id
  }
}

/** True for a variable in a secret that `chooseSecret` has named. */
export function isInOwnSecret({ service, id }: StoredVariable): boolean {
  return service === 'secretsmanager' && /^countersign\/[\w-]+\/logins\//.test(id)
}

export async function findPlace(
  io: Io,
  { config, file }: { config: Config; file: string },
  login: LoginWord,
  variable: string,
): Promise<Place> {
  const stored = config.secrets?.variables.find(({ name }) => name === variable)
  if (stored === undefined)
    return inFile(
      path.join(path.dirname(file), login === 'controller' ? CONTROLLER_FILE : SECRETS_FILE),
      variable,
    )
  if (stored.service === 'ssm')
    throw badInput(
      `${variable} is stored in SSM parameter ${stored.id}, which this command does not write: remove it from secrets.variables, or apply \`countersign rbac\` and save the token yourself`,
    )
  return (await import('./secrets-manager.ts')).inSecret(io, stored)
}

function inFile(file: string, variable: string): Place {
  return {
    title: `${variable} in ${file}`,
    read: async () => (await readVariableFile(path.dirname(file), path.basename(file)))?.[variable],
    write: (value) =>
      redoIfChanged(async () => {
        const replaces = (await readBytesIfThere(file)) ?? null
        const content = await editVariableFile(file, variable, value)
        const mode = replaces === null ? SECRET_MODE : undefined
        // A project that `init` did not write may not ignore the file yet.
        await writeWhole([...(await planIgnoring(file)), { file, content, replaces, mode }])
      }),
  }
}

import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Io } from '#cli/common/io.ts'
import type { Written } from '#cli/config/parse.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Tools } from './tools.ts'

/** What a target needs in order to deploy a project once. */
export interface Job {
  io: Io
  tools: Tools
  configFile: string
  /** The folder of the config, and of the target's files. */
  folder: string
  config: Config
  written: Written
  /** The user's arguments for the target's tool. */
  args: readonly string[]
  /** True if `--force` accepts the denials, callers and unread clusters that the check names. */
  isForced?: boolean
  /** True if the project was just deployed, and only its endpoint has changed since. */
  isRepeat?: boolean
  /** Records the URLs of a deployment that fails after the platform has assigned them. */
  recordEndpoint?(endpoint: Deployed['endpoint']): Promise<void>
}

/** What a target did. It has no endpoint if its platform assigned none. */
export interface Deployed {
  endpoint?: Config['endpoint'] | undefined
  isDryRun?: boolean
  /** The new version was not seen to get the calls, and a warning has said so. */
  isUnconfirmed?: boolean
}

/** Whether the arguments have one of these flags, with or without `=VALUE`. */
export function findFlag(args: readonly string[], ...flags: string[]): string | undefined {
  return flags.find((flag) => args.some((each) => each === flag || each.startsWith(`${flag}=`)))
}

/** Whether the arguments ask the tool to change nothing. */
export function isDryRun(args: readonly string[]): boolean {
  return args.some((each) => /^--dry-run(=(?!false$|none$)|$)/.test(each))
}

/** Whether the new version has to pass its check. Otherwise the check may only warn. */
export function isChecked({ config, isRepeat, args }: Job): boolean {
  return config.deployCheck !== 'warn' && !isRepeat && !isDryRun(args)
}

/** Calls `work` with the path of a file in a temporary folder that only the user can open. */
export async function withScratchFile<Result>(
  name: string,
  work: (file: string) => Promise<Result>,
): Promise<Result> {
  await using folder = await mkdtempDisposable(path.join(tmpdir(), 'countersign-deploy-'))
  return await work(path.join(folder.path, name))
}

export const TURN_CHECK_OFF =
  'set `deployCheck: warn` in the config, and remove it after this deployment. Until then, no finding stops a deployment, even if it blocks Pods in every cluster'

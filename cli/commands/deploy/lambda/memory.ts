import { CommandError } from '#cli/common/errors.ts'
import { FULL_CPU_MEMORY_MB } from '#shared/limits/aws.ts'
import { ToolFailed } from '../tools.ts'

type Target = keyof typeof SET_MEMORY

/** The lowest limit that new accounts report, MB. No API tells an account's limit. */
const NEW_ACCOUNT_MB = 512

/** Lambda's refusal, with the account's limit. A tool may have broken it into lines. */
const REFUSAL = /MemorySize'.{0,120}?less\W+than\W+or\W+equal\W+to\W+(\d+)/is

const SET_MEMORY = {
  aws: (mb: number) => `set \`memory: ${mb}\` under params.default in serverless.yml`,
  terraform: (mb: number) => `give the module \`memory_size = ${mb}\``,
}

/** What to do if the account turns out to have the lowest limit. */
export function adviseOnNewAccount(target: Target): string {
  return `Some new accounts allow a function only ${NEW_ACCOUNT_MB} MB. If Lambda refuses the MemorySize, ${describeSetting(target, NEW_ACCOUNT_MB)}`
}

/** Returns advice if a tool has failed, or may have failed, because Lambda refused the memory. */
export function adviseOnMemory(thrown: unknown, target: Target, isFirst: boolean) {
  if (!(thrown instanceof CommandError)) return undefined
  const failed = [thrown, thrown.cause].find((each) => each instanceof ToolFailed)
  if (failed === undefined) {
    // The output of a tool that had the terminal is unknown.
    const mayBeRefused = isFirst && /ended with exit code \d+$/.test(thrown.message)
    return mayBeRefused ? `note: ${adviseOnNewAccount(target)}` : undefined
  }
  const [, limit] = REFUSAL.exec(failed.shown) ?? []
  if (limit === undefined) return undefined
  return `error: Lambda allows a function only ${limit} MB in this AWS account. To deploy, ${describeSetting(target, Number(limit))}`
}

function describeSetting(target: Target, mb: number): string {
  const setting = `${SET_MEMORY[target](mb)}, and deploy again.`
  if (mb >= FULL_CPU_MEMORY_MB) return setting
  const share = Math.round((100 * mb) / FULL_CPU_MEMORY_MB)
  return `${setting} A function then has ${share}% of a vCPU, so cold starts and reviews take longer. Go back to ${FULL_CPU_MEMORY_MB} once AWS has raised the limit, which you can ask of AWS Support.`
}

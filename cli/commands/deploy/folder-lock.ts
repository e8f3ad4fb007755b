import { mkdir, rm, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { readTextIfThere } from '#cli/files/read.ts'

/** It holds the process's ID and the machine's name. Git ignores its folder. */
const LOCK_FILE = 'dist/deploy.lock'

/**
 * Runs `work` under a lock on the folder, because two deployments there would overwrite each
 * other's build. Throws if the lock is taken.
 */
export async function withFolderLock<Result>(
  folder: string,
  work: () => Promise<Result>,
): Promise<Result> {
  const file = path.join(folder, LOCK_FILE)
  const [, pid, host] = /^(\d+) (.*)/.exec((await readTextIfThere(file)) ?? '') ?? []
  if (host === hostname() && !isRunning(Number(pid))) await rm(file, { force: true })
  try {
    await mkdir(path.dirname(file), { recursive: true })
    await writeFile(file, `${process.pid} ${hostname()}\n`, { flag: 'wx' })
  } catch (cause) {
    if (Object(cause).code !== 'EEXIST')
      throw new CommandError(`cannot write ${file}: ${fileReason(cause)}`, { cause })
    const who = pid === undefined ? '' : ` (process ${pid} on ${host})`
    throw new CommandError(
      `another deployment is running in this folder${who}. Wait until it has ended. If it was killed, delete ${file}`,
    )
  }
  try {
    return await work()
  } finally {
    await rm(file, { force: true })
  }
}

function isRunning(pid: number): boolean {
  try {
    // The signal 0 only asks whether the process exists.
    return process.kill(pid, 0)
  } catch (thrown) {
    return Object(thrown).code !== 'ESRCH'
  }
}

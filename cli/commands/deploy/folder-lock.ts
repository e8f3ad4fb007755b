import { rm } from 'node:fs/promises'
import { hostname } from 'node:os'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { redoIfChanged } from '#cli/files/edit.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { writeWhole } from '#cli/files/write.ts'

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
  await redoIfChanged(async () => {
    const replaces = (await readTextIfThere(file)) ?? null
    const [, pid, host] = /^(\d+) (.*)/.exec(replaces ?? '') ?? []
    if (pid !== undefined && (host !== hostname() || isRunning(Number(pid)))) {
      throw new CommandError(
        `another deployment is running in this folder (process ${pid} on ${host}). Wait until it has ended. If it was killed, delete ${file}`,
      )
    }
    await writeWhole([{ file, content: `${process.pid} ${hostname()}\n`, replaces }])
  })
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

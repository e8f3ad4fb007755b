import { AsyncLocalStorage } from 'node:async_hooks'

/**
 * Hosts Lambda handlers in this process. They read secrets from `process.env` and log to standard
 * output, so both are patched.
 */
export interface LambdaProcess {
  /** Runs `work` with its standard output sent to `log`; concurrent output is unaffected. */
  run<T>(log: (line: string) => void, work: () => T): T
  /** Restores the environment and standard output. */
  restore(): void
}

/** Applies `env` (undefined unsets a variable) and intercepts standard output until `restore`. */
export function patchProcess(env: NodeJS.ProcessEnv): LambdaProcess {
  const before = Object.fromEntries(Object.keys(env).map((name) => [name, process.env[name]]))
  const logs = new AsyncLocalStorage<(line: string) => void>()
  const { stdout } = process
  const { write } = stdout
  setVariables(env)
  stdout.write = (...written: unknown[]) => {
    const log = logs.getStore()
    if (log === undefined) return Reflect.apply(write, stdout, written)
    log(String(written[0]))
    return true
  }
  return {
    run: (log, work) => logs.run(log, work),
    restore() {
      stdout.write = write
      setVariables(before)
    },
  }
}

function setVariables(env: NodeJS.ProcessEnv): void {
  for (const [name, value] of Object.entries(env)) {
    if (value === undefined) delete process.env[name]
    else process.env[name] = value
  }
}

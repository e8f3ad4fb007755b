import { AsyncLocalStorage } from 'node:async_hooks'

/** This process, lent to Lambda bundles: they take their secrets from its environment and write their log to its standard output. */
export interface LambdaProcess {
  /** Runs code of a bundle. What that writes goes to `log`; what anybody else writes meanwhile is printed as ever. */
  run<T>(log: (line: string) => void, work: () => T): T
  /** Puts environment and output back as they were. */
  restore(): void
}

/** Sets these variables, unsets those that are undefined, and diverts the output of bundles, until it is restored. */
export function lendProcess(env: NodeJS.ProcessEnv): LambdaProcess {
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

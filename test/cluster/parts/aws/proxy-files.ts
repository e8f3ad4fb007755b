import { appendFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { Access, Statement } from './iam.ts'

/** What the test has told the proxy. */
export interface ProxyState {
  /** By caller: what its role allows. */
  roles: Record<string, readonly Statement[]>
  isKmsDown: boolean
}

/** A call of a function to AWS, and whether its role allows it. */
export interface AwsCall extends Access {
  caller: string
  allowed: boolean
}

/** The test and the proxy's process share two files in this folder, so that neither waits for the other. */
export function openProxyFiles(folder: string) {
  const state = path.join(folder, 'state.json')
  const calls = path.join(folder, 'calls.log')
  return {
    readState: (): ProxyState => JSON.parse(readFileSync(state, 'utf8')),
    writeState(next: ProxyState): void {
      // The proxy must not read half of the file.
      writeFileSync(`${state}.next`, JSON.stringify(next))
      renameSync(`${state}.next`, state)
    },
    record: (call: AwsCall) => appendFileSync(calls, `${JSON.stringify(call)}\n`),
    readCalls: (): AwsCall[] =>
      readFileSync(calls, { encoding: 'utf8', flag: 'a+' })
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line)),
  }
}

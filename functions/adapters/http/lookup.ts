import type { LookupFunction } from 'node:net'

type Callback = Parameters<LookupFunction>[2]

/**
 * Lets the connections to one host share the lookup that is under way. Node looks up two names at a
 * time, so the calls to one host whose name server hangs would hold up every new connection.
 */
export function shareLookups(lookup: LookupFunction): LookupFunction {
  const open = new Map<string, Callback[]>()
  return (hostname, options, callback) => {
    const key = JSON.stringify([hostname, options])
    const waiting = open.get(key)
    if (waiting !== undefined) return void waiting.push(callback)
    const callbacks = [callback]
    lookup(hostname, options, (...answer) => {
      open.delete(key)
      for (const each of callbacks) each(...answer)
    })
    open.set(key, callbacks)
  }
}

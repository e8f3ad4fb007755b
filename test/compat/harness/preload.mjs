// Loaded into every process that a script starts (node --import): a clock that stands where the data was made, and a fence around the network.
import { appendFileSync } from 'node:fs'
import net from 'node:net'

// The clock starts at COMPAT_NOW and goes on from there, so that seals and certificates of the data never age.
const { COMPAT_NOW, COMPAT_PORTS = '', COMPAT_CALLS } = process.env
if (COMPAT_NOW) {
  const Real = Date
  const ahead = Number(COMPAT_NOW) - Real.now()
  // biome-ignore lint/suspicious/noShadowRestrictedNames: it replaces Date, and keeps its name
  globalThis.Date = class Date extends Real {
    constructor(...parts) {
      if (parts.length === 0) super(Real.now() + ahead)
      else super(...parts)
    }
    static now() {
      return Real.now() + ahead
    }
  }
}

// Servers listen on 127.0.0.1 only. Connections go to servers of this process, or where COMPAT_PORTS (28000=41234,…) says; no other socket is opened.
const own = new Set()
const { listen } = net.Server.prototype
net.Server.prototype.listen = function (...parts) {
  this.once('listening', () => own.add(this.address()?.port))
  if (typeof parts[0] === 'number' || /^\d+$/.test(parts[0])) {
    if (typeof parts[1] === 'string') parts[1] = '127.0.0.1'
    else parts.splice(1, parts[1] === undefined && parts.length > 1 ? 1 : 0, '127.0.0.1')
  }
  return listen.apply(this, parts)
}
const ports = new Map(
  COMPAT_PORTS.split(',')
    .filter(Boolean)
    .map((pair) => pair.split('=').map(Number)),
)
const { connect } = net.Socket.prototype
net.Socket.prototype.connect = function (...parts) {
  const first = Array.isArray(parts[0]) ? parts[0][0] : parts[0]
  const to =
    typeof first === 'object'
      ? first
      : { port: first, host: typeof parts[1] === 'string' ? parts[1] : 'localhost' }
  if (to.path !== undefined && to.port === undefined) return connect.apply(this, parts)
  const port = Number(to.port)
  const host = to.host ?? 'localhost'
  if (COMPAT_CALLS) appendFileSync(COMPAT_CALLS, `${host}:${port}\n`)
  const isHere = ['127.0.0.1', 'localhost', '::1'].includes(host)
  const target = isHere
    ? (ports.get(port) ?? (own.has(port) || [...ports.values()].includes(port) ? port : undefined))
    : undefined
  if (target === undefined) {
    process.nextTick(() =>
      this.destroy(
        Object.assign(new Error(`connect ECONNREFUSED ${host}:${port} (compat)`), {
          code: 'ECONNREFUSED',
        }),
      ),
    )
    return this
  }
  const callback = (Array.isArray(parts[0]) ? parts[0] : parts).find(
    (part) => typeof part === 'function',
  )
  const { lookup: _, ...rest } = typeof first === 'object' ? first : {}
  return connect.call(
    this,
    { ...rest, host: '127.0.0.1', port: target },
    ...(callback ? [callback] : []),
  )
}

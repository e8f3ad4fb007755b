// Loaded into a program, in the place of a firewall: it can connect to loopback addresses only.
import { Socket } from 'node:net'

const { connect } = Socket.prototype

Socket.prototype.connect = function (...given) {
  const [{ host }] = given.flat()
  if (/^127\.0\.0\.\d+$/.test(host)) return connect.apply(this, given)
  process.nextTick(() => this.destroy(Object.assign(new Error(host), { code: 'EFIREWALL' })))
  return this
}

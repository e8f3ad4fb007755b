// Loaded into a Lambda process before its bundle, in the place of DNS and routing: every connection to another host ends at the test's
// own server. The bundle, its HTTP clients and their checks of certificates stay as they are.
import { Socket } from 'node:net'

const HERE = '127.0.0.1'
// No connection leaves this machine, so the proxy that fences other programs in is not needed.
process.env.NO_PROXY = '*'

const { connect } = Socket.prototype

Socket.prototype.connect = function (...given) {
  // net.connect hands its arguments on as one array.
  const [options, listener] = given.flat()
  const port = options.host === HERE ? options.port : Number(process.env.OUTSIDE_PORT)
  return connect.call(this, { ...options, host: HERE, port }, listener)
}

// Loaded before a function. Only an image with an ECR host makes it log in to ECR, so this sends
// its connections for any host but the loopback address to the test's registry.
import net from 'node:net'

// No connection leaves this machine, so the proxy that fences other programs in is not needed.
process.env.NO_PROXY = '*'

const { connect } = net.Socket.prototype

net.Socket.prototype.connect = function (...args) {
  const [options, ...rest] = args.flat()
  if (options.host === '127.0.0.1') return connect.apply(this, args)
  const port = Number(process.env.REGISTRY_PORT)
  return connect.call(this, { ...options, host: '127.0.0.1', port }, ...rest)
}

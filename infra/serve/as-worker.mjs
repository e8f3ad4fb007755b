/**
 * Passes a request from our own server to the Worker. The Worker reads the caller's address from a
 * header that Cloudflare overwrites, so this must overwrite it too, or callers could spoof it. Only
 * Cloudflare verifies client certificates, so requests here never have one.
 */
export function asWorker(worker, env, request, address) {
  const headers = new Headers(request.headers)
  // Always set: a caller without an address matches no CIDR range.
  headers.set('cf-connecting-ip', address)
  return worker.fetch(new Request(request, { headers }), env, { waitUntil: () => undefined })
}

/** The keys of Kubernetes, and the first key after them. */
const RANGE = { key: btoa('/registry/'), range_end: btoa('/registry0') }

/** etcd takes no more operations in one transaction. */
const MAX_OPERATIONS = 128

/** By key, without `/registry/`: the revision of its last write. */
export type Revisions = ReadonlyMap<string, string>

async function call(etcd: string, method: string, input: object): Promise<string> {
  const response = await fetch(`${etcd}/v3/kv/${method}`, {
    method: 'POST',
    body: JSON.stringify(input),
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`etcd answered ${response.status} to ${method}: ${text}`)
  return text
}

/** Lists everything that an API server has stored, whatever its kind. */
export async function readRevisions(etcd: string): Promise<Revisions> {
  const { kvs }: { kvs: { key: string; mod_revision: string }[] } = JSON.parse(
    await call(etcd, 'range', { ...RANGE, keys_only: true }),
  )
  const decode = (key: string) => Buffer.from(key, 'base64').toString().slice('/registry/'.length)
  return new Map(kvs.map(({ key, mod_revision }) => [decode(key), mod_revision]))
}

/** Deletes objects past admission and finalizers. The API server and the controllers see ordinary deletions. */
export async function deleteKeys(etcd: string, keys: readonly string[]): Promise<void> {
  const operations = keys.map((key) => ({
    request_delete_range: { key: Buffer.from(`/registry/${key}`).toString('base64') },
  }))
  while (operations.length > 0)
    await call(etcd, 'txn', { success: operations.splice(0, MAX_OPERATIONS) })
}

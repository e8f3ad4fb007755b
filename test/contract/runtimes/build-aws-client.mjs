// A global setup, because compiling may take longer than a test is given. It runs in vitest's own
// process, which reads no TypeScript until the hooks are registered.
export async function setup() {
  if (process.env.COUNTERSIGN_AWS_CLIENT !== '1') return
  await import('../../runner/register.mjs')
  const { awsClient } = await import('./aws-client.ts')
  const { node24 } = await import('./node24.ts')
  await awsClient(await node24())
}

import { awsClient, USES_AWS_CLIENT } from './aws-client.ts'
import { node24 } from './node24.ts'

// A global setup, because compiling may take longer than a test is given.
export async function setup() {
  if (USES_AWS_CLIENT) await awsClient(await node24())
}

// Google's own SDKs log in, read a key over REST and sign with it, and this prints what they saw.
// Usage: google.mjs URL KEY MESSAGE CREDENTIALS..., each the JSON of a credential file or `metadata`
import { createHash } from 'node:crypto'
import { KeyManagementServiceClient } from '@google-cloud/kms'
import { Compute, GoogleAuth } from 'google-auth-library'

const [url, key, message, ...logins] = process.argv.slice(2)
const { hostname, port } = new URL(url)
const endpoint = { protocol: 'http', apiEndpoint: hostname, port: Number(port) }
const scopes = ['https://www.googleapis.com/auth/cloudkms']

// Endpoint, credentials and project are explicit, so that the SDKs look for none of them.
function openClient(login) {
  const projectId = 'shop'
  const authClient =
    login === 'metadata'
      ? new Compute({ scopes })
      : new GoogleAuth({ scopes, projectId }).fromJSON(JSON.parse(login))
  const kms = new KeyManagementServiceClient({ ...endpoint, fallback: true, projectId, authClient })
  // The SDK would sign its own access token. Countersign exchanges an assertion, so that is tested.
  authClient.useJWTAccessWithScope = false
  return kms
}

const seen = []
for (const login of logins) {
  const kms = openClient(login)
  const [versions] = await kms.listCryptoKeyVersions({ parent: key, filter: 'state=ENABLED' })
  const { name } = versions.at(-1)
  const [{ pem, algorithm, pemCrc32c }] = await kms.getPublicKey({ name })
  const sha384 = createHash('sha384').update(message).digest()
  const [{ signature }] = await kms.asymmetricSign({ name, digest: { sha384 } })
  const disabled = kms.getPublicKey({ name: `${key}/cryptoKeyVersions/1` })
  seen.push({
    versions: versions.map((each) => `${each.name} ${each.state}`),
    pem,
    algorithm,
    checksum: String(pemCrc32c.value),
    signature: Buffer.from(signature).toString('base64'),
    disabled: await disabled.catch(({ code }) => code),
  })
}
console.log(JSON.stringify(seen))

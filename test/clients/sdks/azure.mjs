// Azure's own SDK logs in, reads a key, signs and verifies with it, and prints what it saw.
// Usage: azure.mjs secret|workload VAULT KEY ALGORITHM MESSAGE
import { createHash } from 'node:crypto'
import { ClientSecretCredential, WorkloadIdentityCredential } from '@azure/identity'
import { CryptographyClient, KeyClient } from '@azure/keyvault-keys'

const [login, vault, name, algorithm, message] = process.argv.slice(2)
const { AZURE_TENANT_ID, AZURE_CLIENT_ID, AZURE_CLIENT_SECRET } = process.env
// The default chain would also try the metadata service.
const credential =
  login === 'secret'
    ? new ClientSecretCredential(AZURE_TENANT_ID, AZURE_CLIENT_ID, AZURE_CLIENT_SECRET)
    : new WorkloadIdentityCredential()

const keys = new KeyClient(`https://${vault}`, credential)
const key = await keys.getKey(name)
const versions = []
for await (const { version, enabled, expiresOn } of keys.listPropertiesOfKeyVersions(name)) {
  versions.push({ version, enabled, expiresOn })
}

const operations = new CryptographyClient(key, credential)
const digest = createHash(`sha${algorithm.slice(2)}`)
  .update(message)
  .digest()
const { result: signature } = await operations.sign(algorithm, digest)
const verdicts = []
for (const each of [digest, Buffer.alloc(digest.length)]) {
  verdicts.push((await operations.verify(algorithm, each, signature)).result)
}

console.log(
  JSON.stringify({
    type: key.keyType,
    latest: key.properties.version,
    versions,
    signature: Buffer.from(signature).toString('base64'),
    verdicts,
    missing: await keys.getKey('missing').catch(({ code }) => code),
  }),
)

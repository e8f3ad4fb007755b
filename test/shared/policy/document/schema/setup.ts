import { mintRoot, pemOf } from '#test/fakes/pki.ts'
import { SigstoreWorld } from '#test/fakes/sigstore.ts'

export const CERTS = { value: pemOf(mintRoot()) }

export const ROOT = JSON.stringify(new SigstoreWorld().trustedRoot())
export const IDENTITY = {
  issuer: 'https://issuer.example.com',
  subject: 'https://ci.example.com/x',
}
export const keyless = (fields: object, value = ROOT) => ({
  attestors: [{ name: 'a', cosign: { keyless: fields, trustedRoot: { value } } }],
})

// The projects that init writes for a team's own signer, and the rights that rbac prints.
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { findNewRights, listRights } from '../harness/rights.mjs'
import { read, work } from '../harness/workspace.mjs'
import { CONFIG, findMissing } from './setup.mjs'

const IMAGES = '--images registry.example.com/shop/*'
const WORKFLOW = 'https://github.com/shop/web/.github/workflows/release.yaml@refs/heads/main'
const ISSUER = '--certificate-oidc-issuer https://token.actions.githubusercontent.com'

const readProject = (folder) => () => {
  const [{ pin, registries }] = readYaml(read(work, folder, 'countersign.yaml'))
  const [{ spec }] = readYaml(read(work, folder, 'policies/signed-images.yaml'))
  return { pin, credentials: registries?.credentials, attestors: spec.attestors }
}

const PROJECTS = [
  [
    `init own-key ${IMAGES} --public-key release.pub --registry-login registry.example.com`,
    readProject('own-key'),
  ],
  [`init workflow ${IMAGES} --certificate-identity ${WORKFLOW} ${ISSUER}`, readProject('workflow')],
]

export async function checkCommands() {
  await checkOutputs('projects', PROJECTS, findMissing)
  const rights = ['', ' --for sync', ' --for audit'].map((task) => [
    `rbac ${CONFIG} --cluster prod${task}`,
    listRights,
  ])
  await checkOutputs('rights', rights, findNewRights)
}

// Adds this release's inputs and stand-ins to the registry, cluster, keys and clock of 0.3.0.
// The checks of later releases start from the same.
import { cpSync, readdirSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { Registry } from '../harness/registry.mjs'
import { addPrograms, read, routePorts, work } from '../harness/workspace.mjs'

export * from '../0.3.0/setup.mjs'

/** The port at which the stored config finds its policy bundle. */
const BUNDLE_PORT = 25113

cpSync(fileURLToPath(new URL('data/in', import.meta.url)), work, { recursive: true })

const store = new Registry({ '/policies.json': read(work, 'mutating/policies.json') })
routePorts({ [BUNDLE_PORT]: await store.start() })

addPrograms({
  // Every kubeconfig has one context, and is printed as `kubectl config view` would print it.
  kubectl: `case "$*" in
    *get-contexts*) echo admin@prod ;;
    *--context=admin@prod*) all="$*"; cat "\${KUBECONFIG:-\${all##*--kubeconfig=}}" ;;
    *) exit 1 ;;
  esac`,
  // Each chart has one template without actions, so this is what `helm template` prints.
  helm: `printf '%s\\n' --- '# Source: web/templates/pod.yaml'; cat chart/templates/pod.yaml`,
})

export const json = ({ out }) => JSON.parse(out)
export const nothing = () => null
export const listFiles = (folder) =>
  readdirSync(path.join(work, folder), { recursive: true }).sort()

/** The response of a webhook, with its patch decoded. */
export const decodePatch = ({ patch, ...response }) => ({
  ...response,
  patch: patch ? JSON.parse(atob(patch)) : null,
})

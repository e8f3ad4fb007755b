import { CONFIG_FILE, type Project, SEAL_VARIABLE } from '../files.ts'
import type { InitOptions } from '../options.ts'
import {
  INSTALL_TOOLS,
  SECRETS_FILE,
  secretsFile,
  type TemplateEdit,
  template,
  toolsFile,
} from './templates.ts'
import type { TargetParts } from './types.ts'

/** One Worker, at the given endpoint or else at the address that workers.dev gives it. */
export async function cloudflare(_: Project, { endpoint }: InitOptions): Promise<TargetParts> {
  const host = endpoint === undefined ? undefined : new URL(endpoint).host
  const edits: TemplateEdit[] = [
    [/^\/\/.*/, '// The Worker of `countersign build`, with all functions: `npx wrangler deploy`.'],
    ['../node_modules/', 'node_modules/'],
    [/\.\.\/\.\.\/dist/g, 'dist'],
    [' with the permissions in infra/serverless/roles.yml', ''],
    [/(?<="required": )\[.*\]/, JSON.stringify([SEAL_VARIABLE])],
    // The free plan refuses a Worker that sets a limit.
    [/,(?=\n( *\/\/.*\n)* *"limits")/, ''],
    ['"limits":', '// On the paid plan, add it with a comma before it.\n  // "limits":'],
    ...addressEdits(host),
  ]
  const address = `Then put the address that it prints into ${CONFIG_FILE}, as \`endpoint\`.`
  return {
    files: [
      await toolsFile(['wrangler']),
      { name: 'wrangler.jsonc', text: await template('infra/cloudflare/wrangler.jsonc', edits) },
      secretsFile(),
    ],
    ignored: ['/dist/', 'node_modules/', '/.wrangler/'],
    steps: [
      INSTALL_TOOLS,
      {
        text: `Build and deploy the Worker with its sealing key; wrangler asks you to log in. Production needs the paid plan: the free one ends a request after 10 ms of CPU.${host === undefined ? ` ${address}` : ''}`,
        commands: ['countersign build', `npx wrangler deploy --secrets-file ${SECRETS_FILE}`],
      },
    ],
    again: ['countersign build', 'npx wrangler deploy'],
  }
}

function addressEdits(host: string | undefined): TemplateEdit[] {
  if (host !== undefined && !host.endsWith('.workers.dev')) {
    return [['admission.example.com', host]]
  }
  // The address is <name of the Worker>.<account>.workers.dev.
  const [name = 'countersign'] = host?.split('.') ?? []
  return [
    ['"name": "countersign"', `"name": "${name}"`],
    [/\/\/ Serve only.*/, '// For a domain of your own, turn workers_dev off and fill in routes.'],
    ['"workers_dev": false', '"workers_dev": true'],
    ['"routes":', '// "routes":'],
  ]
}

/** What `status` says about a login, where one type of problem has several causes. */
export const LOGIN_SAYS = {
  refused: (name: string) => `refuses the login ${name}`,
  expired: 'whose token expired at',
  noCredential: 'no credential',
  putCurrentToken: 'put a current token',
  replaceVaultToken: 'replace it',
  notSet: (variable: string) => `${variable} is not set`,
}

/** Why Vault's token ends, or its login fails. */
export const VAULT_SAYS = {
  notRenewable: /expires at .+ is not renewable; replace it/,
  notPeriodic: /may expire at .+ periodic/,
  hasMaximum: /explicit maximum TTL/,
  noDefaultPolicy: /default policy/,
  tokenExpired: 'the token has expired',
  loginRefused: 'the login was refused',
  loginTo: (role: string, mount: string) => `login to role ${role} at auth/${mount}`,
  noTokenFile: /cannot be read \(ENOENT\)/,
  noToken: /holds no JSON Web Token/,
}

/** Why a context of the kubeconfig cannot be used. */
export const KUBECONFIG_SAYS = {
  noKubectl: /kubectl.* is not on the PATH/,
  noContext: (name: string) =>
    new RegExp(`kubeconfig context ${name}: not found; set clusters\\[\\].context`),
  noTokenFile: (file: string) => new RegExp(`${file} is missing or empty`),
  noPlugin: (command: string, hint: string) => new RegExp(`${command} was not found; ${hint}`),
  pluginFailed: (code: number) => new RegExp(`plugin failed \\(${code}\\)`),
  noCredential: /no ExecCred/,
  needsTerminal: /a terminal/,
}

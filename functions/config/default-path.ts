import { existsSync } from 'node:fs'

/** Where the config is when `--config` is not given: in a checkout, or where `countersign init` writes it. */
export function defaultConfig(exists: (file: string) => boolean): string {
  const usual = 'infra/countersign.yaml'
  const own = 'countersign.yaml'
  return exists(own) && !exists(usual) ? own : usual
}

/** The default config path for the working directory at start-up. */
export const DEFAULT_CONFIG = defaultConfig(existsSync)

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach } from 'vitest'
import { countersign } from '../harness.ts'

export let folder: string

export function useInitFolder() {
  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  })
  afterEach(() => rm(folder, { recursive: true }))
}

export const init = (...args: string[]) => countersign(['init', folder, ...args])

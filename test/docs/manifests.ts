import { readPage } from './pages.ts'

export const manifests = ['package.json', 'infra/package.json'].map((file) =>
  JSON.parse(readPage(file)),
)

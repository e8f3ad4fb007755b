import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { CONFIG, type Diagnostics, deploy, doctor, folder } from './doctor-setup.ts'

/** A config whose functions are behind these doors, and what it finds. */
export async function doctorAt(doors: { mutate: Diagnostics; validate: Diagnostics }) {
  const [mutate, validate] = [await deploy(doors.mutate), await deploy(doors.validate)]
  const each = `endpoint: { mutate: '${mutate}/', validate: '${validate}' }`
  await writeFile(path.join(folder, 'countersign.yaml'), CONFIG.replace(/endpoint: .*/, each))
  return { ...(await doctor(undefined)), mutate, validate }
}

export const only = (phase: string): Diagnostics => ({
  answer: (where) => (where.endsWith('z') || where.includes(`/${phase}`) ? undefined : 404),
})

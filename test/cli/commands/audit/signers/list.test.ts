import { testMirrors } from './mirrors.ts'
import { useProject } from './project.ts'

useProject()

testMirrors([
  ['a signature in the mirror needs no origin', true, false, false, 'keyless'],
  ['an image is unsigned once both have answered', false, true, false, 'unsigned'],
])

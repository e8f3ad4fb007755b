import { testMirrors } from './mirrors.ts'
import { useProject } from './project.ts'

useProject()

testMirrors([['an image is unsigned once both have answered', false, true, false, 'unsigned']])

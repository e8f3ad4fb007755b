import type { Library } from '../../run/implementation.ts'
import { conversions } from '../conversions.ts'
import { plainLibrary } from './plain.ts'

/** What every environment has. */
export const standardLibrary: Library = { ...plainLibrary, ...conversions }

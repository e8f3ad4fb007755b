import type { Library } from '../../run/implementation.ts'
import { conversions } from '../conversions.ts'
import { plainLibrary } from './plain.ts'

/** The functions common to all profiles. */
export const standardLibrary: Library = { ...plainLibrary, ...conversions }

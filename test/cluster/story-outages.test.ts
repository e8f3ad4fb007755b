// @module-tag full
import { tellSecondHalf } from './parts/story/second-half.ts'

tellSecondHalf('pods')

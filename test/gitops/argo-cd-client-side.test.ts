// @module-tag full
import { tellArgo } from './parts/argo-own.ts'

tellArgo('client-side')

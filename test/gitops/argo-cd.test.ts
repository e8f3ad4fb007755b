import { tellArgo } from './parts/argo-own.ts'

tellArgo('server-side')

# docs/development/architecture.md#dependencies says why some versions are held back.
version: 2
updates:
  - package-ecosystem: github-actions
    directories: [/, /infra/github-action]
    schedule: { interval: weekly }
    # A malicious release is usually withdrawn within days.
    cooldown: { default-days: 7 }
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: npm
    directories: [/, /infra, /test/clients/sdks, /test/contract/runtimes/aws-client]
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    versioning-strategy: increase
    groups:
      # The clients share their packages only when they are updated together.
      aws-sdk:
        patterns: ["@aws-sdk/*", "@smithy/*"]
      others:
        patterns: ["*"]
        exclude-patterns: ["@aws-sdk/*", "@smithy/*"]
        update-types: [minor, patch]
    ignore:
      # These stay on their major version while Countersign supports Node 20.
      - { dependency-name: "@sigstore/*", update-types: ["version-update:semver-major"] }
      - { dependency-name: "tuf-js", update-types: ["version-update:semver-major"] }
      - { dependency-name: "commander", update-types: ["version-update:semver-major"] }
      - { dependency-name: "hono", update-types: ["version-update:semver-major"] }
      - { dependency-name: "@hono/node-server", update-types: ["version-update:semver-major"] }
      - { dependency-name: "@types/node", update-types: ["version-update:semver-major"] }
      - { dependency-name: "vitest", update-types: ["version-update:semver-major"] }
      - { dependency-name: "@google-cloud/kms", update-types: ["version-update:semver-major"] }
      - { dependency-name: "google-auth-library", update-types: ["version-update:semver-major"] }
      # These dropped Node 20 within a major version.
      - {
          dependency-name: "wrangler",
          update-types: ["version-update:semver-major", "version-update:semver-minor"],
        }
      - {
          dependency-name: "miniflare",
          update-types: ["version-update:semver-major", "version-update:semver-minor"],
        }
      - {
          dependency-name: "@azure/identity",
          update-types: ["version-update:semver-major", "version-update:semver-minor"],
        }
      - {
          dependency-name: "@azure/keyvault-keys",
          update-types: ["version-update:semver-major", "version-update:semver-minor"],
        }

  # The tests compare our verifier with the newest one, which runs on Node 24.
  - package-ecosystem: npm
    directory: /test/clients/sigstore-js
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    versioning-strategy: increase
    groups:
      sigstore:
        patterns: ["*"]
